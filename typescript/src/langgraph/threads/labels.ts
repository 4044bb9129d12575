// The labels of checkpoints and the summary of a thread (docs/internals/formats.md).
import type { Operation } from "../../data/ref.js";
import { invalid } from "../../errors.js";
import { prefix } from "../../offloading.js";
import { assign, remove, when } from "../../operations.js";
import { keyOf, type Paths, type Stored } from "./layout.js";

const keyCharactersMax = 200;
const valueCharactersMax = 1024;
const ofOneCheckpoint = new Set(["source", "step", "parents", "checkpoint_id", "checkpoint_ns"]);
const ofLangGraph = new Set(["thread_id", "ls_integration", "delta_writes_versioned"]);

export type Indexed = Record<string, string | number | boolean>;

export type Summary = { updated: string; metadata: Indexed };

export class Labels {
  readonly #keys: Set<string> | undefined;

  /** `keys` are those of the metadata that may be stored as plain text. `undefined` allows all. */
  constructor(keys: string[] | undefined) {
    if (keys !== undefined && !Array.isArray(keys)) throw invalid("expected an array of keys", "indexedMetadata");
    this.#keys = keys && new Set(keys);
  }

  indexed(metadata: object | undefined): Indexed {
    return Object.fromEntries(givenIn(metadata).filter(([key, value]) => this.mayIndex(key) && isScalar(value)));
  }

  ofThread(metadata: object | undefined): Indexed {
    return Object.fromEntries(Object.entries(this.indexed(metadata)).filter(([key]) => isOfThread(key)));
  }

  label({ id, rank }: Stored, metadata: object | undefined): string {
    return JSON.stringify({ rank, metadata: this.indexed(metadata), id: id === rank ? undefined : id });
  }

  /** Adds a root checkpoint to a summary. It overrides the keys that it has. */
  summary(thread: string, { id, checkpoint }: Stored, metadata: object | undefined, former?: Summary): Summary {
    const tieBreaker = encodeURIComponent(id).slice(-12) + encodeURIComponent(thread).slice(-48);
    const updated = `${String(checkpoint.ts).slice(0, 64)} ${tieBreaker}`;
    return {
      updated: former && former.updated > updated ? former.updated : updated,
      metadata: this.ofThread({ ...former?.metadata, ...Object.fromEntries(givenIn(metadata)) }),
    };
  }

  /** A key leaves the summary when its value is not indexed. */
  summarizing(thread: string, paths: Paths, record: Stored, metadata: object): Operation[] {
    const unset = givenIn(metadata).filter(([key, value]) => this.mayIndex(key) && isOfThread(key) && !isScalar(value));
    return [
      ...unset.map(([key]) => remove(paths.summaryKey(key))),
      { op: "import", path: paths.summary, json: this.summary(thread, record, metadata), remove_missing: false },
    ];
  }

  /** A nested operation is never offloaded to an attachment, where the index could not read it. */
  labelling(paths: Paths, record: Stored, metadata: object | undefined): Operation {
    const key = keyOf(record.namespace, record.id);
    const label = assign(paths.label(key), this.label(record, metadata));
    return when({ path: paths.checkpoint(key), as: "type", exists: true }, label);
  }

  mayIndex(key: string): boolean {
    return (this.#keys?.has(key) ?? true) && isName(key);
  }
}

function givenIn(metadata: object | undefined): [string, Indexed[string]][] {
  return Object.entries((metadata ?? {}) as Indexed).filter(([, value]) => value !== undefined);
}

function isOfThread(key: string): boolean {
  return !ofOneCheckpoint.has(key) && !ofLangGraph.has(key);
}

function isName(key: string): boolean {
  return key.length > 0 && key.length <= keyCharactersMax && !key.startsWith("$") && isScalar(key);
}

function isScalar(value: unknown): boolean {
  if (typeof value === "string") {
    return value.length <= valueCharactersMax && !value.startsWith(prefix) && !/\p{Surrogate}/u.test(value);
  }
  return typeof value === "boolean" || (typeof value === "number" && Math.abs(value) < 2 ** 53);
}
