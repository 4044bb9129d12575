// The steps that `autoMerge` takes before and after one run of a root graph.
import type { RunnableConfig } from "@langchain/core/runnables";
import { isCommand } from "@langchain/langgraph";
import { ERROR, INTERRUPT } from "@langchain/langgraph-checkpoint";
import { Conflict, OutcomeUnknown } from "../errors.js";
import { isPlainObject } from "../json.js";
import { Continuation, type Ending, type Pause } from "./continuation.js";
import { type Graph, saverOf } from "./merge/graph.js";
import { Merger } from "./merge/merger.js";
import { mayHaveTasks, openInterrupts } from "./merge/pending.js";
import type { Merged } from "./merge/report.js";
import { answeredBy } from "./merge/tool-calls.js";
import { listed } from "./merge/updates.js";
import { ResumeRefused } from "./resume.js";
import { configOf, pendingWrites, placeOf, rootCheckpoint } from "./threads/layout.js";
import type { Found, Reader } from "./threads/reader.js";
import { RunState } from "./threads/run-state.js";

export interface AutoMergeOptions {
  /** Receives each non-empty report. Without it, the `unjoined` entries are logged. */
  onMerge?: (merged: Merged) => unknown;
  /** Resume an interrupt at most once in the whole cluster, even during a partition. */
  resumeOnce?: boolean;
  /** How long an answer waits for its interrupt and for the right to resume it. The default is 5 s. */
  resumeTimeoutMs?: number;
}

/** After `begin`, the caller runs the graph with `input` and `state`, and then calls `end`. */
export class Run {
  state!: RunState;
  input: unknown;
  readonly #reader: Reader;
  readonly #thread: string;
  /** Time travel neither needs nor causes a merge. */
  readonly #addressed: string | undefined;
  #continuation: Continuation | undefined;
  #isUpdate = false;

