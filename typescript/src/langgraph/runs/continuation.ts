// Decides whether a run may continue a paused or stalled thread, and with which answer.
import { Command, isCommand } from "@langchain/langgraph";
import { same } from "../../equality.js";
import { hasCode, invalid } from "../../errors.js";
import { isPlainObject } from "../../json.js";
import { Doubts, doubtsAt } from "../recovery/doubts.js";
import { checkOutcomes, type Outcomes } from "../recovery/outcomes.js";
import { interruptsOfThread, turnHasInterrupt } from "../threads/interrupts.js";
import { originOf, partsOf } from "../threads/layout.js";
import { isRunning, type Observed, type Recorded, type Right } from "../threads/rights.js";
import { Claim } from "./claim.js";
import type { Head, Pause } from "./head.js";
import type { Lease } from "./lease.js";
import { noRight, notArrived, notStalled, resumed, running, started } from "./resume.js";
import { pauses } from "./timing.js";

const giveBackMs = 1000; // for a run that is about to end

/**
 * The input of a run that continues a stalled step: by default, only an idempotent one. It is a `Command`, because an
 * agent passes only those to its graph unchanged.
 */
export class Recovery extends Command {
  constructor(readonly how: { at?: string | undefined; repeat?: boolean; outcomes?: Outcomes }) {
    super({});
  }
}

type Fields = ConstructorParameters<typeof Command>[0];

export class Continuation {
  pause!: Pause;
  input: unknown;
  claim: Claim | undefined;
  /** The IDs of the interrupts that the claim answers. */
  answered: string[] = [];
  doubts: Doubts = new Doubts();
  readonly recovery: Recovery["how"] | undefined;
  readonly #head: Head;
  readonly #given: unknown;
  readonly #began = performance.now();
  /** Set if the input contains an answer. */
  readonly #command: Command | undefined;
  #ids: string[] | undefined;
  /** The first pause that this run could have continued. */
  #first: Pause | undefined;
  #firstLease: number | undefined;

  constructor(
    private readonly lease: Lease,
    given: unknown,
    private readonly isUpdate: boolean,
    private readonly signal: AbortSignal | undefined,
  ) {
    this.#head = lease.head;
    this.recovery = given instanceof Recovery ? given.how : undefined;
    this.#given = this.recovery ? null : (given ?? null);
    const hasAnswer = isCommand(given) && given.resume !== undefined && given.resume !== null;
    this.#command = hasAnswer ? new Command(given) : undefined;
    this.#ids = interruptIds(this.#command?.resume);
  }

