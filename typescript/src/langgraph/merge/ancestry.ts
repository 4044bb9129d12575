// The checkpoints of one namespace of a thread as a graph, and the updates along its edges.
import { type DeltaChannel, START } from "@langchain/langgraph";
import { type CheckpointMetadata, type CheckpointPendingWrite, isDeltaSnapshot } from "@langchain/langgraph-checkpoint";
import { NotFound } from "../../errors.js";
import { copyOf } from "../../equality.js";
import {
  commandTask,
  compareText,
  deltaRefs,
  type Entry,
  keyOf,
  leadingTo,
  originOf,
  pendingWrites,
  refsIn,
  type Step,
  type Stored,
} from "../threads/layout.js";
import type { Reader } from "../threads/reader.js";
import { assemble, type Cells, namesIn, type Ref } from "../threads/values.js";
import { foreignChannel, isTrigger } from "./foreign.js";
import { type Channel, channelsOf, type Graph, isKind, valueOf } from "./graph.js";

const cachedStatesMax = 32;

/** An update of a channel. It has the same `identity` in all steps that include it. */
export interface Update {
  identity: unknown;
  value: unknown;
}

/** The values that it returns are shared: do not modify them. */
export class Ancestry {
  readonly records: Map<string, Stored> = new Map();
  /** The stored state channels that the graph lacks, such as those of a newer version. */
  readonly foreign: string[] = [];
  readonly #steps = new Map<string, Step>();
  readonly #metadata = new Map<string, CheckpointMetadata | undefined>();
  readonly #decoded = new Map<string, unknown>();
  readonly #states = new Map<string | undefined, Record<string, Channel>>();
  readonly #specs: Map<string, Channel>;

  private constructor(
    graph: Graph | undefined,
    readonly thread: string,
    readonly namespace: string,
    private readonly cells: Cells,
  ) {
    this.#specs = new Map(channelsOf(graph));
  }

  /** Decodes each value once. `graph` is undefined for a subgraph that LangGraph cannot discover. */
  static async load(graph: Graph | undefined, reader: Reader, thread: string, namespace: string): Promise<Ancestry> {
    const [known, steps] = await reader.steps(thread, keyOf(namespace));
    const refs = [...steps.values()].flatMap(refsIn);
    await reader.fetch(known, refs);
    const ancestry = new Ancestry(graph, thread, namespace, known.cells);
    for (const [name, kind] of namesIn(refs, known.cells)) {
      const cell = known.cells.get(name);
      if (kind === "v" && cell) ancestry.#decoded.set(name, await reader.codec.decode(cell));
    }
    for (const step of steps.values()) {
      const { id, metadata } = step.record;
      ancestry.records.set(id, step.record);
      ancestry.#steps.set(id, step);
      ancestry.#metadata.set(id, (await reader.codec.decode(metadata)) as CheckpointMetadata);
    }
    if (graph) ancestry.#addForeignChannels();
    return ancestry;
  }

  metadata(at: string | undefined): Partial<CheckpointMetadata> {
    return this.#metadata.get(at ?? "") ?? {};
  }

  /**
   * The ends and their ancestors: parents first, and each branch in one piece. It does not go back from a checkpoint
   * whose rank is `rank` or lower.
   */
  upTo(ends: string[], rank = ""): Set<string> {
    const order = new Set<string>();
    const seen = new Set<string>();
    const rest = ends.map((end): [string, boolean] => [end, false]);
    for (let top; (top = rest.pop());) {
      const [at, hasParents] = top;
      if (hasParents) order.add(at);
      if (seen.has(at)) continue;
      seen.add(at);
      rest.push([at, true]);
      const record = this.records.get(at);
      const parents = record && record.rank > rank ? record.parents : [];
      const own = parents.filter((parent) => originOf(parent) === originOf(at)); // the branch that it continues is last
      for (const parent of [...own, ...parents]) rest.push([parent, false]);
    }
    return order;
  }

