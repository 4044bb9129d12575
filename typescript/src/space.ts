import type { Client } from "./client.js";
import { Attachments } from "./data/attachments.js";
import { Receipt, safetyOf, type Wait } from "./data/receipt.js";
import { type Condition, type Operation, type Query, Ref } from "./data/ref.js";
import { Index } from "./data/search.js";
import { MapRef } from "./data/types.js";
import { invalid } from "./errors.js";
import type { CallOptions } from "./http/transport.js";
import { parse, stringify, type Value } from "./json.js";
import type { Requests, Responses, Schemas } from "./protocol.js";
import type { Operations } from "./storable.js";

/** Whether a write is serialized with those of other nodes (docs/concepts/consistency.md). */
export type Exclusivity = NonNullable<Requests["apply"]["exclusive"]>;

export interface SpaceOptions {
  /** When a write returns. The default is `"durable"`. */
  wait?: Wait;
  /** Recorded with each event in the history. */
  note?: string;
  /** Applies to every write. Without it, only conditions, pops and claims run on the space's owner. */
  exclusive?: Exclusivity;
}

export interface WriteOptions extends SpaceOptions, CallOptions {
  /** A causal token that the node waits for before it writes. */
  after?: string;
  /** Conditions that must all hold. */
  if?: Condition[];
  /** Write default values, which are the same event on every node. */
  defaults?: boolean;
  timeoutMs?: number;
}

export type SpaceCommand = {
  [C in keyof Responses]: Requests[C] extends { space: string } ? C : never;
}[keyof Responses];

/** Collects the writes of one commit. It is the root map of its space. */
export class Transaction extends MapRef<void> {
  /** Adds any operations, such as those on sessions and budgets. */
  apply<T extends unknown[]>(...operations: Operations<T>): void;
  apply(...operations: Operation[]): void;
  apply(...operations: Operation[]): void {
    for (const operation of operations) this.target.write(operation);
  }
}

/** A tree of values that is replicated as a unit. It is its own root map, in which each write is a commit. */
export class Space extends MapRef<Promise<Receipt>> {
  readonly attachments: Attachments = new Attachments(this);

  constructor(
    readonly client: Client,
    readonly name: string,
    readonly options: SpaceOptions,
  ) {
    super({ write: (operation) => this.apply([operation]), space: () => this }, "/");
    if (typeof name !== "string" || !name) throw invalid("expected the name of a space");
    safetyOf(options.wait ?? "durable");
  }

  /**
   * Returns a view of the space with the causal tokens of `key`, such as a conversation's ID. A write that is stranded
   * on an unreachable node then delays only the calls of its own key (docs/reference/failover.md). It sends no request.
   */
  scoped(key: string): Space {
    return new Space(this.client.scoped(key), this.name, this.options);
  }

  index(name: string): Index {
    return new Index(this, name);
  }

  /** Commits the writes of `build` atomically. If `build` throws, nothing is written. */
  async transaction(build: (transaction: Transaction) => unknown, options: WriteOptions = {}): Promise<Receipt> {
    const operations: Operation[] = [];
    const conditions = [...(options.if ?? [])];
    let isOpen = true;
    const addTo =
      <T>(parts: T[]) =>
      (part: T): void => {
        if (!isOpen) throw invalid("the transaction has ended");
        parts.push(parse(stringify(part)) as T); // the caller may change its objects before the commit
      };
    try {
      await build(new Transaction({ write: addTo(operations), expect: addTo(conditions) }, "/"));
    } finally {
      isOpen = false;
    }
    return this.apply(operations, { ...options, if: conditions });
  }

  /** Commits operations atomically. */
  apply<T extends unknown[]>(ops: [...Operations<T>], options?: WriteOptions): Promise<Receipt>;
  apply(ops: Operation[], options?: WriteOptions): Promise<Receipt>;
  async apply(ops: Operation[], options: WriteOptions = {}): Promise<Receipt> {
    const { after, defaults, timeoutMs, exclusive = this.options.exclusive } = options;
    const conditions = options.if?.length ? options.if : undefined;
    const fields = { ops, if: conditions, after, defaults, exclusive, timeout_ms: timeoutMs };
    return new Receipt(this, await this.call("apply", { ...fields, ...this.commitFields(options) }, options));
  }

  /** Evaluates queries on one snapshot. The result for a missing path is `undefined`. */
  async read(...queries: (string | Query | { readonly path: string })[]): Promise<(Value | undefined)[]> {
    const paths = queries.map((query) => (query instanceof Ref ? query.path : query));
    return (await this.call("read", { paths })).results.map((result) => result?.value);
  }

  /** Returns a causal token that covers everything that this client has read or written. */
  async token(): Promise<string> {
    return (await this.call("token", {})).token;
  }

  /** Waits for a causal token. From then on, this client reads everything that the token covers. */
  async waitFor(token: string, timeoutMs?: number): Promise<void> {
    await this.call("read", { paths: [], after: token, timeout_ms: timeoutMs });
  }

  /** Undoes one event. */
  async revert(event: string | Receipt): Promise<Responses["revert"]> {
    const id = typeof event === "string" ? event : event.event;
    if (!id) throw invalid("the write changed nothing, so it has no event to revert");
    return this.call("revert", { event: id, ...this.commitFields() });
  }

  /** Sends any command that has a `space` field. */
  call<C extends SpaceCommand>(
    command: C,
    fields: Omit<Requests[C], "space">,
    options?: CallOptions,
  ): Promise<Responses[C]> {
    return this.client.call(command, { space: this.name, ...fields } as Requests[C], options);
  }

  /** The `wait` and `note` fields of a command that writes. */
  commitFields(options: SpaceOptions = {}): { wait?: Schemas["safety"]; note?: string } {
    const wait = safetyOf(options.wait ?? this.options.wait ?? "durable");
    return { wait, note: options.note ?? this.options.note };
  }
}
