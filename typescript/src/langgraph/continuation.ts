// Decides whether a run may continue a paused thread, and with which answer.
import { Command, isCommand, isInvalidResume } from "@langchain/langgraph";
import { same } from "../equality.js";
import { hasCode, invalid } from "../errors.js";
import { isPlainObject } from "../json.js";
import { Claim, type Patience, pauses } from "./claim.js";
import { noRight, notArrived, resumed, started } from "./resume.js";
import { interruptsOfThread, turnHasInterrupt } from "./threads/interrupts.js";
import { originOf, partsOf } from "./threads/layout.js";
import type { Found, Reader } from "./threads/reader.js";
import { type Observed, type Recorded, Right } from "./threads/rights.js";

const giveBackMs = 1000; // for a run that was aborted a moment ago

/** How a run ended: normally, with an error, or because it was aborted or the caller stopped reading its stream. */
export type Ending = "done" | "abandoned" | { error: unknown };

/** A root checkpoint, as the run that is about to continue it finds it. */
export interface Pause {
  found: Found | undefined;
  hasTasks: boolean;
  interrupts: string[];
  hasFailed: boolean;
  /** The interrupts of the other merged branches. */
  elsewhere: string[];
}

export interface Settings extends Patience {
  once: boolean;
  usesRecorded: boolean;
  /** Merges the thread, and prefers a branch with these interrupts. */
  look: (interrupts: string[]) => Promise<Pause>;
}

type Fields = ConstructorParameters<typeof Command>[0];

export class Continuation {
  pause!: Pause;
  input: unknown;
  claim: Claim | undefined;
  readonly #began = performance.now();
  /** Set if the input contains an answer. */
  readonly #command: Command | undefined;
  #ids: string[] | undefined;
  /** The first pause that this run could have continued. */
  #first: Pause | undefined;
  #answered: string[] = [];

  constructor(
    private readonly reader: Reader,
    private readonly given: unknown,
    private readonly settings: Settings,
  ) {
    this.input = given;
    const hasAnswer = isCommand(given) && given.resume !== undefined && given.resume !== null;
    this.#command = hasAnswer ? new Command(given) : undefined;
    this.#ids = interruptIds(this.#command?.resume);
  }

