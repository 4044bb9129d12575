// At-most-once resumption: a run that continues a paused checkpoint first takes its right.
import { RejoinError } from "../errors.js";
import type { Right } from "./threads/rights.js";

const override = "call saver.takeOver(config) and retry";

/** With `resumeOnce`, the client's node may not resume the thread. No graph node has run. */
export class ResumeRefused extends RejoinError {
  override name = "ResumeRefused";

  constructor(
    message: string,
    thread: string,
    /** True if the interrupt is no longer pending. If false, a later attempt may succeed. */
    readonly resumed: boolean,
    /** The name of the node that holds or has used the right to resume, if it is known. */
    readonly holder?: string | undefined,
  ) {
    super("resume_refused", message, `thread ${thread}`);
  }
}

export function notPending(thread: string): ResumeRefused {
  const reasons = "it has been resumed or cancelled, or has not been replicated to this node yet";
  return new ResumeRefused(`the interrupt is not pending: ${reasons}`, thread, true);
}

/** Explains why a right could not be taken. */
export async function refusal(right: Right, thread: string): Promise<ResumeRefused> {
  const { holder: replica, usedBy } = await right.find();
  const holder = replica && (await right.nodeOf(replica));
  let message =
    "this checkpoint has no right to resume: it was continued before, or written without resumeOnce; " +
    `if it is safe to continue, ${override}`;
  if (holder === right.node) {
    message =
      `this node (${holder}) holds the right to resume, but has restarted and cannot use it until all members are ` +
      `reachable; retry then or, if no other node can have resumed, ${override}`;
  } else if (holder) {
    message =
      `node ${holder} holds the right to resume and did not hand it over in time; resume on ${holder}, or retry ` +
      `when it is reachable; if it is lost, ${override}`;
  } else if (usedBy) {
    message = `node ${usedBy} has already resumed this checkpoint; if that run failed and is safe to repeat, ${override}`;
  }
  return new ResumeRefused(message, thread, !!usedBy && !holder, holder || usedBy);
}
