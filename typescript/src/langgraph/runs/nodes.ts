// Views of a compiled graph in which the code of some nodes is wrapped or replaced.
import type { RunnableConfig } from "@langchain/core/runnables";
import { START } from "@langchain/langgraph";
import type { Graph } from "../merge/graph.js";

export type Invoke = (input: unknown, config: RunnableConfig) => Promise<unknown>;

/** Returns `invoke`, or a function to call in its place. `code` is the node's runnable. */
export type Wrapper = (invoke: Invoke, code: object, name: string) => Invoke;

/** Applies the wrappers, innermost first, to the nodes of the graph and of its subgraphs. */
export function wrapped<G extends Graph>(graph: G, wrappers: Wrapper[]): G {
  const nodes = Object.entries(graph.nodes as Record<string, { bound: { invoke: Invoke } }>).map(([name, node]) => {
    const code = isSubgraph(node.bound) ? wrapped(node.bound, wrappers) : node.bound;
    const own: Invoke = (input, config) => code.invoke(input, config);
    const invoke = wrappers.reduce((inner, wrap) => wrap(inner, code, name), own);
    const bound = invoke === own ? code : overlay(code, { invoke });
    return [name, bound === node.bound ? node : overlay(node, { bound })] as const;
  });
  return overlay(graph, { nodes: Object.fromEntries(nodes) });
}

export function codeOf(graph: Graph, node: string): object {
  return (graph.nodes as Record<string, { bound: object } | undefined>)[node]?.bound ?? {};
}

export function isSubgraph(code: object): code is Graph {
  return "lg_is_pregel" in code && "nodes" in code;
}

/** The names of the tools, if the code is a `ToolNode`. LangGraph and LangChain each have such a class. */
export function toolsOf(code: object): string[] | undefined {
  if (!("runTool" in code && "tools" in code && Array.isArray(code.tools))) return undefined;
  return code.tools.map((tool: { name: string }) => tool.name);
}

export function hasEffects(node: string): boolean {
  return node !== START && node !== "HumanInTheLoopMiddleware.after_model";
}

function overlay<T extends object>(original: T, properties: object): T {
  return Object.assign(Object.create(original) as T, properties);
}
