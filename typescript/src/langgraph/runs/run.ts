// The steps that `autoMerge` takes before and after one run of a root graph.
import type { RunnableConfig } from "@langchain/core/runnables";
import { isCommand, isGraphDrained, isInvalidResume } from "@langchain/langgraph";
import { Conflict, OutcomeUnknown, RejoinError } from "../../errors.js";
import type { Graph } from "../merge/graph.js";
import { supplying } from "../recovery/outcomes.js";
import { placeOf, rootCheckpoint } from "../threads/layout.js";
import type { Found } from "../threads/reader.js";
import { RunState } from "../threads/run-state.js";
import { atHolder } from "./claim.js";
import { Continuation } from "./continuation.js";
import { Head, namesBreakpoints, type Settings } from "./head.js";
import { type Held, Lease } from "./lease.js";
import type { Wrapper } from "./nodes.js";
import { ResumeRefused } from "./resume.js";
import { guardingTools } from "./tools.js";
import { closeCalls } from "./turn.js";

export type CallConfig = RunnableConfig & Pick<Graph, "interruptBefore" | "interruptAfter">;

/** Absent if the run has ended normally. */
type Failure = { error: unknown } | undefined;

/** One call of a graph, or one state update. */
export class Run {
  /** The arguments of the current attempt. */
  state!: RunState;
  input: unknown;
  wrappers: Wrapper[] = [];
  readonly lease: Lease;
  readonly #head: Head;
  #continuation: Continuation | undefined;
  #isUpdate = false;

