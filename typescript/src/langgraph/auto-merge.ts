import type { RunnableConfig } from "@langchain/core/runnables";
import type { StateSnapshot } from "@langchain/langgraph";
import { checkedMs, invalid } from "../errors.js";
import type { Ending } from "./continuation.js";
import { type Gate, gated } from "./gate.js";
import { type Graph, graphOf, type GraphOrAgent, saverOf } from "./merge/graph.js";
import { type AutoMergeOptions, Run } from "./run.js";
import { runKey } from "./threads/run-state.js";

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
    const metadata = { ...self.config?.metadata, ...given?.metadata };
    return new Run(self, options, { configurable, metadata, signal: given?.signal });
  }

  function within(run: Run, config: RunnableConfig | undefined): RunnableConfig {
    return { ...config, configurable: { ...config?.configurable, [runKey]: run.state } };
  }

  // The options belong to a class, because `withConfig` keeps only the class and the constructor's arguments.
  class AutoMerging extends Original {
    override async *_streamIterator(input: unknown, config?: RunnableConfig): AsyncGenerator<unknown> {
      const run = newRun(this, config);
      if (!run) return void (yield* super._streamIterator(input, config));
      for (let isStale = true; isStale;) {
        await run.begin(input);
        const { gate } = run.state;
        const chunks = super._streamIterator.call(gate ? gated(this, gate) : this, run.input, within(run, config));
        if (!gate) return void (yield* chunks);
        isStale = yield* guarded(run, gate, chunks, config?.signal);
      }
    }

    override async getState(config: RunnableConfig, stateOptions?: unknown): Promise<StateSnapshot> {
      // An agent with middleware reads the state and passes it on as input, which would overwrite a later merge.
      if (target !== graph) await newRun(this, config)?.merge();
      return super.getState(config, stateOptions);
    }

    override async bulkUpdateState(config: RunnableConfig, supersteps: unknown): Promise<RunnableConfig> {
      const run = newRun(this, config);
      if (!run) return super.bulkUpdateState(config, supersteps);
      for (;;) {
        await run.beginUpdate();
        let updated: RunnableConfig;
        try {
          updated = await super.bulkUpdateState(within(run, config), supersteps);
        } catch (error) {
          if (await run.end({ error })) continue;
          throw error;
        }
        await run.end("done");
        return updated;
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

/** Ends the run however its stream ends, and returns the result of `end`. */
async function* guarded(
  run: Run,
  gate: Gate,
  chunks: AsyncGenerator<unknown>,
  signal: AbortSignal | undefined,
): AsyncGenerator<unknown, boolean> {
  signal?.throwIfAborted();
  let ended: Promise<boolean> | undefined;
  const end = (ending: Ending): Promise<boolean> => (ended ??= run.end(signal?.aborted ? "abandoned" : ending));
  // After an abort, LangChain may never resume this generator. The caller has its error already.
  const abandon = (): void => {
    gate.isClosed = true;
    const finish = () => end("abandoned");
    chunks.return(undefined).then(finish, finish).catch(warnOfLock);
  };
  signal?.addEventListener("abort", abandon);
  try {
    yield* chunks;
    return await end("done");
  } catch (error) {
    if (await end({ error })) return true;
    throw error;
  } finally {
    signal?.removeEventListener("abort", abandon);
    await end("abandoned");
  }
}

function warnOfLock(error: unknown): void {
  console.warn(`rejoin: an aborted run could not give back its right to resume: ${String(error)}`);
}
