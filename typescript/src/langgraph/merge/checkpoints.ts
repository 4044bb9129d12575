// Writes the checkpoint that holds a merged state.
import { DeltaSnapshot, maxChannelVersion, uuid6 } from "@langchain/langgraph-checkpoint";
import { same } from "../../equality.js";
import type { RejoinSaver } from "../saver.js";
import { keyOf, newAlias } from "../threads/layout.js";
import type { Ancestry } from "./ancestry.js";
import { type Channel, isKind } from "./graph.js";
import { adoptWrites, type Pending } from "./pending.js";

export type State = Map<string, Channel>;

export interface NewState {
  /** The newest comes first. */
  parents: string[];
  state: State;
  head: Pending;
  /** Whether the checkpoint has the same tasks, task results and interrupts as `head`. */
  keepsTasks: boolean;
}

/** Writes a copy of `head` with this state, and returns its ID. */
export async function writeState(saver: RejoinSaver, ancestry: Ancestry, given: NewState): Promise<string> {
  const { parents, state, head, keepsTasks } = given;
  const { thread, namespace } = ancestry;
  const stepOf = (at: string): number => ancestry.metadata(at).step ?? -1;
  // Task IDs depend on the checkpoint's origin and step.
  const step = keepsTasks ? stepOf(head.id) : Math.max(...parents.map(stepOf)) + 1;
  const id = keepsTasks ? newAlias(head.id) : uuid6(step);
  if (keepsTasks) await adoptWrites(saver.writer, thread, keyOf(namespace, id));

  const values = ancestry.stored(head.id);
  const written = new Set(parents.flatMap((at) => Object.keys(ancestry.records.get(at)!.checkpoint.channel_versions)));
  const changed = head.nodes.length && !keepsTasks ? Object.keys(values).filter((name) => !state.has(name)) : [];
  changed.push(...Object.keys(values).filter((name) => state.get(name)?.isAvailable() === false));
  for (const cleared of changed) delete values[cleared];
  for (const [name, channel] of state) {
    if (!written.has(name) || !channel.isAvailable()) continue;
    // The history of a delta channel follows only one parent.
    const isDelta = isKind(channel, "DeltaChannel");
    if (!isDelta && same(channel.checkpoint(), values[name])) continue;
    values[name] = isDelta ? new DeltaSnapshot(channel.get()) : channel.checkpoint();
    changed.push(name);
  }

  const original = ancestry.records.get(head.id)!.checkpoint;
  const version = saver.getNextVersion(maxChannelVersion(0, ...Object.values(original.channel_versions)) as number);
  const versions = { ...original.channel_versions, ...Object.fromEntries(changed.map((name) => [name, version])) };
  const checkpoint = {
    ...original,
    id,
    ts: new Date().toISOString(),
    channel_values: values,
    channel_versions: versions,
  };
  const before: Record<string, unknown> = ancestry.metadata(head.id);
  const metadata = {
    source: "update",
    step,
    parents: before.parents ?? {},
    ...(before.delta_writes_versioned === true && { delta_writes_versioned: true }),
    ...(parents.length > 1 && { merged: parents }),
  };
  await saver.writer.put(thread, { namespace, parents, checkpoint, metadata, changed, createsRight: true });
  return id;
}