  constructor(
    private readonly graph: Graph,
    private readonly options: AutoMergeOptions,
    private readonly config: RunnableConfig,
  ) {
    this.#reader = saverOf(graph).writer.reader;
    [this.#thread] = placeOf(config);
    this.#addressed = rootCheckpoint(config);
  }

  /** Merges, unless the config addresses a checkpoint or a subgraph. */
  async merge(): Promise<void> {
    if (!this.#addressed && !placeOf(this.config)[1]) await this.#merge([]);
  }

  /** Prepares the thread for this input. */
  async begin(input: unknown): Promise<void> {
    this.state = new RunState(this.#thread, !!this.options.resumeOnce);
    this.input = input;
    const isEmpty = input === null || input === undefined;
    if (!isEmpty && !isCommand(input) && !this.#continuation) {
      const { newest } = await this.#merge([]);
      if (!(await this.#isReentry(newest))) {
        if (!this.#addressed) this.#pin(await this.#closeCalls(input, newest));
        return;
      }
    }
    const continuation = (this.#continuation ??= new Continuation(this.#reader, input, {
      thread: this.#thread,
      timeoutMs: this.options.resumeTimeoutMs ?? 5000,
      signal: this.config.signal,
      once: !!this.options.resumeOnce,
      usesRecorded: isEmpty && !this.#isUpdate && !this.#addressed,
      look: (interrupts) => this.#look(interrupts),
    }));
    await continuation.prepare();
    [this.input, this.state.gate] = [continuation.input, continuation.claim?.gate];
    // A branch that is replicated from now on must not receive this run's answer.
    if (continuation.pause.found) this.#pin(continuation.pause.found);
  }

  /** An update creates a checkpoint with a new right, so it has to spend the old one too. */
  async beginUpdate(): Promise<void> {
    this.#isUpdate = true;
    if (this.options.resumeOnce && !placeOf(this.config)[1]) return this.begin(null);
    this.state = new RunState(this.#thread, !!this.options.resumeOnce);
    await this.#merge([]);
  }

  /** Returns true if the run has done nothing because another one changed the thread, and is to begin again. */
  async end(ending: Ending): Promise<boolean> {
    const { gate } = this.state;
    if (!gate) return false;
    gate.isClosed = true;
    await gate.opening;
    const { failure } = gate;
    if (!(failure instanceof Conflict || failure instanceof ResumeRefused)) {
      // An update runs no step, so it can be repeated unless its checkpoint may still appear.
      const isHarmless = this.#isUpdate && !(typeof ending === "object" && ending.error instanceof OutcomeUnknown);
      const read = async () => this.#pauseAt(await this.#reader.find(this.#thread, "", this.#addressed));
      await this.#continuation!.finish(isHarmless ? "done" : ending, read);
    }
    if (!failure || ending === "abandoned") return false;
    if (failure instanceof Conflict) return true;
    throw failure;
  }

  #pin(found: Found | undefined): void {
    if (!this.#addressed) Object.assign(this.state, { pinned: found?.record.id ?? "", found });
  }

  async #merge(interrupts: string[]): Promise<Pick<Merger, "newest" | "waiting">> {
    if (this.#addressed) return { newest: await this.#reader.find(this.#thread, "", this.#addressed), waiting: [] };
    const merger = new Merger(this.graph, this.#thread, interrupts);
    const merged = await merger.run();
    if (!this.options.onMerge) {
      for (const { channel, value, reason } of merged.unjoined) {
        // The values of channels are user data, and stay out of the log.
        console.warn(`rejoin: thread ${JSON.stringify(this.#thread)}: ${channel ?? JSON.stringify(value)}: ${reason}`);
      }
    } else if (merged.ends.length || merged.unjoined.length || merged.repeated.length) {
      await this.options.onMerge(merged);
    }
    return merger;
  }

  async #look(interrupts: string[]): Promise<Pause> {
    const { newest, waiting } = await this.#merge(interrupts);
    return { ...(await this.#pauseAt(newest)), elsewhere: waiting.flatMap((end) => end.interrupts) };
  }

  async #pauseAt(found: Found | undefined): Promise<Pause> {
    const writes = await Promise.all(
      pendingWrites(found?.entries ?? []).map(async ({ task, channel, value }): Promise<[string, string, unknown]> => {
        return [task, channel, channel === INTERRUPT && (await this.#reader.codec.join(value, found!.known.cells))];
      }),
    );
    const interrupts = openInterrupts(writes);
    const hasTasks = interrupts.length > 0 || (!!found && (await this.#hasTasks(found)));
    return { found, hasTasks, interrupts, hasFailed: writes.some(([, channel]) => channel === ERROR), elsewhere: [] };
  }

  async #hasTasks({ record }: Found): Promise<boolean> {
    if (!mayHaveTasks(this.graph, record)) return false;
    return (await this.graph.getState(configOf(this.#thread, "", record.id))).tasks.length > 0;
  }

  /** LangGraph ignores the input and resumes if the checkpoint has the run's `run_id`. */
  async #isReentry(found: Found | undefined): Promise<boolean> {
    const runId = this.config.metadata?.run_id;
    if (runId === undefined || !found) return false;
    return ((await this.#reader.codec.decode(found.record.metadata)) as { run_id?: unknown }).run_id === runId;
  }

  /** New input discards the pending tasks, which would leave their calls without results. Returns where to start. */
  async #closeCalls(input: unknown, newest: Found | undefined): Promise<Found | undefined> {
    const values = isPlainObject(input) ? Object.values(input) : [input];
    const answered = new Set(values.flatMap(listed).map(answeredBy));
    for (let closed; newest && newest.record.id !== closed && (await this.#hasTasks(newest));) {
      closed = newest.record.id;
      await new Merger(this.graph, this.#thread).closeCalls(answered, this.state.createsRights);
      newest = await this.#reader.find(this.#thread, "");
    }
    return newest;
  }
}
