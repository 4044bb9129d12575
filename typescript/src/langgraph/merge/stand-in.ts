// A graph that is inferred from a thread's checkpoints, so that the saver can merge on its own.
import type { RunnableConfig } from "@langchain/core/runnables";
import { START, type StateSnapshot } from "@langchain/langgraph";
import { TASKS } from "@langchain/langgraph-checkpoint";
import type { RejoinSaver } from "../saver.js";
import { configOf, placeOf } from "../threads/layout.js";
import type { Found } from "../threads/reader.js";
import { isTrigger } from "./foreign.js";
import type { Graph } from "./graph.js";
import { Merger } from "./merger.js";
import { logMerge } from "./report.js";

/** Returns the merged checkpoint. Throws `UnmergedBranches`, and writes no checkpoint, if the merge needs the graph. */
export async function mergeWithoutGraph(saver: RejoinSaver, thread: string): Promise<Found | undefined> {
  const { reader } = saver.writer;
  const triggers: string[] = [];
  for (const end of await saver.ends(configOf(thread, ""))) {
    const versions = (await reader.find(...placeOf(end)))?.record.checkpoint.channel_versions;
    triggers.push(...Object.keys(versions ?? {}).filter(isTrigger));
  }
  const graph: Graph = {
    isStandIn: true,
    checkpointer: saver,
    channels: {},
    nodes: { all: { triggers } },
    streamChannelsList: [],
    async getState(config: RunnableConfig) {
      const found = await reader.find(...placeOf(config));
      const values = found ? (await reader.tupleOf(thread, found, found.known)).checkpoint.channel_values : {};
      const names = Object.entries(values).flatMap(([channel, value]) => nodesOf(channel, value));
      return { tasks: names.map((name) => ({ name })) } as StateSnapshot;
    },
    async *getSubgraphsAsync() {},
  };
  const merger = new Merger(graph, thread);
  logMerge(thread, await merger.run());
  return merger.newest;
}

/** The nodes that a stored value schedules. */
function nodesOf(channel: string, value: unknown): string[] {
  const [kind, sources = "", target = ""] = channel.split(":");
  if (channel === START) return [START];
  if (channel === TASKS) return (value as { node: string }[]).flat().map((send) => send.node);
  if (kind === "join") return sources.split("+").every((name) => [value].flat(2).includes(name)) ? [target] : [];
  return kind === "branch" && sources === "to" ? [target] : [];
}
