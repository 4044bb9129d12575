import type { RunnableConfig } from "@langchain/core/runnables";
import type { StateSnapshot } from "@langchain/langgraph";
import { checkedMs, invalid } from "../errors.js";
import { type Graph, graphOf, type GraphOrAgent, saverOf } from "./merge/graph.js";
import { type AutoMergeOptions, type Ending, Run } from "./run.js";
import { runKey } from "./saver.js";

/** All ways to run or update a graph, such as `invoke`, `streamEvents` and `updateState`, call these methods. */
interface Runnable extends Graph {
  _streamIterator(input: unknown, config?: RunnableConfig): AsyncGenerator<unknown>;
  bulkUpdateState(config: RunnableConfig, supersteps: unknown): Promise<RunnableConfig>;
  getState(config: RunnableConfig, options?: unknown): Promise<StateSnapshot>;
}

type GraphClass = new (...parameters: never[]) => Runnable;

const originals = new WeakMap<object, GraphClass>();

/** Makes the graph call `merge` before each run and each state update, and returns the graph. */
export function autoMerge<G extends GraphOrAgent>(graph: G, options: AutoMergeOptions = {}): G {
  const target = graphOf(graph);
  saverOf(target);
  checkedMs(options.resumeTimeoutMs ?? 0, "resumeTimeoutMs");
  if (options.onMerge && typeof options.onMerge !== "function") throw invalid("expected a function", "onMerge");
  const Original = originals.get(target.constructor) ?? (target.constructor as GraphClass);

  /** Returns `undefined` if the graph runs as a subgraph, because the root graph has merged. */
  function newRun(self: Graph, given: RunnableConfig | undefined): Run | undefined {
    const configurable = { ...self.config?.configurable, ...given?.configurable };
    if ("__pregel_task_id" in configurable) return undefined;
    return new Run(self, options, { configurable, metadata: { ...self.config?.metadata, ...given?.metadata } });
  }

  function within(run: Run, config: RunnableConfig | undefined): RunnableConfig {
    return { ...config, configurable: { ...config?.configurable, [runKey]: run.state } };
  }

  // The options belong to a class, because `withConfig` keeps only the class and the constructor's arguments.
  class AutoMerging extends Original {
    override async *_streamIterator(input: unknown, config?: RunnableConfig): AsyncGenerator<unknown> {
      const run = newRun(this, config);
      await run?.begin(input);
      let ending: Ending = "abandoned";
      try {
        yield* super._streamIterator(input, run ? within(run, config) : config);
        ending = "done";
      } catch (error) {
        ending = { error };
        throw error;
      } finally {
        await run?.end(ending);
      }
    }

    override async getState(config: RunnableConfig, stateOptions?: unknown): Promise<StateSnapshot> {
      // An agent with middleware reads the state and passes it on as input, which would overwrite a later merge.
      if (target !== graph) await newRun(this, config)?.merge();
      return super.getState(config, stateOptions);
    }

    override async bulkUpdateState(config: RunnableConfig, supersteps: unknown): Promise<RunnableConfig> {
      const run = newRun(this, config);
      await run?.beginUpdate();
      try {
        return await super.bulkUpdateState(run ? within(run, config) : config, supersteps);
      } finally {
        await run?.end("done");
      }
    }
  }

  Object.defineProperty(AutoMerging, "name", { value: Original.name });
  originals.set(AutoMerging, Original);
  Object.setPrototypeOf(target, AutoMerging.prototype);
  if (target !== graph) {
    // An agent's `withConfig` compiles a new graph.
    const agent = graph as G & { withConfig(config: unknown): G };
    const { withConfig } = Object.getPrototypeOf(agent) as { withConfig: (config: unknown) => G };
    agent.withConfig = (config) => autoMerge(withConfig.call(agent, config), options);
  }
  return graph;
}
