// The steps that `autoMerge` takes before and after one run of a root graph.
import type { RunnableConfig } from "@langchain/core/runnables";
import { isCommand, isInvalidResume } from "@langchain/langgraph";
import { ERROR, INTERRUPT } from "@langchain/langgraph-checkpoint";
import { invalid } from "../errors.js";
import { isPlainObject } from "../json.js";
import { type Graph, saverOf } from "./merge/graph.js";
import { Merger } from "./merge/merger.js";
import { mayHaveTasks, openInterrupts } from "./merge/pending.js";
import type { Merged } from "./merge/report.js";
import { answeredBy } from "./merge/tool-calls.js";
import { listed } from "./merge/updates.js";
import { notPending, refusal } from "./resume.js";
import { RunState } from "./saver.js";
import { configOf, originOf, pendingWrites, placeOf, rootCheckpoint } from "./threads/layout.js";
import type { Found, Reader } from "./threads/reader.js";
import { Right } from "./threads/rights.js";

export interface AutoMergeOptions {
  /** Receives each non-empty report. Without it, the `unjoined` entries are logged. */
  onMerge?: (merged: Merged) => unknown;
  /** Resume an interrupt at most once in the whole cluster, even during a partition. */
  resumeOnce?: boolean;
  /** How long a node waits for the right to resume before it throws `ResumeRefused`. The default is 5 s. */
  resumeTimeoutMs?: number;
}

/** How a run ended: normally, with an error, or because the caller stopped reading its stream. */
export type Ending = "done" | "abandoned" | { error: unknown };

/** A root checkpoint, as the run that is about to continue it finds it. */
interface Pause {
  found: Found | undefined;
  interrupts: string[];
  hasFailed: boolean;
}

export class Run {
  readonly state: RunState;
  readonly #reader: Reader;
  readonly #thread: string;
  /** Time travel neither needs nor causes a merge. */
  readonly #addressed: string | undefined;
  #claim: { right: Right; pause: Pause; interrupts: string[] } | undefined;
  #isUpdate = false;

  constructor(
    private readonly graph: Graph,
    private readonly options: AutoMergeOptions,
    private readonly config: RunnableConfig,
  ) {
    this.#reader = saverOf(graph).writer.reader;
    [this.#thread] = placeOf(config);
    this.#addressed = rootCheckpoint(config);
    this.state = new RunState(this.#thread, !!options.resumeOnce);
  }

  /** Merges, unless the config addresses a checkpoint or a subgraph. */
  async merge(): Promise<void> {
    if (!this.#addressed && !placeOf(this.config)[1]) await this.#merge([]);
  }

  /** Prepares the thread for this input. */
  async begin(input: unknown): Promise<void> {
    const resume: unknown = (isCommand(input) ? input.resume : undefined) ?? undefined;
    let ids = interruptIds(resume);
    const { newest, waiting } = await this.#merge(ids ?? []);
    if (!(input === null || input === undefined || isCommand(input) || (await this.#isReentry(newest)))) {
      if (!this.#addressed) this.#pin(await this.#closeCalls(input, newest));
      return;
    }
    let pause = await this.#pauseAt(newest);
    if (resume !== undefined && !ids) {
      ids = [...new Set([...pause.interrupts, ...waiting.flatMap((end) => end.interrupts)])];
      if (ids.length > pause.interrupts.length || (ids.length > 1 && this.options.resumeOnce)) {
        const advice = "specify one with new Command({ resume: { [interruptId]: value } })";
        throw invalid(`several interrupts are pending (${ids.sort().join(", ")}); ${advice}`, `thread ${this.#thread}`);
      }
    }
    if (this.options.resumeOnce) {
      if (ids && !(ids.length && ids.every((id) => pause.interrupts.includes(id)))) throw notPending(this.#thread);
      pause = await this.#takeRight(pause, ids ?? []);
    }
    // A branch that is replicated from now on must not receive this run's answer.
    if (pause.found) this.#pin(pause.found);
  }

  /** An update creates a checkpoint with a new right, so it has to use up the old one. */
  async beginUpdate(): Promise<void> {
    this.#isUpdate = true;
    const { newest } = await this.#merge([]);
    if (!this.options.resumeOnce || placeOf(this.config)[1]) return;
    const { found } = await this.#takeRight(await this.#pauseAt(newest), []);
    if (found) this.#pin(found);
  }

  /** Restores the right if the thread is still paused and no answer can be applied twice. */
  async end(ending: Ending): Promise<void> {
    if (!this.#claim) return;
    const { right, pause, interrupts } = this.#claim;
    let isSettled = ending === "done" || this.#isUpdate;
    if (ending === "abandoned") {
      // The caller stopped reading at the next interrupt.
      const now = (await this.#pauseAt(await this.#reader.find(this.#thread, "", this.#addressed))).interrupts;
      isSettled ||= interrupts.length > 0 && now.length > 0 && !now.some((id) => interrupts.includes(id));
    } else if (ending !== "done") {
      // A failed step may be retried again.
      isSettled ||= interrupts.length ? interrupts.length === 1 && isInvalidResume(ending.error) : pause.hasFailed;
    }
    if (isSettled) await right.giveBack();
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

  async #pauseAt(found: Found | undefined): Promise<Pause> {
    const writes = await Promise.all(
      pendingWrites(found?.entries ?? []).map(async ({ task, channel, value }): Promise<[string, string, unknown]> => {
        return [task, channel, channel === INTERRUPT && (await this.#reader.codec.join(value, found!.known.cells))];
      }),
    );
    return { found, interrupts: openInterrupts(writes), hasFailed: writes.some(([, channel]) => channel === ERROR) };
  }

  async #hasTasks({ record }: Found): Promise<boolean> {
    if (!mayHaveTasks(this.graph, record)) return false;
    return (await this.graph.getState(configOf(this.#thread, "", record.id))).tasks.length > 0;
  }

  async #takeRight(pause: Pause, interrupts: string[]): Promise<Pause> {
    if (!pause.found || !(pause.interrupts.length || (await this.#hasTasks(pause.found)))) return pause;
    const { space } = this.#reader;
    const { id } = pause.found.record;
    const right = new Right(space, (await space.client.call("hello", {})).name, this.#thread, id);
    // Parallel interrupts share one right, which returns when the run pauses again.
    const isTaken = await right.take(this.options.resumeTimeoutMs ?? 5000, pause.interrupts.length > 1);
    let now: Pause;
    try {
      // The right arrives together with everything that its previous holder has written.
      now = await this.#pauseAt((await this.#merge(interrupts.length ? interrupts : pause.interrupts)).newest);
      const isSame = originOf(now.found?.record.id ?? "") === originOf(id);
      if (!isSame || !interrupts.every((each) => now.interrupts.includes(each))) throw notPending(this.#thread);
    } catch (error) {
      if (isTaken) await right.giveBack();
      throw error;
    }
    if (!isTaken) throw await refusal(right, this.#thread);
    this.#claim = { right, pause, interrupts };
    return now;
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

/** The keys of a resume value that maps interrupt IDs to answers. */
function interruptIds(resume: unknown): string[] | undefined {
  const keys = isPlainObject(resume) ? Object.keys(resume) : [];
  return keys.length && keys.every((key) => /^[0-9a-f]{32}$/.test(key)) ? keys : undefined;
}