  constructor(
    graph: Graph,
    settings: Settings,
    private readonly config: CallConfig,
  ) {
    this.#head = new Head(graph, settings, placeOf(config)[0], rootCheckpoint(config));
    this.lease = new Lease(this.#head);
  }

  /** Merges, unless the config addresses a checkpoint or a subgraph. */
  async merge(): Promise<void> {
    if (!this.#head.addressed && !placeOf(this.config)[1]) await this.#head.merge();
  }

  /** Prepares the thread for this input, and calls `work`, which runs the graph. */
  invoke(input: unknown, work: () => Promise<void>): Promise<void> {
    // Recovery would not know the breakpoints of this call, and would pass them.
    this.lease.leavesApprovals = namesBreakpoints(this.config);
    this.lease.isMoving = !this.lease.leavesApprovals;
    return this.#attempts(input, () => this.lease.during(work));
  }

  /** Prepares the thread, and calls `work`, which updates its state. */
  update<T>(work: () => Promise<T>): Promise<T> {
    [this.#isUpdate, this.lease.isMoving] = [true, false];
    return this.#attempts(null, work);
  }

  /** Begins again if the run has done nothing, because another one changed the thread. */
  async #attempts<T>(input: unknown, work: () => Promise<T>): Promise<T> {
    for (;;) {
      await this.#begin(input);
      let result: T | undefined, failure: Failure;
      try {
        result = await work();
      } catch (error) {
        failure = { error };
      }
      const refusal = await this.#end(failure);
      if (refusal instanceof Conflict) continue;
      if (refusal) throw refusal;
      if (failure) throw failure.error;
      return result!;
    }
  }

  async #begin(input: unknown): Promise<void> {
    const [head, lease] = [this.#head, this.lease];
    const { resumeOnce } = head.settings;
    this.state = new RunState(head.thread, resumeOnce ? lease : undefined);
    [this.state.needsMerge, this.input, this.wrappers] = [false, input, resumeOnce ? [guardingTools()] : []];
    if (this.#isUpdate && (!resumeOnce || placeOf(this.config)[1])) return void (await head.merge());
    if (input !== null && input !== undefined && !isCommand(input) && !this.#continuation) {
      const { newest } = await head.merge();
      if (!(await this.#isReentry(newest))) {
        if (!head.addressed) this.#pin(await closeCalls(lease, input, newest));
        return;
      }
    }
    // An update creates a checkpoint with a new right, so it has to spend the old one too.
    const continuation = (this.#continuation ??= new Continuation(lease, input, this.#isUpdate, this.config.signal));
    await continuation.prepare();
    const { pause, claim, recovery } = continuation;
    this.input = continuation.input;
    // A branch that is replicated from now on must not receive this run's answer.
    if (pause.found) this.#pin(pause.found);
    if (!claim) return;
    const asked = this.#isUpdate ? pause.interrupts : continuation.answered;
    lease.isApproved = asked.length > 0 || pause.isBreakpoint || claim.seen.isApproved;
    if (this.#isUpdate) lease.leavesApprovals = lease.isApproved;
    else lease.approvedCalls = new Set(lease.isApproved ? pause.calls : []);
    if (recovery?.outcomes) this.wrappers = supplying(recovery.outcomes, continuation.doubts);
    this.wrappers.push(claim.gate.wrapper);
    this.state.gate = claim.gate;
  }

  /** Returns the error that kept the run from spending its right. */
  async #end(failure: Failure): Promise<Error | undefined> {
    const { gate } = this.state;
    if (gate) gate.isClosed = true;
    await gate?.opening;
    const [refusal, held] = [gate?.failure, this.lease.held];
    this.lease.held = undefined;
    if (held && !(refusal instanceof Conflict || refusal instanceof ResumeRefused)) {
      await this.#release(held, refusal ? { error: refusal } : failure).catch((error: unknown) => {
        if (!(error instanceof RejoinError)) throw error; // otherwise the lease ends by itself
      });
    }
    return refusal;
  }

  /** Ends the lease, and gives the right back unless that could repeat an approved step. */
  async #release({ right, run }: Held, failure: Failure): Promise<void> {
    const { lease } = this;
    const { claim, recovery } = this.#continuation ?? {};
    const isDrained = isGraphDrained(failure?.error);
    const isClean = !failure || isDrained || this.#isVoid(failure.error);
    // Otherwise the caller has the error, or has stopped the run on purpose.
    const isStalled = !isClean && (lease.isApproved || failure.error instanceof RejoinError || !!recovery);
    let [givesBack, keepsAnswer] = [isClean, true];
    if (right === claim?.right && !claim.gate.wasEntered) {
      givesBack = claim.seen.amount > 0;
    } else if (right === claim?.right) {
      [givesBack, keepsAnswer] = [isClean || !lease.isApproved || (await this.#hasSettled()), isDrained];
    }
    if (run && givesBack) {
      const deadline = performance.now() + this.#head.settings.resumeTimeoutMs;
      try {
        return await atHolder(lease, right, true, () => right.giveBack(run, isStalled, keepsAnswer), deadline);
      } catch (error) {
        if (!(error instanceof ResumeRefused)) throw error;
      }
    }
    await right.release(run, isStalled || !!run);
  }

  /** Whether the error shows that nothing has taken effect. */
  #isVoid(error: unknown): boolean {
    if (this.#isUpdate) return !(error instanceof OutcomeUnknown); // its checkpoint may still appear
    const { claim, answered } = this.#continuation ?? {};
    if (!claim?.seen.amount || !answered?.length || claim.gate.hasCheckpoint) return false;
    // The approval middleware throws an ordinary error if it cannot use the answer.
    const isRejected = claim.gate.wasEntered && !claim.gate.mayHaveActed && !(error instanceof RejoinError);
    return isRejected || (answered.length === 1 && isInvalidResume(error));
  }

  /** Whether the answered tasks had finished or paused again before the run stopped. */
  async #hasSettled(): Promise<boolean> {
    const { claim, answered, pause } = this.#continuation!;
    if (!answered.length || claim!.gate.hasCheckpoint) return false;
    const now = await this.#head.pauseAt(await this.#head.reader.find(this.#head.thread, "", pause.id));
    return !!now.found && !now.interrupts.some((id) => answered.includes(id));
  }

  #pin(found: Found | undefined): void {
    if (!this.#head.addressed) Object.assign(this.state, { pinned: found?.record.id ?? "", found });
  }

  /** LangGraph ignores the input and resumes if the checkpoint has the run's `run_id`. */
  async #isReentry(found: Found | undefined): Promise<boolean> {
    const runId = this.config.metadata?.run_id;
    if (runId === undefined || !found) return false;
    return ((await this.#head.reader.codec.decode(found.record.metadata)) as { run_id?: unknown }).run_id === runId;
  }
}