  /** Sets `pause`, `input` and `claim`. It can be repeated if the thread changes. */
  async prepare(): Promise<void> {
    const { thread, once } = this.settings;
    this.claim = undefined;
    await this.#refresh();
    while (!this.#isReady() || (once && this.pause.hasTasks)) {
      // What is read here is older than the pause below, so no change goes unnoticed.
      const [before, wasReady] = [this.pause, this.#isReady()];
      const right = new Right(this.reader.space, thread, before.found?.record.id ?? "");
      const seen = await right.observe();
      const wasRaised = !wasReady && (await this.#wasRaised());
      await this.#refresh();
      if (originAt(this.pause) !== originAt(before) || this.#isReady() !== wasReady) continue;
      if (wasRaised && once) throw resumed(thread, !!this.#ids);
      if (wasRaised) return; // LangGraph decides what a repeated answer means
      if (!wasReady) await this.#awaitChange(right, seen, notArrived(thread));
      else if (!seen.amount) await this.#awaitRight(right, seen);
      else if (await this.#record(right, seen)) return;
    }
  }

  /** Gives the right back, unless that could apply an answer twice. */
  async finish(ending: Ending, read: () => Promise<Pause>): Promise<void> {
    const { claim } = this;
    if (!claim?.gate.opening) return;
    if (!claim.gate.wasEntered) return claim.giveBack(true);
    if (ending === "done" || this.#isHarmless(ending)) return claim.giveBack(false);
    if (!this.#answered.length || claim.gate.hasCheckpoint) return;
    // The answered tasks may have finished or paused again before the run stopped.
    const now = await read();
    if (now.found && !now.interrupts.some((id) => this.#answered.includes(id))) await claim.giveBack(false);
  }

  #isHarmless(ending: Exclude<Ending, "done">): boolean {
    if (!this.#answered.length) return this.pause.hasFailed; // a failed step may be retried again
    return this.#answered.length === 1 && ending !== "abandoned" && isInvalidResume(ending.error);
  }

  async #refresh(): Promise<void> {
    const { thread, once, look, signal } = this.settings;
    signal?.throwIfAborted();
    const pause = (this.pause = await look(this.#ids ?? this.#first?.interrupts ?? []));
    const ids = [...new Set([...pause.interrupts, ...pause.elsewhere])];
    if (this.#command && !this.#ids && ids.length) {
      if (ids.length > pause.interrupts.length || (ids.length > 1 && once)) {
        const advice = "specify one with new Command({ resume: { [interruptId]: value } })";
        throw invalid(`several interrupts are pending (${ids.sort().join(", ")}); ${advice}`, `thread ${thread}`);
      }
      this.#ids = ids;
    }
    // The next step belongs to the run that was faster.
    if (this.#first && !this.#command && originAt(this.#first) !== originAt(pause)) throw resumed(thread);
    if (this.#isReady()) this.#first ??= pause;
  }

  /** Whether the interrupts that this run answers are pending. */
  #isReady(): boolean {
    if (!this.#command) return true;
    if (this.#ids) return this.#ids.every((id) => this.pause.interrupts.includes(id));
    return !this.settings.once && (this.pause.hasTasks || hasGoto(this.#command));
  }

  /** Whether this node has had the interrupts. Without IDs, any of the last turn counts. */
  async #wasRaised(): Promise<boolean> {
    const { thread } = this.settings;
    if (this.#first) return true;
    if (!this.#ids) return turnHasInterrupt(this.reader, thread, this.pause.found?.record.id ?? "");
    const raised = await interruptsOfThread(this.reader, thread);
    return this.#ids.every((id) => raised.has(id));
  }

  async #awaitRight(right: Right, seen: Observed): Promise<void> {
    const { thread } = this.settings;
    if (!seen.usedBy) {
      const isEnd = seen.ends.some((key) => originOf(partsOf(key)[1]) === originAt(this.pause));
      throw isEnd ? noRight(thread) : resumed(thread);
    }
    // Parallel interrupts share one right, which returns when the other run pauses again.
    const ms = this.pause.interrupts.length > 1 ? Infinity : giveBackMs;
    await this.#awaitChange(right, seen, started(thread, seen.usedBy), ms);
  }

  async #awaitChange(right: Right, seen: Observed, refusal: Error, ms = Infinity): Promise<void> {
    const deadline = this.#began + Math.min(this.settings.timeoutMs, ms);
    if (performance.now() >= deadline) throw refusal;
    const pause = pauses(this.settings.signal);
    do await pause();
    while (performance.now() < deadline && same(await right.observe(), seen));
  }

  /** Returns false if the thread has changed. */
  async #record(right: Right, seen: Observed): Promise<boolean> {
    const { codec, space } = this.reader;
    const command = await this.#commandById(seen);
    const answer: Recorded = { answer: command && (await codec.encode(command.resume)) };
    if (command && (command.update || hasGoto(command))) {
      answer.command = await codec.encode([command.update ?? null, command.toJSON().goto]);
    }
    const claim = new Claim(right, seen, answer, (await space.client.call("hello", {})).name, this.settings);
    try {
      await claim.record(this.#began + this.settings.timeoutMs);
    } catch (error) {
      if (hasCode(error, "conflict")) return false;
      throw error;
    }
    [this.claim, this.input] = [claim, command ?? this.given];
    this.#answered = interruptIds(command?.resume) ?? this.#ids ?? [];
    return true;
  }

  /** LangGraph would store an answer without an ID, and give it to the next interrupt. */
  async #commandById({ answer, command }: Recorded): Promise<Command | undefined> {
    const given = this.#command;
    if (given && this.#ids) {
      const resume = interruptIds(given.resume) ? given.resume : { [this.#ids[0]!]: given.resume };
      return interruptIds(resume) && new Command({ ...given, resume });
    }
    if (!this.settings.usesRecorded || !answer) return undefined;
    const resume = await this.reader.codec.decode(answer);
    if (!interruptIds(resume)?.every((id) => this.pause.interrupts.includes(id))) return undefined;
    const [update, goto] = (command ? await this.reader.codec.decode(command) : []) as unknown[];
    return new Command({ resume, update: update ?? undefined, goto } as Fields);
  }
}

function originAt({ found }: Pause): string {
  return originOf(found?.record.id ?? "");
}

function hasGoto({ goto }: Command): boolean {
  return [goto ?? []].flat().length > 0;
}

/** The keys of a resume value that maps interrupt IDs to answers. */
function interruptIds(resume: unknown): string[] | undefined {
  const keys = isPlainObject(resume) ? Object.keys(resume) : [];
  return keys.length && keys.every((key) => /^[0-9a-f]{32}$/.test(key)) ? keys : undefined;
}
