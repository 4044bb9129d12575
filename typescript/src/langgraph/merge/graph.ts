// The parts of a compiled graph that a merge uses.
import type { RunnableConfig } from "@langchain/core/runnables";
import type { BaseChannel, StateSnapshot } from "@langchain/langgraph";
import { invalid } from "../../errors.js";
import { RejoinSaver } from "../saver.js";

export type Channel = BaseChannel;

export interface Graph {
  /** Set if the saver has inferred the graph from a thread. It has no state channel and no subgraph. */
  readonly isStandIn?: true;
  readonly name?: string | undefined;
  readonly interruptBefore?: "*" | readonly PropertyKey[] | undefined;
  readonly interruptAfter?: "*" | readonly PropertyKey[] | undefined;
  readonly checkpointer?: unknown;
  readonly config?: RunnableConfig;
  readonly channels: object;
  readonly nodes: object;
  readonly streamChannelsList: PropertyKey[];
  getState(config: RunnableConfig): Promise<StateSnapshot>;
  getSubgraphsAsync(namespace?: string, recurse?: boolean): AsyncGenerator<[string, unknown]>;
}

/** A compiled graph, or the result of LangChain's `createAgent`. */
export type GraphOrAgent = Graph | { readonly graph: Graph };

export function graphOf(given: GraphOrAgent): Graph {
  return given && "graph" in given ? given.graph : given;
}

export function saverOf(graph: Graph): RejoinSaver {
  if (graph?.checkpointer instanceof RejoinSaver) return graph.checkpointer;
  throw invalid("expected a graph compiled with a RejoinSaver: builder.compile({ checkpointer: saver })");
}

export function channelsOf(graph: Graph | undefined): [string, Channel][] {
  return Object.entries((graph?.channels ?? {}) as Record<string, Channel>).filter(([, each]) => each.lg_is_channel);
}

export function triggersOf(graph: Graph): Set<string> {
  return new Set(Object.values(graph.nodes as Record<string, { triggers: string[] }>).flatMap((node) => node.triggers));
}

export function isKind(channel: Channel | undefined, ...kinds: string[]): boolean {
  return kinds.includes(channel?.lc_graph_name ?? "");
}

/** Excludes the channels that only schedule nodes, and those that are not stored. */
export function stateChannels(graph: Graph): string[] {
  const triggers = triggersOf(graph);
  return channelsOf(graph)
    .filter(([, channel]) => !isKind(channel, "EphemeralValue", "UntrackedValue"))
    .filter(([, channel]) => !isKind(channel, "Topic") || (channel as { accumulate?: boolean }).accumulate)
    .map(([name]) => name)
    .filter((name) => !triggers.has(name) || graph.streamChannelsList.includes(name));
}

export function valueOf(channel: Channel): unknown {
  return channel.isAvailable() ? channel.get() : undefined;
}