  /** Sets `pause`, `input` and `claim`. It can be repeated if the thread changes. */
  async prepare(): Promise<void> {
    const { thread, settings } = this.#head;
    [this.claim, this.input] = [undefined, this.#given];
    await this.#refresh();
    while (!this.#isReady() || (settings.resumeOnce && this.pause.hasTasks)) {
      // What is read here is older than the pause below, so no change goes unnoticed.
      const [before, wasReady] = [this.pause, this.#isReady()];
      const right = this.#head.right(before.id);
      const seen = await right.observe();
      const wasRaised = !wasReady && (await this.#wasRaised());
      await this.#refresh();
      if (originOf(this.pause.id) !== originOf(before.id) || this.#isReady() !== wasReady) continue;
      if (wasRaised && settings.resumeOnce) throw resumed(thread, !!this.#ids);
      if (wasRaised) return; // LangGraph decides what a repeated answer means
      if (!wasReady) await this.#awaitChange(right, seen, notArrived(thread), settings.resumeTimeoutMs);
      else if (isRunning(seen) && !this.#mayOvertake(seen)) await this.#awaitRun(right, seen);
      else if (!seen.amount && !seen.started) return this.#checkWithoutRight(seen);
      else if (await this.#record(right, seen)) return;
    }
  }

  async #refresh(): Promise<void> {
    const { thread, settings } = this.#head;
    this.signal?.throwIfAborted();
    const pause = (this.pause = await this.#head.look(this.#ids ?? this.#first?.interrupts));
    const ids = [...new Set([...pause.interrupts, ...pause.elsewhere])];
    if (this.#command && !this.#ids && ids.length) {
      if (ids.length > pause.interrupts.length || (ids.length > 1 && settings.resumeOnce)) {
        const advice = "specify one with new Command({ resume: { [interruptId]: value } })";
        throw invalid(`several interrupts are pending (${ids.sort().join(", ")}); ${advice}`, `thread ${thread}`);
      }
      this.#ids = ids;
    }
    const isAt = (id = pause.id): boolean => originOf(id) === originOf(pause.id);
    // The next step belongs to the run that was faster.
    if (!this.#command && !isAt(this.#first?.id)) throw resumed(thread);
    if (this.recovery && !(pause.hasTasks && isAt(this.recovery.at))) throw notStalled(thread);
    if (this.#isReady()) this.#first ??= pause;
  }

  /** Whether the interrupts that this run answers are pending. */
  #isReady(): boolean {
    if (!this.#command) return true;
    if (this.#ids) return this.#ids.every((id) => this.pause.interrupts.includes(id));
    return !this.#head.settings.resumeOnce && (this.pause.hasTasks || hasGoto(this.#command));
  }

  /** Whether the right is unspent, and this run does something other than repeat the step of a live one. */
  #mayOvertake(seen: Observed): boolean {
    return seen.amount > 0 && (!!this.#command || this.isUpdate || !!seen.answer);
  }

  /** Whether this node has had the interrupts. Without IDs, any of the last turn counts. */
  async #wasRaised(): Promise<boolean> {
    const { reader, thread } = this.#head;
    if (this.#first) return true;
    if (!this.#ids) return turnHasInterrupt(reader, thread, this.pause.id);
    const raised = await interruptsOfThread(reader, thread);
    return this.#ids.every((id) => raised.has(id));
  }

  /** Time travel, and a retry of a step that has no right, need none unless they approve. */
  async #checkWithoutRight(seen: Observed): Promise<void> {
    const { reader, thread, addressed } = this.#head;
    const { id, isBreakpoint, wasInterrupted, calls } = this.pause;
    if (seen.usedBy) throw started(thread, seen.usedBy, false);
    const isEnd = seen.ends.some((key) => originOf(partsOf(key)[1]) === originOf(id));
    const approves = isBreakpoint || wasInterrupted || (calls.length && (await turnHasInterrupt(reader, thread, id)));
    if (approves || this.recovery || !(isEnd || addressed)) throw isEnd ? noRight(thread) : resumed(thread);
  }

  async #awaitRun(right: Right, seen: Observed): Promise<void> {
    const { resumeTimeoutMs, leaseMs } = this.#head.settings;
    const refusal = running(this.#head.thread, seen.usedBy);
    if (this.#command || this.isUpdate) {
      // Parallel interrupts share one right, which returns when the other run pauses again.
      const isRepeat = !!seen.answer && this.pause.interrupts.length < 2;
      return this.#awaitChange(right, seen, refusal, Math.min(resumeTimeoutMs, isRepeat ? giveBackMs : Infinity));
    }
    // A retry waits until the lease ends, or its renewal shows that the run is alive.
    if (this.recovery || (this.#firstLease ??= seen.lease) !== seen.lease) throw refusal;
    await this.#awaitChange(right, seen, refusal, leaseMs + resumeTimeoutMs);
  }

  async #awaitChange(right: Right, seen: Observed, refusal: Error, ms: number): Promise<void> {
    const deadline = this.#began + ms;
    if (performance.now() >= deadline) throw refusal;
    const [pause, wasRunning] = [pauses(this.signal), isRunning(seen)];
    do await pause();
    while (performance.now() < deadline && isRunning(seen) === wasRunning && same(await right.observe(), seen));
  }

  /** Returns false if the thread has changed. */
  async #record(right: Right, seen: Observed): Promise<boolean> {
    const { codec } = this.#head.reader;
    const recorded = (seen.answer ? await codec.decode(seen.answer) : {}) as object;
    const command = await this.#commandById(seen, recorded);
    if (this.recovery || !seen.amount) {
      this.doubts = await doubtsAt(this.#head, this.pause, seen);
      this.#checkTakeover(seen, recorded, command?.resume);
    }
    const answer: Recorded = { answer: command && (await codec.encode(command.resume)) };
    if (command && (command.update || hasGoto(command))) {
      answer.command = await codec.encode([command.update ?? null, command.toJSON().goto]);
    }
    const claim = new Claim(this.lease, right, seen, answer);
    try {
      await claim.record(this.#began + this.#head.settings.resumeTimeoutMs, this.signal);
    } catch (error) {
      if (hasCode(error, "conflict")) return false;
      throw error;
    }
    [this.claim, this.input] = [claim, command ?? this.#given];
    this.answered = interruptIds(command?.resume) ?? this.#ids ?? [];
    return true;
  }

  #checkTakeover(seen: Observed, recorded: object, answer: unknown): void {
    const { doubts, recovery } = this;
    if (recovery?.outcomes) return checkOutcomes(recovery.outcomes, doubts);
    if (recovery && !recovery.repeat && seen.lease === undefined) throw notStalled(this.#head.thread);
    const mayHaveActed = doubts.nodes.size || doubts.calls.size || this.#ids?.some((id) => id in recorded);
    let isAllowed = doubts.isRepeatable || !seen.isApproved;
    if (recovery) isAllowed = recovery.repeat || !doubts.needsDecision;
    // Another answer cannot replace one that may have taken effect.
    else if (this.#command && mayHaveActed) isAllowed = same(answer, recorded) && doubts.isRepeatable;
    if (!isAllowed) throw started(this.#head.thread, seen.usedBy, true);
  }

  /** LangGraph would store an answer without an ID, and give it to the next interrupt. */
  async #commandById(seen: Observed, recorded: object): Promise<Command | undefined> {
    const given = this.#command;
    const hasUpdate = !seen.amount && this.pause.hasUpdate; // the stalled run has stored it
    if (given && this.#ids) {
      const resume = interruptIds(given.resume) ? given.resume : { [this.#ids[0]!]: given.resume };
      return (
        interruptIds(resume) && new Command(hasUpdate && same(resume, recorded) ? { resume } : { ...given, resume })
      );
    }
    if (this.#given !== null || this.isUpdate || this.#head.addressed) return undefined;
    const pending = Object.entries(recorded).filter(([id]) => this.pause.interrupts.includes(id));
    if (!pending.length || (seen.amount && pending.length < Object.keys(recorded).length)) return undefined;
    const rest = seen.command && !hasUpdate ? await this.#head.reader.codec.decode(seen.command) : [];
    const [update, goto] = rest as unknown[];
    return new Command({ resume: Object.fromEntries(pending), update: update ?? undefined, goto } as Fields);
  }
}

function hasGoto({ goto }: Command): boolean {
  return [goto ?? []].flat().length > 0;
}

/** The keys of a resume value that maps interrupt IDs to answers. */
function interruptIds(resume: unknown): string[] | undefined {
  const keys = isPlainObject(resume) ? Object.keys(resume) : [];
  return keys.length && keys.every((key) => /^[0-9a-f]{32}$/.test(key)) ? keys : undefined;
}
