// The stored form of a thread. This is a format: it only ever grows.
//
// docs/internals/formats.md lists the parts. A checkpoint is a `Stored`, and each call of `putWrites` adds an `Entry`.
// A value has a random name (values.ts). Two nodes never write different checkpoints or values under one name.
//
// LangGraph derives the IDs of tasks, interrupts and subgraph namespaces from the checkpoint ID without its hyphens:
// its ORIGIN. A merge that continues a paused checkpoint gets an alias of that checkpoint's ID, which differs only in
// hyphens, so all derived IDs stay valid.
import type { RunnableConfig } from "@langchain/core/runnables";
import { type Checkpoint, compareWritesSortKeys } from "@langchain/langgraph-checkpoint";
import { escape } from "../../data/paths.js";
import type { Condition, Query } from "../../data/ref.js";
import { invalid } from "../../errors.js";
import type { Value } from "../../json.js";
import type { Cell, Ref } from "./values.js";

export const root = "/langgraph.js";
/** LangGraph's task ID for the writes of a `Command`. */
export const commandTask = "00000000-0000-0000-0000-000000000000";
/** The task of an entry without writes, which records that a merge includes the checkpoint. */
export const mergeTask = "rejoin:merge";
const aliasPrefixLength = 18; // the timestamp of a UUID, so that an alias sorts next to the original

/** A checkpoint. */
export interface Stored {
  namespace: string;
  id: string;
  /** Sorts after the ranks of the parents. It equals the ID unless a clock was wrong. */
  rank: string;
  /** A merge has several. */
  parents: string[];
  /** The IDs of the ends that time travel has left, if the checkpoint is its first. */
  left?: string[];
  /** Identifies one run, or outside of runs one saver object. */
  writer: string;
  /** The writer and task of others' entries that this writer had loaded from the parent. */
  saw: [string, string][];
  checkpoint: Omit<Checkpoint, "channel_values" | "id">;
  metadata: Cell;
  values: Record<string, Ref>;
}

/** The output of a task. */
export interface Entry {
  writer: string;
  task: string;
  taskPath: string;
  writes: [index: number, channel: string, value: Ref][];
}

export interface Write extends Omit<Entry, "writes"> {
  index: number;
  channel: string;
  value: Ref;
}

/** A checkpoint with the entries of its tasks. */
export interface Step {
  record: Stored;
  entries: Entry[];
}

export class Paths {
  readonly thread: string;
  readonly checkpoints: string;
  readonly writes: string;
  readonly ends: string;
  readonly values: string;
  readonly stamp: string;
  readonly reruns: string;
  readonly resumes: string;
  readonly labels: string;
  readonly summary: string;

  constructor(thread: string) {
    this.thread = `${root}/map:${escape(thread)}`;
    this.checkpoints = `${this.thread}/checkpoints`;
    this.writes = `${this.thread}/writes`;
    this.ends = `${this.thread}/ends`;
    this.values = `${this.thread}/values`;
    this.stamp = `${this.thread}/stamp`;
    this.reruns = `${this.thread}/reruns`;
    this.resumes = `${this.thread}/resumes`;
    this.labels = `${this.thread}/labels`;
    this.summary = `${this.thread}/summary`;
  }

  checkpoint(key: string): string {
    return `${this.checkpoints}/register:${escape(key)}`;
  }

  entries(key: string): string {
    return `${this.writes}/log:${escape(key)}`;
  }

  end(key: string): string {
    return `${this.ends}/register:${escape(key)}`;
  }

  rerun(key: string): string {
    return `${this.reruns}/register:${escape(key)}`;
  }

  resume(id: string): string {
    return `${this.resumes}/map:${escape(originOf(id))}`;
  }

  label(key: string): string {
    return `${this.labels}/register:${escape(key)}`;
  }

  summaryKey(key: string): string {
    return `${this.summary}/metadata/register:${escape(key)}`;
  }

  value(name: string): string {
    return `${this.values}/register:${name}`;
  }
}

/** The condition that a query finds the same again. */
export function still(query: Query, found: Value | undefined): Condition {
  return found === undefined ? { ...query, exists: false } : { ...query, equals: found };
}

export function parseRecord(text: string): Stored {
  return JSON.parse(text) as Stored;
}

export function parseEntries(texts: string[] = []): Entry[] {
  return texts.map((text) => JSON.parse(text) as Entry);
}

/** Without an ID, returns the prefix of the keys of this namespace and no other. */
export function keyOf(namespace: string, id = ""): string {
  return `${namespace.length} ${namespace} ${id}`;
}

export function partsOf(key: string): [namespace: string, id: string] {
  const start = key.indexOf(" ") + 1;
  const end = start + parseInt(key, 10);
  return [key.slice(start, end), key.slice(end + 1)];
}

/** Equal for a checkpoint ID and all its aliases. */
export function originOf(id: string): string {
  return id.replaceAll("-", "");
}

