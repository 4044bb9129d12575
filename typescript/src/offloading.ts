// The space as the adapters use it: it stores large values as attachments, and puts them back into what is read.
//
// An offloaded value keeps its type, and contains `prefix` followed by the reference, as in the Python package. No
// value of an adapter's layout begins with that prefix.
import type { Receipt } from "./data/receipt.js";
import type { Operation, Query } from "./data/ref.js";
import { hasCode, invalid, RejoinError, Timeout } from "./errors.js";
import type { Value } from "./json.js";
import { Space, type WriteOptions } from "./space.js";

export interface OffloadOptions {
  /** Store every value of more bytes, at least 16384, as an attachment. By default only an oversized write does so. */
  offloadAbove?: number;
}

/** A value of at most this length is never offloaded. */
export const inlineLengthMax = 16_384;
export const prefix = "rejoin-offloaded::";
const inlineTotalMax = 8 << 20;
const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

export class OffloadingSpace extends Space {
  readonly #above: number;

  constructor(space: Space, { offloadAbove = Infinity }: OffloadOptions) {
    if (!(space instanceof Space)) {
      throw invalid('expected a space, such as client.space("name") or await client.open("name")');
    }
    if (!(offloadAbove >= inlineLengthMax)) throw invalid(`expected at least ${inlineLengthMax}`, "offloadAbove");
    // The adapters merge concurrent writes, so they never wait for ownership or fetch rights.
    super(space.client, space.name, { ...space.options, exclusive: "local" });
    this.#above = offloadAbove;
  }

  override scoped(key: string): OffloadingSpace {
    return new OffloadingSpace(super.scoped(key), { offloadAbove: this.#above });
  }

  override async apply(operations: Operation[], options: WriteOptions = {}): Promise<Receipt> {
    const lengths = largeValuesIn(operations, inlineLengthMax).map((value) => value.length);
    if (!lengths.length) return super.apply(operations, options);
    try {
      const fits = lengths.reduce((total, length) => total + length) <= inlineTotalMax;
      if (fits) return await this.#offload(operations, options, this.#above);
    } catch (error) {
      if (!hasCode(error, "limit_exceeded")) throw error;
    }
    return this.#offload(operations, options, inlineLengthMax);
  }

  override async read(...queries: (string | Query)[]): Promise<(Value | undefined)[]> {
    const values = await super.read(...queries);
    for (const [index, query] of queries.entries()) {
      if (typeof query === "string" || !query.as) values[index] = await this.loaded(values[index]);
    }
    return values;
  }

  /** Replaces the offloaded parts of a value, in place. */
  async loaded<T>(value: T): Promise<T> {
    const root = { value };
    const rest: Record<string, unknown>[] = [root];
    for (let holder; (holder = rest.pop());) {
      for (const [key, child] of Object.entries(holder)) {
        if (typeof child === "string") {
          if (child.startsWith(prefix)) holder[key] = decoder.decode(await this.#content(child));
        } else if (child instanceof Uint8Array) {
          const text = decoder.decode(child.subarray(0, 256));
          if (text.startsWith(prefix)) holder[key] = await this.#content(text);
        } else if (typeof child === "object" && child) {
          rest.push(child as Record<string, unknown>);
        }
      }
    }
    return root.value;
  }

  #content(marker: string): Promise<Uint8Array> {
    return this.attachments.read(marker.slice(prefix.length));
  }

  async #offload(operations: Operation[], options: WriteOptions, above: number): Promise<Receipt> {
    const references = new Map<unknown, string>();
    for (const value of largeValuesIn(operations, above)) {
      references.set(value, await this.attachments.add(typeof value === "string" ? encoder.encode(value) : value));
    }
    const stored = (value: Value): Value => {
      const marker = references.has(value) && prefix + references.get(value);
      return !marker ? value : typeof value === "string" ? marker : encoder.encode(marker);
    };
    const replaced = operations.map((operation) => {
      if ("values" in operation) return { ...operation, values: operation.values?.map(stored) };
      return "value" in operation ? { ...operation, value: stored(operation.value as Value) } : operation;
    });
    const receipt = await super.apply(replaced as Operation[], options);
    const { peers = 0, peer } = this.commitFields(options).wait ?? {};
    try {
      if (peers || peer) for (const each of references.values()) await this.attachments.wait(each, peers || 1);
    } catch (error) {
      if (!(error instanceof RejoinError)) throw error;
      // Any other class would imply that nothing was written.
      const late = new Timeout("timeout", `${error.message}; the write is committed, so do not repeat it`);
      const [replica, sequence] = receipt.event?.split(":") ?? [];
      late.response = { dot: replica ? { replica, sequence: Number(sequence) } : null, token: receipt.token };
      throw late;
    }
    return receipt;
  }
}

/** The adapters put no large value into a nested operation. */
function largeValuesIn(operations: Operation[], above: number): (string | Uint8Array)[] {
  return (operations as { value?: unknown; values?: unknown[] }[])
    .flatMap(({ value, values }) => values ?? [value])
    .filter((value) => typeof value === "string" || value instanceof Uint8Array)
    .filter((value) => value.length > above);
}
