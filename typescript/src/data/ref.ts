// What all data types have in common: reading, removal, expiry, watches and history.
import { checkedMs, invalid } from "../errors.js";
import type { StreamOptions, Subscription } from "../http/subscription.js";
import type { Value } from "../json.js";
import type { Requests, Responses, Schemas } from "../protocol.js";
import type { Space } from "../space.js";
import type { Storable } from "../storable.js";
import { namesOf } from "./paths.js";
import type { Receipt } from "./receipt.js";

export type Operation = Schemas["operation"];
export type Condition = Schemas["condition"];
export type Query = Schemas["query"];

/** A causal token, an event ID, `"before:"` and an event ID, `"now"`, a time, or the receipt of a write. */
export type Version = string | Date | Receipt;

/** The current value at a path that changed. */
export interface Change {
  path: string;
  /** The steps from the root of the space, without their types. */
  names: string[];
  value: Value | undefined;
  removed: boolean;
}

export interface WatchOptions extends StreamOptions {
  /** Report the whole path first. */
  initial?: boolean;
  /** If false, changes have no `value`. */
  values?: boolean;
}

/** Where the operations of a reference go. `W` is the result of a write: nothing in a transaction. */
export interface Target<W> {
  write(operation: Operation): W;
  /** Absent where the node cannot be read: in a transaction, a list element or a tree node. */
  space?: () => Space;
  expect?: (condition: Condition) => void;
  /** Runs before a write that is a command of its own, such as `erase`. It may throw. */
  beforeCommand?: () => void;
}

/** A reference to the value at a path. Creating one sends no request. */
export class Ref<W, V = Value | undefined> {
  constructor(
    protected readonly target: Target<W>,
    readonly path: string,
  ) {}

  /** Fetches a copy. A missing value is `undefined`, or the empty value of a counter, flag, text or collection. */
  value(): Promise<V> {
    return this.view({}, undefined as V);
  }

  async exists(): Promise<boolean> {
    return (await this.view({ as: "type" }, undefined)) !== undefined;
  }

  /** Removes the value and its subtree. Concurrent writes on other nodes remain. */
  delete(): W {
    return this.target.write({ op: "remove", path: this.path });
  }

  /** Makes an existing value expire after a number of milliseconds, or at a time. */
  expire(when: number | Date): W {
    const time = when instanceof Date ? { at_ms: when.getTime() } : { in_ms: checkedMs(when, "expire") };
    return this.target.write({ op: "expire", path: this.path, ...time });
  }

  persist(): W {
    return this.target.write({ op: "persist", path: this.path });
  }

  async expiry(): Promise<Date | undefined> {
    const ms = await this.view<number | null>({ as: "expiry" }, null);
    return ms === null ? undefined : new Date(ms);
  }

  /** Makes the transaction fail with `Conflict` unless the path has this value, or none for `undefined`. */
  expect<T>(this: [W] extends [void] ? Ref<W, V> : never, value: Storable<T> | undefined): void;
  expect(this: [W] extends [void] ? Ref<W, V> : never, value: Value | undefined): void;
  expect(value: Value | undefined): void {
    if (!this.target.expect) throw invalid("expect needs a transaction, and a path through maps", this.path);
    const test = value === undefined ? { exists: false } : { equals: this.stored(value) };
    this.target.expect({ path: this.path, ...test });
  }

  /** Reports the changes at or below the path, from the moment at which the promise resolves. */
  async watch({ initial, values, ...options }: WatchOptions = {}): Promise<Subscription<Change>> {
    const { client, name } = this.space;
    const fields = { space: name, path: this.path, values };
    // Any ID makes the node report the whole path.
    const request = (id?: string): [typeof fields, string] => [fields, id || (initial || id === "" ? "0" : "")];
    const convert = ({ path, value, removed = false }: Change): Change => ({
      path,
      names: namesOf(path),
      value,
      removed,
    });
    return client.subscribe("watch", request, convert, options);
  }

  /** Reports the events that wrote at the path, in causal order, from `cursor` or the start of the history. */
  async feed({ cursor, ...options }: StreamOptions & { cursor?: string } = {}): Promise<Subscription<FeedStep>> {
    const { client, name } = this.space;
    const request = (id?: string): [Requests["feed"], string] => [
      { space: name, path: this.path, cursor: id || cursor },
      "",
    ];
    return client.subscribe("feed", request, (step: FeedStep) => step, options);
  }

  /** The events that wrote at the path, newest first. */
  async history({ limit, until }: { limit?: number; until?: Version } = {}): Promise<Schemas["past_event"][]> {
    return (await this.space.call("history", { path: this.path, limit, until: until && versionOf(until) })).events;
  }

  /** The events that produced the current value. */
  async why(): Promise<Responses["why"]["reasons"]> {
    return (await this.space.call("why", { path: this.path })).reasons;
  }

  /** The concurrent values at or below the path that lost. It needs no history. */
  async superseded(): Promise<Responses["why"]["superseded"]> {
    return (await this.space.call("why", { path: this.path })).superseded;
  }

  /** The value at an earlier version. */
  async at(version: Version): Promise<Value> {
    return (await this.space.call("at", { path: this.path, version: versionOf(version) })).json;
  }

  async diff(from: Version, to: Version = "now"): Promise<Responses["diff"]["differences"]> {
    return (await this.space.call("diff", { path: this.path, from: versionOf(from), to: versionOf(to) })).differences;
  }

  /** Undoes the last write of this access token's author at the path. */
  async undo(): Promise<Responses["undo"]> {
    return this.space.call("undo", this.#commit());
  }

  async redo(): Promise<Responses["redo"]> {
    return this.space.call("redo", this.#commit());
  }

  /** Destroys the current and past content of the path on every member. */
  async erase(): Promise<Responses["erase"]> {
    return this.space.call("erase", this.#commit());
  }

  protected get space(): Space {
    if (this.target.space) return this.target.space();
    throw invalid("a transaction, list element or tree node only writes; read through the space", this.path);
  }

  protected async view<T>(query: Omit<Query, "path">, empty: T): Promise<T> {
    const [value] = await this.space.read({ path: this.path, ...query });
    return value === undefined ? empty : (value as T);
  }

  /** Converts the result of `value()` to the node's JSON. */
  protected stored(value: Value): Value {
    return value;
  }

  #commit(): Omit<Requests["erase"], "space"> {
    this.target.beforeCommand?.();
    return { path: this.path, ...this.space.commitFields() };
  }
}

export type FeedStep = Responses["feed"]["steps"][number];

function versionOf(version: Version): string {
  if (typeof version === "string") return version;
  return version instanceof Date ? version.toISOString() : version.token;
}