/** Returns one of 3^16 IDs with the same origin. Each ends in a hyphen, which no UUID does. */
export function newAlias(id: string): string {
  const digits = [...originOf(id.slice(aliasPrefixLength))];
  return `${aliasPrefix(id)}${digits.map((digit) => "-".repeat(Math.random() * 3) + digit).join("")}-`;
}

export function isAlias(id: string): boolean {
  return id.endsWith("-");
}

export function aliasPrefix(id: string): string {
  return id.slice(0, aliasPrefixLength);
}

/** Whether the namespace belongs to one call of a subgraph, and so contains a task ID. */
export function isSingleCall(namespace: string): boolean {
  return namespace.includes(":");
}

interface Configurable {
  thread_id?: string | number | null;
  checkpoint_ns?: string | null;
  checkpoint_id?: string | null;
  checkpoint_map?: Record<string, string>;
}

export function configurableOf(config: RunnableConfig | undefined): Configurable & Record<string, unknown> {
  return config?.configurable ?? {};
}

export function placeOf(config: RunnableConfig): [thread: string, namespace: string, id: string | undefined] {
  const { thread_id, checkpoint_ns, checkpoint_id } = configurableOf(config);
  if (thread_id === undefined || thread_id === null) {
    throw invalid("the config has no thread; pass { configurable: { thread_id } }");
  }
  return [String(thread_id), checkpoint_ns ?? "", checkpoint_id || undefined];
}

/** The root graph's checkpoint that the config addresses, directly or through a subgraph. */
export function rootCheckpoint(config: RunnableConfig): string | undefined {
  const [, namespace, id] = placeOf(config);
  return configurableOf(config).checkpoint_map?.[""] ?? (namespace ? undefined : id);
}

export function configOf(thread: unknown, namespace: string, id?: string): RunnableConfig {
  return { configurable: { thread_id: thread, checkpoint_ns: namespace, checkpoint_id: id } };
}

/** A hybrid logical clock over LangGraph's IDs, which sort by wall-clock time. */
export function rankAfter(parentRank: string, id: string): string {
  if (id > parentRank) return id;
  const [time, count = 0] = parentRank.split("\t");
  return `${time}\t${String(Number(count) + 1).padStart(10, "0")}`;
}

export function compareText(one: string, other: string): number {
  return one < other ? -1 : Number(one > other);
}

export function newestFirst(ranks: Record<string, string> = {}): string[] {
  return Object.keys(ranks).sort((a, b) => compareText(ranks[b]!, ranks[a]!) || compareText(b, a));
}

/** Returns the first result of each task, and its last error, interrupt and resume, in LangGraph's order. */
export function pendingWrites(entries: Entry[]): Write[] {
  const writes = new Map<string, Write>();
  const writers = new Map<string, string>(); // the results of two writers that ran one task are not mixed
  for (const { writes: written, ...entry } of entries) {
    for (const [index, channel, value] of written) {
      const key = `${index} ${entry.task}`;
      if (index >= 0) {
        if (!writers.has(entry.task)) writers.set(entry.task, entry.writer);
        if (writes.has(key) || (writers.get(entry.task) !== entry.writer && entry.task !== commandTask)) continue;
      }
      writes.set(key, { ...entry, index, channel, value });
    }
  }
  return [...writes.values()].sort((a, b) =>
    compareWritesSortKeys([a.taskPath, a.task, a.index], [b.taskPath, b.task, b.index]),
  );
}

/** Selects from the entries of a checkpoint the writes from which this child was made. */
export function leadingTo(child: Stored, entries: Entry[]): Write[] {
  const seen = entries.filter((entry) => child.saw.some(([by, task]) => by === entry.writer && task === entry.task));
  return pendingWrites([...entries.filter((entry) => entry.writer === child.writer), ...seen]);
}

export function refsIn({ record, entries }: Step): Ref[] {
  return [...Object.values(record.values), ...entries.flatMap((entry) => entry.writes.map((write) => write[2]))];
}

export interface DeltaRefs {
  seeds: Map<string, Ref>;
  writes: Write[];
  /** The ID of the ancestor at which the walk had to stop. */
  missing?: string;
}

/** Finds the last value of each channel among the ancestors, and this branch's writes since then. */
export function deltaRefs(start: Stored, channels: string[], steps: Map<string, Step>): DeltaRefs {
  const open = new Set(channels);
  const found: DeltaRefs = { seeds: new Map(), writes: [] };
  for (let child = start; open.size && child.parents.length;) {
    const parent = steps.get(child.parents[0]!);
    if (!parent) {
      found.missing = child.parents[0];
      break;
    }
    for (const write of leadingTo(child, parent.entries).reverse()) {
      if (open.has(write.channel)) found.writes.push(write);
    }
    child = parent.record;
    for (const [name, ref] of Object.entries(child.values)) if (open.delete(name)) found.seeds.set(name, ref);
  }
  found.writes.reverse();
  return found;
}
