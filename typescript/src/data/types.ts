// The data types. docs/concepts/data-types.md describes how each merges concurrent writes.
import { invalid } from "../errors.js";
import type { Subscription } from "../http/subscription.js";
import type { Scalar, Value } from "../json.js";
import type { Schemas } from "../protocol.js";
import type { Storable, StorableAs, Storables } from "../storable.js";
import { type Appended, follow, type FollowOptions } from "./follow.js";
import { escape } from "./paths.js";
import { type Operation, Ref, type Target } from "./ref.js";

export type Integer = number | bigint;

/** A value that can be replaced as a whole. Only the difference is written, so concurrent edits survive. */
export class ValueRef<W, V = Value | undefined> extends Ref<W, V> {
  put<T>(value: StorableAs<T, V>): W;
  put(value: Exclude<V, undefined>): W;
  put(value: unknown): W {
    if (value === undefined) throw invalid("cannot store undefined; use null or delete()", this.path);
    // No name leads to the root, not even an empty one, so the caller has chosen it.
    const whole = this.path === "/" ? { replace_space: true } : {};
    return this.target.write({ op: "put", path: this.path, value: value as Value, ...whole });
  }
}

export class MapRef<W> extends ValueRef<W, Record<string, Value>> {
  override value(): Promise<Record<string, Value>> {
    return this.view({}, {});
  }

  /** The names of the children, sorted. */
  names(filter: { prefix?: string; after?: string; from?: number; to?: number } = {}): Promise<string[]> {
    return this.view({ as: "names", ...filter }, []);
  }

