// One run's use of the right to continue a checkpoint.
import { hasCode } from "../errors.js";
import { sleep } from "../http/retry.js";
import { randomId } from "../json.js";
import { Gate, Stopped } from "./gate.js";
import { heldElsewhere } from "./resume.js";
import type { Observed, Recorded, Right } from "./threads/rights.js";

const askAgainMs = 500;
const pauseMsMin = 2;
const pauseMsMax = 50;

/** The circumstances of a run that waits. */
export interface Patience {
  thread: string;
  timeoutMs: number;
  signal: AbortSignal | undefined;
}

/** Returns a function that waits longer each time. */
export function pauses(signal: AbortSignal | undefined): () => Promise<void> {
  let ms = pauseMsMin;
  return async () => {
    await sleep(ms, signal);
    signal?.throwIfAborted();
    ms = Math.min(1.5 * ms, pauseMsMax);
  };
}

/**
 * Records an answer before the run, and spends the right when the run reaches the `gate`. Both fail with `conflict` if
 * the thread has changed since `seen`.
 */
export class Claim {
  readonly gate: Gate = new Gate(() => this.#spend());
  readonly #id = randomId();

  constructor(
    private readonly right: Right,
    private readonly seen: Observed,
    private readonly answer: Recorded,
    private readonly node: string,
    private readonly patience: Patience,
  ) {}

  record(deadline: number): Promise<void> {
    return this.#atHolder(() => this.right.record(this.seen, this.answer), deadline);
  }

  giveBack(keepsAnswer: boolean): Promise<void> {
    return this.right.giveBack(this.#id, keepsAnswer);
  }

  #spend(): Promise<void> {
    const deadline = performance.now() + this.patience.timeoutMs;
    return this.#atHolder(() => this.right.spend(this.seen, this.answer, this.node, this.#id), deadline);
  }

  /**
   * Repeats a transition until it reaches the node that holds the right. No other request comes between most attempts,
   * so they reach every node of a load balancer.
   */
  async #atHolder(transition: () => Promise<void>, deadline: number): Promise<void> {
    let askAt = 0;
    for (const pause = pauses(this.patience.signal); ; await pause()) {
      if (this.gate.isClosed) throw new Stopped();
      try {
        return await transition();
      } catch (error) {
        if (hasCode(error, "conflict")) await this.right.withdraw();
        if (!hasCode(error, "out_of_range")) throw error;
      }
      const now = performance.now();
      if (now >= deadline) break;
      if (now >= askAt) {
        askAt = now + askAgainMs;
        await this.right.ask(deadline - now);
      }
    }
    await this.right.withdraw();
    throw heldElsewhere(this.patience.thread, await this.right.holder(), this.node);
  }
}
