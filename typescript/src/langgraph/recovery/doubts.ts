// What a step whose run has stopped may have done, and whether it is safe to repeat.
import type { StateSnapshot } from "@langchain/langgraph";
import { WRITES_IDX_MAP } from "@langchain/langgraph-checkpoint";
import type { Graph } from "../merge/graph.js";
import { lastResults, openRequests, type ToolRequest } from "../merge/tool-calls.js";
import type { Head, Pause } from "../runs/head.js";
import { codeOf, hasEffects, isSubgraph, toolsOf } from "../runs/nodes.js";
import { placeOf } from "../threads/layout.js";
import type { Observed } from "../threads/rights.js";

const attemptsMax = 5; // a step may fail, or kill its worker, every time

/** The parts of a step that may have taken effect. The unsafe ones are not idempotent. */
export class Doubts {
  /** The names of the nodes, by task ID. */
  readonly nodes: Map<string, string> = new Map();
  readonly unsafeNodes: string[] = [];
  readonly calls: Map<string, ToolRequest> = new Map();
  readonly unsafeCalls: Set<string> = new Set();
  /** The tasks whose interrupts had no answer. */
  readonly waiting: Set<string> = new Set();
  readonly allNodes: Set<string> = new Set();
  /** No `ToolNode` runs one of the unsafe calls. */
  hasCustomTools = false;
  /** The step calls a subgraph, all of whose steps share the step's right. */
  hasSubgraph = false;
  /** The step is at a breakpoint, or has been tried too often. */
  needsCaller = false;

  get isRepeatable(): boolean {
    return !this.unsafeNodes.length && !this.unsafeCalls.size;
  }

  get needsDecision(): boolean {
    return this.needsCaller || !this.isRepeatable;
  }
}

/**
 * This node may lack the last checkpoints of the run, which another node has stored. So the tool calls of an approved
 * step are in doubt even if their own step has not begun here.
 */
export async function doubtsAt(head: Head, pause: Pause, seen: Observed): Promise<Doubts> {
  const { reader, settings } = head;
  const doubts = new Doubts();
  const answered = Object.keys(seen.answer ? ((await reader.codec.decode(seen.answer)) as object) : {});
  const coversAll = seen.isApproved && !answered.length && !seen.amount;
  doubts.needsCaller = seen.attempts >= attemptsMax;

  async function visit(graph: Graph, state: StateSnapshot): Promise<void> {
    const found = await reader.find(...placeOf(state.config));
    const writes = (found && (await reader.tupleOf(head.thread, found, found.known)).pendingWrites) ?? [];
    const finished = new Set(writes.filter(([, channel]) => !(channel in WRITES_IDX_MAP)).map(([task]) => task));
    const toolNodes = Object.keys(graph.nodes).filter((name) => toolsOf(codeOf(graph, name)));
    let [runsTools, isWaiting] = [false, false];
    for (const name of Object.keys(graph.nodes)) doubts.allNodes.add(name);
    for (const task of state.tasks.filter(({ id }) => !finished.has(id))) {
      const code = codeOf(graph, task.name);
      const inner = isSubgraph(code) && code.checkpointer !== false && (await head.stateWithin(state, task));
      doubts.hasSubgraph ||= isSubgraph(code);
      if (inner) {
        await visit(code, inner);
      } else if (task.interrupts.length && !coversAll && !task.interrupts.some(({ id }) => answered.includes(id!))) {
        doubts.waiting.add(task.id);
        isWaiting = true;
      } else {
        doubts.nodes.set(task.id, task.name);
        if (toolNodes.includes(task.name)) runsTools = true;
        else if (!isIdempotent(graph, task.name, settings.idempotent)) doubts.unsafeNodes.push(task.name);
      }
    }
    if (!runsTools && (!seen.isApproved || isWaiting)) return;
    const results = new Set(writes.flatMap(([, , value]) => lastResults(value)));
    for (const call of openRequests(state.values).filter(({ id }) => !results.has(id))) {
      const name = call.name ?? call.function?.name ?? "";
      const owners = toolNodes.filter((node) => toolsOf(codeOf(graph, node))!.includes(name));
      doubts.calls.set(call.id, call);
      if ([name, ...owners].some((each) => settings.idempotent.has(each))) continue;
      doubts.unsafeCalls.add(call.id);
      doubts.hasCustomTools ||= !toolNodes.length;
    }
  }

  if (seen.amount && answered.length) return doubts; // the answer is recorded, and nothing has started
  doubts.needsCaller ||= pause.isBreakpoint && !seen.attempts;
  await visit(head.graph, await head.stateAt(pause.id));
  doubts.needsCaller ||= pause.isBreakpoint && doubts.hasSubgraph; // an attempt may have reached another breakpoint
  return doubts;
}

function isIdempotent(graph: Graph, node: string, idempotent: ReadonlySet<string>): boolean {
  const isModel = node === "model_request" && graph.config?.metadata?.ls_integration === "langchain_create_agent";
  return isModel || !hasEffects(node) || idempotent.has(node);
}