  /** A child of any type. `put` creates a map, a list or a register. An empty name can only be read this way. */
  get(name: string): ValueRef<W> {
    if (name) return new ValueRef(this.target, this.#child("", name));
    const path = this.#child("register:", name);
    const refuse = (): never => {
      throw invalid('the name is empty; if that is intended, specify its type, as in register("") or map("")', path);
    };
    return new ValueRef<W>({ ...this.target, write: refuse, beforeCommand: refuse }, path);
  }

  map(name: string): MapRef<W> {
    return new MapRef(this.target, this.#child("map:", name));
  }

  /** `wins` selects which of several concurrent values is read. */
  register(name: string, wins?: "latest" | "max" | "min"): Register<W, Scalar | undefined>;
  register(name: string, wins: "all"): Register<W, Scalar[] | undefined>;
  register(name: string, wins = "latest"): Register<W, unknown> {
    const types = { latest: "register:", max: "max_register:", min: "min_register:", all: "multi_register:" };
    return new Register(this.target, this.#child(typeFor(wins, types), name));
  }

  counter(name: string): Counter<W> {
    return new Counter(this.target, this.#child("counter:", name));
  }

  floatCounter(name: string): FloatCounter<W> {
    return new FloatCounter(this.target, this.#child(name ? "" : "map:", name));
  }

  boundedCounter(name: string): BoundedCounter<W> {
    return new BoundedCounter(this.target, this.#child("bounded_counter:", name));
  }

  flag(name: string, wins: "on" | "off" = "on"): Flag<W> {
    return new Flag(this.target, this.#child(typeFor(wins, { on: "enable_flag:", off: "disable_flag:" }), name));
  }

  set(name: string, wins: "add" | "remove" = "add"): SetRef<W> {
    return new SetRef(this.target, this.#child(typeFor(wins, { add: "set:", remove: "remove_wins_set:" }), name));
  }

  sortedSet(name: string): SortedSet<W> {
    return new SortedSet(this.target, this.#child("sorted_set:", name));
  }

  list(name: string): List<W> {
    return new List(this.target, this.#child("list:", name));
  }

  log(name: string): Log<W> {
    return new Log(this.target, this.#child("log:", name));
  }

  text(name: string): Text<W> {
    return new Text(this.target, this.#child("text:", name));
  }

  tree(name: string): Tree<W> {
    return new Tree(this.target, this.#child("tree:", name));
  }

  #child(type: string, name: string): string {
    return `${this.path === "/" ? "" : this.path}/${type}${escape(name)}`;
  }
}

function typeFor(wins: string, types: Record<string, string>): string {
  if (Object.hasOwn(types, wins)) return types[wins]!;
  throw invalid(`expected one of ${Object.keys(types).join(", ")}`, "wins");
}

export class Register<W, V> extends Ref<W, V> {
  put(value: Scalar): W {
    return this.target.write({ op: "set", path: this.path, value });
  }
}

export class Counter<W> extends ValueRef<W, Integer> {
  override value(): Promise<Integer> {
    return this.view({}, 0);
  }

  add(amount: Integer = 1): W {
    return this.target.write({ op: "add", path: this.path, amount });
  }
}

/** A number to which all concurrent additions count. They are exact to 18 decimal places. */
export class FloatCounter<W> extends Ref<W, number> {
  override value(): Promise<number> {
    return this.view({}, 0);
  }

  add(amount: number): W {
    return this.target.write({ op: "add_float", path: this.path, amount });
  }

  put(value: number): W {
    return this.target.write({ op: "set_float", path: this.path, value });
  }
}

/** The amount above the bound is divided among replicas as escrow rights. */
export interface Rights {
  bound: Integer;
  here: Integer;
  holders: Record<string, Integer>;
}

export class BoundedCounter<W> extends Ref<W, Integer> {
  override value(): Promise<Integer> {
    return this.view({}, 0);
  }

  create(bound: Integer): W {
    return this.target.write({ op: "bound", path: this.path, value: bound });
  }

  add(amount: Integer): W {
    return this.target.write({ op: "add", path: this.path, amount });
  }

  /** Fails with the code `out_of_range` if too little remains, or with `OutOfReach` if the rest is unreachable. */
  take(amount: Integer): W {
    if (amount < 0) throw invalid("the amount must not be negative", this.path);
    return this.add(amount && -amount);
  }

  /** Gives rights to the replica ID `to`. */
  transfer(amount: Integer, to: string): W {
    return this.target.write({ op: "transfer", path: this.path, amount, to });
  }

  /** Requests rights ahead of need. `take` fetches the missing ones by itself. */
  ask(amount: Integer): W {
    return this.target.write({ op: "ask", path: this.path, amount });
  }

  rights(): Promise<Rights> {
    return this.view<Rights>({ as: "rights" }, { bound: 0, here: 0, holders: {} });
  }
}

export class Flag<W> extends Ref<W, boolean> {
  override value(): Promise<boolean> {
    return this.view({}, false);
  }

  put(on: boolean): W {
    return this.target.write({ op: "flag", path: this.path, on });
  }
}

export class Collection<W, E> extends Ref<W, E[]> {
  override value(): Promise<E[]> {
    return this.view({}, []);
  }

  size(): Promise<number> {
    return this.view({ as: "size" }, 0);
  }
}

export class SetRef<W> extends Collection<W, Scalar> {
  add(value: Scalar): W {
    return this.target.write({ op: "include", path: this.path, value });
  }

  remove(value: Scalar): W {
    return this.target.write({ op: "exclude", path: this.path, value });
  }
}

export type ScoredMember = { member: Scalar; score: number };

/** Ordered by score, lowest first. Of concurrent assignments the last one wins, and concurrent increments sum. */
export class SortedSet<W> extends Collection<W, ScoredMember> {
  override value(): Promise<ScoredMember[]> {
    return this.slice();
  }

  protected override stored(value: Value): Value {
    return Array.isArray(value) ? { $sorted_set: value } : value;
  }

  /** Adds a member, or assigns its score. */
  add(member: Scalar, score: number): W {
    return this.target.write({ op: "set_score", path: this.path, member, score });
  }

  /** A missing member starts at 0. The receipt's `results` contain the new `score`. */
  increment(member: Scalar, amount = 1): W {
    return this.target.write({ op: "add_score", path: this.path, member, amount });
  }

  remove(member: Scalar): W {
    return this.target.write({ op: "remove_member", path: this.path, member });
  }

  async score(member: Scalar): Promise<number | undefined> {
    return (await this.view<number | null>({ as: "score", member }, null)) ?? undefined;
  }

  /** The number of members before this one. */
  async rank(member: Scalar): Promise<number | undefined> {
    return (await this.view<number | null>({ as: "rank", member }, null)) ?? undefined;
  }

  /** Of the members whose scores are within the inclusive bounds. Negative indexes count from the end. */
  async slice(from?: number, to?: number, scores: { min?: number; max?: number } = {}): Promise<ScoredMember[]> {
    return (await this.view({ from, to, ...scores }, { $sorted_set: [] as ScoredMember[] })).$sorted_set;
  }
}

export class Log<W, E extends Value = Scalar> extends Collection<W, E> {
  push(...values: E[]): W {
    return this.target.write({ op: "push", path: this.path, values });
  }

  /** Negative indexes count from the end. */
  slice(from: number, to?: number): Promise<E[]> {
    return this.view({ from, to }, []);
  }

  /** Reports the entries after a position, as they are appended. A list has no positions; use `watch`. */
  async follow(options: FollowOptions = {}): Promise<Subscription<Appended<E[]>>> {
    return follow(this.space, this.path, options);
  }
}

/** Negative indexes count from the end. */
export class List<W> extends Log<W, Value> {
  put<T>(value: Storable<T> & readonly unknown[]): W;
  put(value: Value[]): W;
  put(value: Value[]): W {
    return this.target.write({ op: "put", path: this.path, value });
  }

  override push<T extends unknown[]>(...values: Storables<T>): W;
  override push(...values: Value[]): W;
  override push(...values: Value[]): W {
    return super.push(...values);
  }

  insert<T extends unknown[]>(index: number, ...values: Storables<T>): W;
  insert(index: number, ...values: Value[]): W;
  insert(index: number, ...values: Value[]): W {
    return this.target.write({ op: "insert", path: this.path, index, values, from_end: true });
  }

  /** Replaces an element. Of concurrent replacements, one wins. */
  set<T>(index: number, value: Storable<T>): W;
  set(index: number, value: Value): W;
  set(index: number, value: Value): W {
    return this.target.write({ op: "replace", path: this.path, index, value, from_end: true });
  }

  move(from: number, to: number): W {
    return this.target.write({ op: "move", path: this.path, from, to, from_end: true });
  }

  remove(index: number, count = 1): W {
    return this.target.write({ op: "erase", path: this.path, index, count, from_end: true });
  }

  /** The receipt's `results` contain the element. Connected nodes never pop the same one. */
  pop(index = -1): W {
    return this.target.write({ op: "pop", path: this.path, index });
  }

  /** For writing inside an element that is a map. */
  element(index: number): MapRef<W> {
    return inside(this.target, (ops) => ({ op: "within", path: this.path, index, ops, from_end: true }));
  }
}

export interface Span {
  begin: number;
  end: number;
  marks: Record<string, Scalar>;
}

/** Indexes count code points, as in `[...text].length`, not the UTF-16 units of `text.length`. */
export class Text<W> extends ValueRef<W, string> {
  override value(): Promise<string> {
    return this.view({}, "");
  }

  append(text: string): W {
    return this.target.write({ op: "splice", path: this.path, text });
  }

  splice(index: number, count: number, text = ""): W {
    return this.target.write({ op: "splice", path: this.path, index, count, text });
  }

  /** Formats a range. A `value` of null removes the mark. */
  mark(begin: number, end: number, name: string, value: Scalar, grow?: Schemas["mark_operation"]["grow"]): W {
    return this.target.write({ op: "mark", path: this.path, begin, end, name, value, grow });
  }

  /** Reports the text after a position, as it is appended. */
  async follow(options: FollowOptions = {}): Promise<Subscription<Appended<string>>> {
    return follow(this.space, this.path, options);
  }

  spans(): Promise<Span[]> {
    return this.view({ as: "spans" }, []);
  }
}

/** `parent` is empty for a top-level node. */
export interface TreeNode {
  name: string;
  parent: string;
  properties: Record<string, Value>;
}

export class Tree<W> extends Collection<W, TreeNode> {
  override async value(): Promise<TreeNode[]> {
    const { $tree: nodes } = await this.view<{ $tree: { name: string }[] }>({}, { $tree: [] });
    return nodes.map((node) => ({ parent: "", properties: {}, ...node }));
  }

  protected override stored(value: Value): Value {
    if (!Array.isArray(value)) return value;
    const nodes = (value as unknown as TreeNode[]).map(({ name, parent, properties = {} }) => ({
      name,
      ...(parent ? { parent } : {}),
      ...(Object.keys(properties).length ? { properties } : {}),
    }));
    return { $tree: nodes };
  }

  add(name: string, parent?: string, index?: number): W {
    return this.target.write({ op: "create_node", path: this.path, name, parent, index });
  }

  move(name: string, parent?: string, index?: number): W {
    return this.target.write({ op: "move_node", path: this.path, name, parent, index });
  }

  remove(name: string): W {
    return this.target.write({ op: "remove_node", path: this.path, name });
  }

  /** For writing the properties of a node. */
  node(name: string): MapRef<W> {
    return inside(this.target, (ops) => ({ op: "within_node", path: this.path, name, ops }));
  }
}

function inside<W>(target: Target<W>, wrap: (ops: Operation[]) => Operation): MapRef<W> {
  return new MapRef({ write: (operation) => target.write(wrap([operation])) }, "/");
}