  /** Selects from `history`, which lists parents first, those that descend from one of `ids`. */
  descendants(ids: string[], history: Set<string>): string[] {
    const reached = new Set(ids);
    const found: string[] = [];
    for (const at of history) {
      if (!this.records.get(at)?.parents.some((parent) => reached.has(parent))) continue;
      reached.add(at);
      found.push(at);
    }
    return found;
  }

  /** Selects the checkpoints that are not a parent of any of the others. */
  tips(ids: string[]): string[] {
    const parents = new Set(ids.flatMap((at) => this.records.get(at)?.parents ?? []));
    return ids.filter((at) => this.records.has(at) && !parents.has(at));
  }

  /** The origins from which one of these checkpoints continues, other than by a merge. */
  continued(ids: Iterable<string>): Set<string> {
    const parents = [...ids].map((at) => this.records.get(at)?.parents ?? []);
    return new Set(parents.filter((each) => each.length === 1).map((each) => originOf(each[0]!)));
  }

  /** The records without merges, which add nothing of their own. `undefined` if a checkpoint was deleted. */
  steps(ids: string[]): Stored[] | undefined {
    const records = ids.map((at) => this.records.get(at));
    const isIntact = (record?: Stored): record is Stored => !!record?.parents.every((at) => this.records.has(at));
    return records.every(isIntact) ? records.filter((record) => record.parents.length < 2) : undefined;
  }

  changes(step: Stored, channel: string): boolean {
    const before = this.records.get(step.parents[0] ?? "")?.checkpoint.channel_versions[channel];
    return step.checkpoint.channel_versions[channel] !== before;
  }

  /** Whether the step is one superstep or `updateState`, and involves no run's input. */
  isSingleStep(step: Stored): boolean {
    return this.#stepsTaken(step) <= 1 && !this.changes(step, START);
  }

  /** Whether the step has new input. With `durability: "exit"`, a whole run is one step. */
  startsRun(step: Stored): boolean {
    return this.metadata(step.id).source === "input" || this.#isWholeRun(step);
  }

