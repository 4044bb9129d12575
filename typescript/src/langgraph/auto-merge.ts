import type { RunnableConfig } from "@langchain/core/runnables";
import type { StateSnapshot } from "@langchain/langgraph";
import { checkedMs, invalid } from "../errors.js";
import { type Graph, graphOf, type GraphOrAgent, saverOf } from "./merge/graph.js";
import type { Merged } from "./merge/report.js";
import { detached } from "./runs/detached.js";
import type { Settings } from "./runs/head.js";
import { wrapped } from "./runs/nodes.js";
import { type CallConfig, Run } from "./runs/run.js";
import { runKey } from "./threads/run-state.js";

const leaseMsMax = 86_400_000;

export interface AutoMergeOptions {
  /** Receives each non-empty report. Without it, the `unjoined` entries are logged. */
  onMerge?: (merged: Merged) => unknown;
  /** Resume an interrupt at most once in the whole cluster, even during a partition. The default is true. */
  resumeOnce?: boolean;
  /** How long an answer waits for its interrupt and for the right to resume it. The default is 5 s. */
  resumeTimeoutMs?: number;
  /** The names of the tools and graph nodes that may run again when their step has stalled. */
  idempotent?: readonly string[];
  /** A step is stalled if its run has not renewed its lease for this long. The default is 15 s. */
  leaseMs?: number;
}

/** All ways to run or update a graph, such as `invoke`, `streamEvents` and `updateState`, call these methods. */
interface Runnable extends Graph {
  _streamIterator(input: unknown, config?: RunnableConfig): AsyncGenerator<unknown>;
  bulkUpdateState(config: RunnableConfig, supersteps: unknown): Promise<RunnableConfig>;
  getState(config: RunnableConfig, options?: unknown): Promise<StateSnapshot>;
}

type GraphClass = new (...parameters: never[]) => Runnable;

const classes = new WeakMap<object, { Original: GraphClass; settings: Settings }>();

/** Makes the graph call `merge` before each run and each state update, and returns the graph. */
export function autoMerge<G extends GraphOrAgent>(graph: G, options: AutoMergeOptions = {}): G {
  const target = graphOf(graph);
  saverOf(target);
  const settings = checked(options);
  const Original = classes.get(target.constructor)?.Original ?? (target.constructor as GraphClass);

  /** Returns `undefined` if the graph runs as a subgraph, because the root graph has merged. */
  function newRun(self: Graph, given: CallConfig | undefined): Run | undefined {
    const configurable = { ...self.config?.configurable, ...given?.configurable };
    if ("__pregel_task_id" in configurable) return undefined;
    const metadata = { ...self.config?.metadata, ...given?.metadata };
    return new Run(self, settings, { ...given, configurable, metadata });
  }

  function within(run: Run, config: RunnableConfig | undefined): RunnableConfig {
    return { ...config, configurable: { ...config?.configurable, [runKey]: run.state } };
  }

  // The options belong to a class, because `withConfig` keeps only the class and the constructor's arguments.
  class AutoMerging extends Original {
    override async *_streamIterator(input: unknown, config?: RunnableConfig): AsyncGenerator<unknown> {
      const run = newRun(this, config);
      if (!run) return void (yield* super._streamIterator(input, config));
      yield* detached(async (emit) => {
        try {
          await run.invoke(input, async () => {
            // An approved run finishes although its caller has left. LangChain gives the caller its abort error.
            const signal = run.lease.isApproved ? new AbortController().signal : config?.signal;
            const view = wrapped(this, run.wrappers);
            for await (const chunk of super._streamIterator.call(view, run.input, { ...within(run, config), signal })) {
              emit(chunk);
            }
          });
        } catch (error) {
          const isUnseen = run.lease.isApproved && config?.signal?.aborted;
          if (isUnseen) console.warn(`rejoin: an approved run failed after its caller had left: ${String(error)}`);
          throw error;
        }
      });
    }

    override async getState(config: RunnableConfig, stateOptions?: unknown): Promise<StateSnapshot> {
      // An agent with middleware reads the state and passes it on as input, which would overwrite a later merge.
      if (target !== graph) await newRun(this, config)?.merge();
      return super.getState(config, stateOptions);
    }

    override async bulkUpdateState(config: RunnableConfig, supersteps: unknown): Promise<RunnableConfig> {
      const run = newRun(this, config);
      if (!run) return super.bulkUpdateState(config, supersteps);
      return run.update(() => super.bulkUpdateState(within(run, config), supersteps));
    }
  }

  Object.defineProperty(AutoMerging, "name", { value: Original.name });
  classes.set(AutoMerging, { Original, settings });
  Object.setPrototypeOf(target, AutoMerging.prototype);
  if (target !== graph) {
    // An agent's `withConfig` compiles a new graph.
    const agent = graph as G & { withConfig(config: unknown): G };
    const { withConfig } = Object.getPrototypeOf(agent) as { withConfig: (config: unknown) => G };
    agent.withConfig = (config) => autoMerge(withConfig.call(agent, config), options);
  }
  return graph;
}

/** Throws unless the graph's runs have leases. */
export function settingsOf(graph: GraphOrAgent): Settings {
  const settings = classes.get(graphOf(graph)?.constructor)?.settings;
  if (!settings?.resumeOnce) throw invalid("expected the result of autoMerge, with resumeOnce", "graph");
  return settings;
}

function checked(options: AutoMergeOptions): Settings {
  const { onMerge, resumeOnce = true, resumeTimeoutMs = 5000, idempotent = [], leaseMs = 15_000 } = options;
  if (onMerge && typeof onMerge !== "function") throw invalid("expected a function", "onMerge");
  if (!Array.isArray(idempotent) || idempotent.some((name) => typeof name !== "string")) {
    throw invalid("expected an array of the names of tools and nodes", "idempotent");
  }
  checkedMs(resumeTimeoutMs, "resumeTimeoutMs");
  if (checkedMs(leaseMs, "leaseMs", 1) > leaseMsMax) throw invalid("expected at most a day", "leaseMs");
  return { onMerge, resumeOnce, resumeTimeoutMs, idempotent: new Set<string>(idempotent), leaseMs };
}
