// The unfinished work at a checkpoint: next nodes, interrupts and unanswered tool calls.
import { type CheckpointPendingWrite, INTERRUPT, TASKS, WRITES_IDX_MAP } from "@langchain/langgraph-checkpoint";
import type { Space } from "../../space.js";
import type { Build } from "../threads/commits.js";
import {
  aliasPrefix,
  configOf,
  type Entry,
  keyOf,
  mergeTask,
  originOf,
  partsOf,
  Paths,
  type Stored,
} from "../threads/layout.js";
import { push, type Writer } from "../threads/writer.js";
import type { Ancestry } from "./ancestry.js";
import { type Graph, triggersOf } from "./graph.js";
import { answeredBy, type Call, isConversation, openCalls, textField } from "./tool-calls.js";
import { listed } from "./updates.js";

export interface Pending {
  id: string;
  nodes: string[];
  interrupts: string[];
  /** The calls that have no result in the state, or in the writes of finished tasks. */
  calls: Call[];
}

export async function pendingAt(root: Graph, ancestry: Ancestry, id: string): Promise<Pending> {
  const { tasks } = await root.getState(configOf(ancestry.thread, ancestry.namespace, id));
  const writes = ancestry.pendingWrites(id);
  const answered = new Set(writes.flatMap(([, , value]) => listed(value).map(answeredBy)));
  const calls = Object.entries(ancestry.values(id))
    .flatMap(([channel, value]) => (isConversation(channel, value) ? openCalls(channel, value) : []))
    .filter((call) => !answered.has(call.id));
  return { id, nodes: tasks.map((task) => task.name), interrupts: openInterrupts(writes), calls };
}

export function openInterrupts(writes: CheckpointPendingWrite[]): string[] {
  const finished = new Set(writes.filter(([, channel]) => !(channel in WRITES_IDX_MAP)).map(([task]) => task));
  const open = writes.filter(([task, channel]) => channel === INTERRUPT && !finished.has(task));
  return [...new Set(open.flatMap(([, , value]) => listed(value)).flatMap((each) => textField(each, "id") ?? []))];
}

/** A quick test that decodes no value. False means that the run has finished. */
export function mayHaveTasks(graph: Graph, record: Stored): boolean {
  const triggers = triggersOf(graph);
  return Object.entries(record.values).some(([name, ref]) =>
    name === TASKS ? !Array.isArray(ref) || ref.length > 1 : triggers.has(name),
  );
}

/** The entries at a checkpoint and at its aliases, by key. */
export async function entriesOfOrigin(space: Space, thread: string, key: string): Promise<Map<string, string[]>> {
  const [namespace, id] = partsOf(key);
  const [logs = {}] = await space.read({ path: new Paths(thread).writes, prefix: keyOf(namespace, aliasPrefix(id)) });
  const all = Object.entries(logs as Record<string, string[]>);
  return new Map(all.filter(([each]) => originOf(partsOf(each)[1]) === originOf(id)));
}

/** Copies to an alias the task writes that exist under other IDs of the same origin. Returns whether it found any. */
export async function adoptWrites({ reader, commits }: Writer, thread: string, key: string): Promise<boolean> {
  const lacking = async (): Promise<string[]> => {
    const logs = await entriesOfOrigin(reader.space, thread, key);
    const own = new Set(logs.get(key));
    const texts = [...new Set([...logs.values()].flat())];
    return texts.filter((text) => !own.has(text) && (JSON.parse(text) as Entry).task !== mergeTask);
  };
  if (!(await lacking()).length) return false;
  // Reading under the stamp of the commit ensures that the entries' values have not been pruned.
  const build: Build = async ({ paths }) => ({ operations: (await lacking()).map((text) => push(paths, key, text)) });
  await commits.add(reader, thread, Promise.resolve(build));
  return true;
}
