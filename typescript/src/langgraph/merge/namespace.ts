// Merges the branches of one namespace of a thread: the root graph or a subgraph.
import type { RunnableConfig } from "@langchain/core/runnables";
import { same } from "../../equality.js";
import { unknownText } from "../../placeholders.js";
import { configOf, originOf } from "../threads/layout.js";
import type { Ancestry } from "./ancestry.js";
import { type State, writeState } from "./checkpoints.js";
import { Edits } from "./edits.js";
import { noReducer } from "./foreign.js";
import { type Graph, saverOf, valueOf } from "./graph.js";
import { byId, hasUniqueIds, rebased } from "./messages.js";
import { openInterrupts, type Pending, pendingAt } from "./pending.js";
import { type Merged, unmerged } from "./report.js";
import { stateAt, States } from "./states.js";
import { answeredBy, isConversation, Results, textField } from "./tool-calls.js";

/** Adds its findings to `report`. `graph` is undefined if LangGraph cannot discover the subgraph. */
export class Namespace {
  /** After `join`: the branches that can be resumed. The thread continues with the first. */
  waiting: Pending[] = [];
  readonly #keptResults: unknown[] = [];

  constructor(
    private readonly root: Graph,
    readonly graph: Graph | undefined,
    readonly ancestry: Ancestry,
    private readonly report: Merged,
  ) {}

  /** Merges the checkpoints, which are given newest first, and returns the new ID. */
  async join(
    ids: string[],
    isPreferred: (end: Pending) => boolean,
    mayWait: (end: Pending) => boolean,
  ): Promise<string> {
    const { ancestry } = this;
    const results = this.resultsOfBranches(ids);
    const continued = ancestry.continued(ancestry.upTo(ids));
    const ends = await Promise.all(ids.map((at) => pendingAt(this.root, ancestry, at)));
    const origins = ids.map(originOf);
    const states = new States(this.graph, ancestry, ids, this.lose.bind(this));
    const current = ends
      .filter(({ id }, at) => !continued.has(originOf(id)) && origins.indexOf(originOf(id)) === at)
      .filter(({ id }) => !states.replaced.ids.has(id));
    // A branch cannot continue if another branch has answered one of its calls.
    const canContinue = ({ nodes, calls }: Pending): boolean =>
      nodes.length + calls.length > 0 && !calls.some((call) => results.of(call).length);
    const priority = (end: Pending): number =>
      4 * +isPreferred(end) + 2 * +!!end.interrupts.length + +!!end.nodes.length;
    this.waiting = current.filter((end) => canContinue(end) && mayWait(end)).sort((a, b) => priority(b) - priority(a));
    const head = this.waiting[0] ?? current[0] ?? ends[0]!;
    const state = states.joined([head.id, ...ids.filter((at) => at !== head.id)], this.waiting.length > 0);
    if (this.root.isStandIn) this.#checkWithoutGraph();
    this.#pair(state, results, this.waiting.length ? ancestry.values(head.id) : {});
    const keepsTasks = this.waiting.length > 0 && head.nodes.length > 0;
    const merged = await writeState(saverOf(this.root), ancestry, { parents: ids, state, head, keepsTasks });
    this.report.ends.push(...ids.map((at) => this.config(at)));
    for (const end of this.waiting.filter(({ nodes }) => nodes.length && !ancestry.namespace)) {
      const reason = `the branch had not finished; the thread continues with ${end === head ? "it" : "another"}`;
      this.lose(undefined, end.nodes, reason, end === head ? merged : end.id);
    }
    this.reportRepeats(results);
    return merged;
  }