  /** The `channel_values` of a checkpoint. */
  stored(at: string): Record<string, unknown> {
    return Object.fromEntries(Object.entries(this.#step(at).record.values).map(([k, ref]) => [k, this.#join(ref)]));
  }

  /** The state at a checkpoint, or before the first one. */
  values(at: string | undefined): Record<string, unknown> {
    if (at !== undefined && !this.#specs.size) {
      const stored = Object.entries(this.stored(at));
      return Object.fromEntries(stored.map(([name, each]) => [name, isDeltaSnapshot(each) ? each.value : each]));
    }
    return Object.fromEntries(Object.entries(this.channels(at)).map(([name, channel]) => [name, valueOf(channel)]));
  }

  channels(at: string | undefined): Record<string, Channel> {
    const channels = this.#states.get(at) ?? this.#restore(at);
    this.#states.delete(at);
    this.#states.set(at, channels);
    if (this.#states.size > cachedStatesMax) this.#states.delete(this.#states.keys().next().value);
    return channels;
  }

  pendingWrites(at: string): CheckpointPendingWrite[] {
    return pendingWrites(this.#step(at).entries).map(({ task, channel, value }) => [task, channel, this.#join(value)]);
  }

  /** The writes of every attempt at a checkpoint. */
  written(at: string): [attempt: string, channel: string, value: unknown][] {
    return this.#step(at).entries.flatMap(({ writer, task, writes }) =>
      writes.map(([, channel, ref]): [string, string, unknown] => [`${writer} ${task}`, channel, this.#join(ref)]),
    );
  }

  /** The stored updates from which a step was made. */
  updates(step: Stored, channel: string): Update[] {
    const [parent] = step.parents;
    if (!parent) return [];
    const { entries } = this.#step(parent);
    const all = leadingTo(step, entries).filter((write) => write.index >= 0);
    return [...new Set(all.filter((write) => write.channel === channel).map((write) => write.task))].flatMap((task) => {
      const writes = all.filter((write) => write.task === task);
      const { writer, taskPath } = writes[0]!;
      const result = writes.map((write) => [write.channel, this.#join(write.value)] as const);
      // A task with the same result in two places counts once. The inputs of two callers count twice, although
      // LangGraph has one task ID for them.
      let source: unknown = result;
      if (this.metadata(step.id).source !== "loop" || this.#restarts(step, channel)) source = step.id;
      else if (task === commandTask || !taskPath) source = writer;
      else if (hasSeveralResults(entries, writer, task)) source = step.id;
      return result.flatMap(([name, value], position) =>
        name === channel ? [{ identity: [originOf(parent), task, position, source], value }] : [],
      );
    });
  }

  #addForeignChannels(): void {
    const records = [...this.records.values()].sort((a, b) => compareText(a.rank, b.rank));
    const deltas = new Set(
      records.flatMap(({ id }) => Object.keys(this.metadata(id).counters_since_delta_snapshot ?? {})),
    );
    const samples = new Map<string, Ref>([...deltas].map((name) => [name, null]));
    for (const [name, ref] of records.flatMap((record) => Object.entries(record.values))) {
      // An empty array does not show whether the channel contains messages.
      if (!samples.has(name) || !Array.isArray(ref) || ref.length > 1) samples.set(name, ref);
    }
    for (const [name, ref] of samples) {
      if (this.#specs.has(name) || isTrigger(name)) continue;
      const isStored = [...namesIn([ref], this.cells).keys()].every((each) => this.cells.has(each));
      this.#specs.set(name, foreignChannel(isStored ? this.#join(ref) : undefined, deltas.has(name)));
      this.foreign.push(name);
    }
  }

  /** With `durability: "exit"` and a new input, which drops the tasks of the parent. */
  #restarts(step: Stored, channel: string): boolean {
    if (isKind(this.#specs.get(channel), "DeltaChannel")) return false; // it consists of the writes at the parent
    return this.#isWholeRun(step);
  }

  #isWholeRun(step: Stored): boolean {
    return this.#stepsTaken(step) > 1 && this.changes(step, START);
  }

  #stepsTaken({ id, parents }: Stored): number {
    return (this.metadata(id).step ?? -1) - (parents.length ? (this.metadata(parents[0]).step ?? -1) : -2);
  }

  #restore(at: string | undefined): Record<string, Channel> {
    const stored = at === undefined ? {} : this.stored(at);
    const channels: Record<string, Channel> = {};
    for (const [name, spec] of this.#specs) {
      channels[name] = spec.fromCheckpoint(stored[name]);
      if (at === undefined || name in stored || !isKind(spec, "DeltaChannel")) continue;
      const { seeds, writes } = deltaRefs(this.records.get(at)!, [name], this.#steps);
      const channel = spec.fromCheckpoint(seeds.has(name) ? this.#copy(seeds.get(name)!) : undefined);
      const replayed = writes.map(({ task, value }): CheckpointPendingWrite => [task, name, this.#copy(value)]);
      (channel as DeltaChannel<unknown>).replayWrites(replayed);
      channels[name] = channel;
    }
    return channels;
  }

  #step(at: string): Step {
    return this.#steps.get(at) ?? this.#deleted();
  }

  #join(ref: Ref): unknown {
    return assemble(ref, this.cells, (name) => (this.#decoded.has(name) ? this.#decoded.get(name) : this.#deleted()));
  }

  /** For a reducer, which may change its arguments. */
  #copy(ref: Ref): unknown {
    const value = this.#join(ref);
    return copyOf(isDeltaSnapshot(value) ? value.value : value);
  }

  #deleted(): never {
    throw new NotFound("not_found", "a checkpoint was deleted during the merge", this.thread);
  }
}

function hasSeveralResults(entries: Entry[], writer: string, task: string): boolean {
  const attempts = entries.filter((entry) => entry.writer === writer && entry.task === task);
  const results = attempts.map((entry) => entry.writes.filter(([index]) => index >= 0));
  return new Set(results.filter((writes) => writes.length).map((writes) => JSON.stringify(writes))).size > 1;
}
