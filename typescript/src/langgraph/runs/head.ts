// Merges a thread, and inspects the root checkpoint from which it would continue.
import type { StateSnapshot } from "@langchain/langgraph";
import { type CheckpointPendingWrite, INTERRUPT, RESUME } from "@langchain/langgraph-checkpoint";
import { type Graph, saverOf } from "../merge/graph.js";
import { Merger } from "../merge/merger.js";
import { mayHaveTasks, openInterrupts } from "../merge/pending.js";
import { logMerge, type Merged } from "../merge/report.js";
import { openRequests } from "../merge/tool-calls.js";
import { commandTask, configOf, configurableOf, pendingWrites } from "../threads/layout.js";
import type { Found, Reader } from "../threads/reader.js";
import { Right } from "../threads/rights.js";
import { codeOf, isSubgraph } from "./nodes.js";

export interface Settings {
  onMerge: ((merged: Merged) => unknown) | undefined;
  resumeOnce: boolean;
  resumeTimeoutMs: number;
  idempotent: ReadonlySet<string>;
  leaseMs: number;
}

/** A root checkpoint, as the run that is about to continue it finds it. */
export interface Pause {
  found: Found | undefined;
  /** Empty if the thread has no checkpoint. */
  id: string;
  hasTasks: boolean;
  interrupts: string[];
  /** Also by an interrupt that has been answered. */
  wasInterrupted: boolean;
  isBreakpoint: boolean;
  /** The IDs of the tool calls that have no result in the state. */
  calls: string[];
  /** Whether a `Command` has stored its update or its `goto`. */
  hasUpdate: boolean;
  /** The interrupts of the other merged branches. */
  elsewhere: string[];
}

/** Time travel, to the `addressed` checkpoint, neither needs nor causes a merge. */
export class Head {
  readonly reader: Reader;

  constructor(
    readonly graph: Graph,
    readonly settings: Settings,
    readonly thread: string,
    readonly addressed?: string | undefined,
  ) {
    this.reader = saverOf(graph).writer.reader;
  }

  /** Prefers a branch that waits at one of the interrupts. */
  async merge(interrupts: string[] = []): Promise<Pick<Merger, "newest" | "waiting">> {
    if (this.addressed) return { newest: await this.reader.find(this.thread, "", this.addressed), waiting: [] };
    const merger = new Merger(this.graph, this.thread, interrupts);
    const merged = await merger.run();
    if (!this.settings.onMerge) logMerge(this.thread, merged);
    else if (merged.ends.length || merged.unjoined.length || merged.repeated.length)
      await this.settings.onMerge(merged);
    return merger;
  }

  async look(interrupts: string[] = []): Promise<Pause> {
    const { newest, waiting } = await this.merge(interrupts);
    return { ...(await this.pauseAt(newest)), elsewhere: waiting.flatMap((end) => end.interrupts) };
  }

  async pauseAt(found: Found | undefined): Promise<Pause> {
    const writes = await Promise.all(
      pendingWrites(found?.entries ?? []).map(async ({ task, channel, value }): Promise<CheckpointPendingWrite> => {
        return [task, channel, channel === INTERRUPT && (await this.reader.codec.join(value, found!.known.cells))];
      }),
    );
    const [id, interrupts] = [found?.record.id ?? "", openInterrupts(writes)];
    const state = found && mayHaveTasks(this.graph, found.record) ? await this.stateAt(id) : undefined;
    return {
      found,
      id,
      hasTasks: interrupts.length > 0 || !!state?.tasks.length,
      interrupts,
      wasInterrupted: writes.some(([, channel]) => channel === INTERRUPT),
      isBreakpoint: !!state && (await this.isAtBreakpoint(this.graph, state)),
      calls: openRequests(state?.values).map((call) => call.id),
      hasUpdate: writes.some(([task, channel]) => task === commandTask && channel !== RESUME),
      elsewhere: [],
    };
  }

  right(id: string): Right {
    return new Right(this.reader.space, this.thread, id);
  }

  stateAt(id: string): Promise<StateSnapshot> {
    return this.graph.getState(configOf(this.thread, "", id || undefined));
  }

  /** The state of the subgraph that a task calls, if it has stored one. LangGraph omits it from a failed task. */
  async stateWithin(caller: StateSnapshot, task: { id: string; name: string }): Promise<StateSnapshot | undefined> {
    const namespace = [configurableOf(caller.config).checkpoint_ns, `${task.name}:${task.id}`].filter(Boolean);
    const state = await this.graph.getState(configOf(this.thread, namespace.join("|")));
    return state.metadata && state;
  }

  /** LangGraph stores nothing at a breakpoint, so this follows from the definitions of the graph and its subgraphs. */
  async isAtBreakpoint(graph: Graph, state: StateSnapshot): Promise<boolean> {
    const stopsAt = (nodes: Graph["interruptBefore"], { tasks }: StateSnapshot): boolean =>
      tasks.some((task) => nodes === "*" || nodes?.includes(task.name));
    const [after, parent] = [graph.interruptAfter, state.parentConfig];
    if (stopsAt(graph.interruptBefore, state)) return true;
    if (after?.length && parent && stopsAt(after, await this.graph.getState(parent))) return true;
    for (const task of state.tasks) {
      const code = codeOf(graph, task.name);
      const inner = hasBreakpoints(code) && (await this.stateWithin(state, task));
      if (inner && (await this.isAtBreakpoint(code, inner))) return true;
    }
    return false;
  }
}

function hasBreakpoints(code: object): code is Graph {
  if (!isSubgraph(code) || code.checkpointer === false) return false;
  return namesBreakpoints(code) || Object.keys(code.nodes).some((name) => hasBreakpoints(codeOf(code, name)));
}

/** Whether a graph, or the config of a call, has breakpoints of its own. */
export function namesBreakpoints(given: Pick<Graph, "interruptBefore" | "interruptAfter">): boolean {
  return !!(given.interruptBefore?.length || given.interruptAfter?.length);
}