  /** Gives each open tool call of a paused checkpoint a result, unless one of them is `answered`. */
  async closeCalls(at: string, answered: Set<unknown>, text: () => Promise<string>): Promise<void> {
    const head = await pendingAt(this.root, this.ancestry, at);
    if (!head.nodes.length || head.calls.some((call) => answered.has(call.id))) return;
    const state = stateAt(this.graph, this.ancestry, at);
    const results = new Results(this.ancestry, [at], []);
    if (!this.#pair(state, results, {}, head.calls.length ? await text() : unknownText)) return;
    await writeState(saverOf(this.root), this.ancestry, { parents: [at], state, head, keepsTasks: false });
  }

  /**
   * Updates a paused subgraph's copy of the messages that `caller` has merged into `callerHead`. The subgraph returns
   * that copy when it finishes, which would restore removed messages.
   */
  async follow(at: string, caller: Ancestry, callerHead: string): Promise<void> {
    const family = [...caller.records.keys()].filter(
      (id) => originOf(id) === originOf(callerHead) && id !== callerHead,
    );
    const state = stateAt(this.graph, this.ancestry, at);
    let hasChanged = false;
    for (const [name, channel] of state) {
      const value = valueOf(channel);
      const inherited = new Set(family.flatMap((id) => [...byId(caller.values(id)[name]).keys()]));
      if (!hasUniqueIds(value) || !value.some((message) => inherited.has(message.id!))) continue;
      const own = rebased(byId(value), inherited, byId(caller.values(callerHead)[name]));
      const [messages] = new Results(caller, [callerHead], []).paired(name, own, value);
      if (same(messages, value)) continue;
      state.set(name, channel.fromCheckpoint(messages));
      hasChanged = true;
    }
    if (!hasChanged) return;
    // With two parents it is a merge, which does not supersede the checkpoint.
    const head = await pendingAt(this.root, this.ancestry, at);
    await writeState(saverOf(this.root), this.ancestry, { parents: [at, at], state, head, keepsTasks: true });
  }

  /** Finds a merged branch that still waits at one of the interrupts. */
  displaced(ends: string[], interrupts: string[]): string | undefined {
    const { ancestry } = this;
    const history = ancestry.upTo(ends);
    const continued = ancestry.continued(history);
    const replaced = new Edits(this.graph, ancestry).replaced(ends).ids;
    return [...history]
      .reverse()
      .map((at) => ancestry.records.get(at)?.parents ?? [])
      .flatMap((parents) => (parents.length > 1 ? parents : []))
      .filter((at) => ancestry.records.has(at) && !continued.has(originOf(at)) && !replaced.has(at))
      .find((at) => openInterrupts(ancestry.pendingWrites(at)).some((id) => interrupts.includes(id)));
  }

  resultsOfBranches(ids: string[]): Results {
    const { ancestry } = this;
    const histories = ids.map((at) => ancestry.upTo([at]));
    const isShared = (at: string): boolean => histories.every((history) => history.has(at));
    const all = [...ancestry.upTo(ids)].filter((at) => ancestry.records.has(at));
    const own = all.filter((at) => !isShared(at));
    return new Results(ancestry, own, ancestry.tips(all.filter(isShared)));
  }

  /** The results of the tasks at a checkpoint and at its aliases. */
  resultsOfAttempts(id: string): Results {
    const all = [...this.ancestry.records.keys()];
    const children = all.filter((at) => this.ancestry.continued([at]).has(originOf(id)));
    const aliases = all.filter((at) => originOf(at) === originOf(id));
    return new Results(this.ancestry, children, aliases);
  }

  reportRepeats(results: Results): void {
    for (const call of results.repeated()) {
      const found = results.of(call);
      const messages = found.map((result) => result.message);
      const reported = this.report.repeated.filter((each) => each.toolCallId === call.id);
      if (reported.some((each) => each.results.some((result) => same(result, messages[0])))) continue;
      this.report.repeated.push({ toolCallId: call.id, name: textField(messages[0], "name"), results: messages });
      const kept = found.findIndex((result) => this.#keptResults.some((each) => same(each, result.message)));
      const reason = `tool call ${call.id} was answered ${found.length} times; one result is kept`;
      for (const { message, at } of found.toSpliced(Math.max(kept, 0), 1)) this.lose(call.channel, message, reason, at);
    }
  }

  lose(channel: string | undefined, value: unknown, reason: string, at: string): void {
    this.report.unjoined.push({ channel, value, reason, config: this.config(at) });
  }

  config(at: string): RunnableConfig {
    return configOf(this.ancestry.thread, this.ancestry.namespace, at);
  }

  /** Throws `UnmergedBranches` if the real graph might merge differently. */
  #checkWithoutGraph(): void {
    const { channel } = this.report.unjoined.find(({ reason }) => reason === noReducer) ?? {};
    if (channel) throw unmerged(this.ancestry.thread, `merging ${JSON.stringify(channel)} needs its reducer`);
    if (this.waiting.length > 1) throw unmerged(this.ancestry.thread, "several of them are unfinished");
  }

  /** Repairs the conversations in `state`, and returns whether any has changed. */
  #pair(state: State, results: Results, paused: Record<string, unknown>, text?: string): boolean {
    let hasChanged = false;
    for (const [name, channel] of state) {
      const messages = valueOf(channel);
      if (!isConversation(name, messages)) continue;
      const [paired, orphans] = results.paired(name, messages, paused[name] as unknown[] | undefined, text);
      this.#keptResults.push(...paired.filter(answeredBy));
      for (const { message, at } of orphans)
        this.lose(name, message, "another branch removed the call of this result", at);
      if (same(paired, messages)) continue;
      state.set(name, channel.fromCheckpoint(paired));
      hasChanged = true;
    }
    return hasChanged;
  }
}
