// The reasons for which a run may not continue a paused thread.
import { RejoinError } from "../../errors.js";

export type RefusalReason = "not_arrived" | "held_elsewhere" | "running" | "started" | "resumed" | "no_right";

const override = "call saver.takeOver(config) and retry";

/** This run may not resume the thread. It has run no graph node. */
export class ResumeRefused extends RejoinError {
  override name = "ResumeRefused";
  /** True if the same call can succeed later without `takeOver`. */
  readonly retryable: boolean;

  constructor(
    message: string,
    thread: string,
    /** True if another run has resumed the interrupt, or it was cancelled. */
    readonly resumed: boolean,
    /** The name of the node that holds or has used the right to resume, if it is known. */
    readonly holder?: string | undefined,
    readonly reason: RefusalReason = resumed ? "resumed" : "held_elsewhere",
  ) {
    super("resume_refused", message, `thread ${thread}`);
    this.retryable = ["not_arrived", "held_elsewhere", "running"].includes(reason);
  }
}

export function notArrived(thread: string): ResumeRefused {
  const message =
    "this node does not have the interrupt: it has not been replicated here yet, or it was deleted; the answer was " +
    "not applied, so retry";
  return new ResumeRefused(message, thread, false, undefined, "not_arrived");
}

export function heldElsewhere(thread: string, holder: string | undefined, node: string): ResumeRefused {
  let message = "the right to resume did not reach this node in time; retry";
  if (holder === node) {
    message =
      `node ${holder} holds the right to resume but could not use it; if it has restarted, it must first reach all ` +
      `members; retry then or, if no other node can have resumed, ${override}`;
  } else if (holder) {
    message =
      `node ${holder} holds the right to resume and did not hand it over in time; resume on ${holder}, or retry ` +
      `when it is reachable; if it is lost, ${override}`;
  }
  return new ResumeRefused(message, thread, false, holder, "held_elsewhere");
}

export function running(thread: string, node: string | undefined): ResumeRefused {
  const message = "another run is executing this step, and its lease has not ended; retry later";
  return new ResumeRefused(message, thread, true, node, "running");
}

export function started(thread: string, node: string | undefined, canDecide: boolean): ResumeRefused {
  const advice = canDecide ? "find out what happened, and call decide" : `if the step is safe to repeat, ${override}`;
  const message = `a run has stopped in this step, which may have started; ${advice}`;
  return new ResumeRefused(message, thread, true, node, "started");
}

export function notStalled(thread: string): ResumeRefused {
  return new ResumeRefused("the step is no longer stalled", thread, true, undefined, "resumed");
}

export function resumed(thread: string, hasId = true): ResumeRefused {
  const message = hasId
    ? "the interrupt is not pending: it has been resumed or cancelled"
    : "the last interrupt that this node has is no longer pending; to wait for a newer one, specify it with " +
      "new Command({ resume: { [interruptId]: value } })";
  return new ResumeRefused(message, thread, true, undefined, "resumed");
}

export function noRight(thread: string): ResumeRefused {
  const message =
    "this checkpoint has no right to resume: it was written without resumeOnce; " +
    `call saver.createRights() once or, if it is safe to continue, ${override}`;
  return new ResumeRefused(message, thread, false, undefined, "no_right");
}
