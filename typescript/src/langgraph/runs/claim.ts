// One run's use of the right to continue a checkpoint.
import { hasCode } from "../../errors.js";
import type { Observed, Recorded, Right } from "../threads/rights.js";
import { Gate, Stopped } from "./gate.js";
import type { Lease } from "./lease.js";
import { heldElsewhere } from "./resume.js";
import { pauses } from "./timing.js";

const askAgainMs = 500;

/**
 * Records an answer before the run, and spends the right when the run reaches the `gate`. Both fail with `conflict` if
 * the thread has changed since `seen`.
 */
export class Claim {
  readonly gate: Gate = new Gate(() => this.#spend());

  constructor(
    private readonly lease: Lease,
    readonly right: Right,
    readonly seen: Observed,
    private readonly answer: Recorded,
  ) {}

  async record(deadline: number, signal: AbortSignal | undefined): Promise<void> {
    const { lease, right, seen, answer } = this;
    await lease.findNode();
    // With a lease, a new answer takes effect even if its worker dies before the step.
    const isLeased = seen.amount > 0 && !!answer.answer;
    const record = () => right.record(seen, answer, isLeased ? lease.term() : undefined);
    await atHolder(lease, right, !seen.amount, record, deadline, signal);
    lease.held = isLeased ? { right } : undefined;
  }

  #spend(): Promise<void> {
    const { lease, right, seen, answer } = this;
    const spend = () => {
      if (this.gate.isClosed) throw new Stopped();
      return right.spend(seen, answer, lease.start(right));
    };
    return atHolder(lease, right, !seen.amount, spend, performance.now() + lease.head.settings.resumeTimeoutMs);
  }
}

/**
 * Repeats a transition until it reaches the node that holds the unit. No other request comes between most attempts, so
 * they reach every node of a load balancer.
 */
export async function atHolder(
  lease: Lease,
  right: Right,
  isSpent: boolean,
  transition: () => Promise<void>,
  deadline: number,
  signal?: AbortSignal,
): Promise<void> {
  let askAt = 0;
  for (const pause = pauses(signal); ; await pause()) {
    try {
      return await transition();
    } catch (error) {
      if (hasCode(error, "conflict")) await right.withdraw();
      if (!hasCode(error, "out_of_range")) throw error;
    }
    const now = performance.now();
    if (now >= deadline) break;
    if (now >= askAt) {
      askAt = now + askAgainMs;
      await right.ask(isSpent, deadline - now);
    }
  }
  await right.withdraw();
  throw heldElsewhere(lease.head.thread, await right.holder(isSpent), lease.node);
}
