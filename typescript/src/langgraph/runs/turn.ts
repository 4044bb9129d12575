// Prepares a thread for new input, which discards its pending tasks.
import { Conflict } from "../../errors.js";
import { isPlainObject } from "../../json.js";
import { cancelledText, unknownText } from "../../placeholders.js";
import { Merger } from "../merge/merger.js";
import { answeredBy } from "../merge/tool-calls.js";
import { listed } from "../merge/updates.js";
import { doubtsAt } from "../recovery/doubts.js";
import type { Found } from "../threads/reader.js";
import { atHolder } from "./claim.js";
import type { Pause } from "./head.js";
import type { Lease } from "./lease.js";
import { ResumeRefused } from "./resume.js";

const cancelMs = 1000;

/** Gives the open tool calls results, and returns the checkpoint to start from. */
export async function closeCalls(lease: Lease, input: unknown, newest: Found | undefined): Promise<Found | undefined> {
  const { head } = lease;
  const values = isPlainObject(input) ? Object.values(input) : [input];
  const answered = new Set(values.flatMap(listed).map(answeredBy));
  for (let closed; newest && newest.record.id !== closed;) {
    const pause = await head.pauseAt(newest);
    if (!pause.hasTasks) break;
    let text: Promise<string> | undefined;
    await new Merger(head.graph, head.thread).closeCalls(answered, () => (text ??= cancel(lease, pause)));
    [closed, newest] = [pause.id, await head.reader.find(head.thread, "")];
  }
  return newest;
}

/** Returns the result of the open calls. They are cancelled only if no node can still approve them. */
async function cancel(lease: Lease, pause: Pause): Promise<string> {
  const { head } = lease;
  const right = head.right(pause.id);
  const seen = await right.observe();
  if (seen.usedBy || seen.isApproved) return unknownText;
  const isWaiting = pause.isBreakpoint || (pause.interrupts.length && !(await doubtsAt(head, pause, seen)).nodes.size);
  if (!isWaiting) return unknownText;
  if (!seen.amount) {
    // Another run may have removed the right by writing a child since the pause was read.
    return seen.ends.includes(pause.found!.ends[0]!) ? cancelledText : unknownText;
  }
  if (!head.settings.resumeOnce) return cancelledText;
  await lease.findNode();
  const spend = () =>
    right.spend(seen, {}, { node: lease.node, run: "cancelled", term: lease.term(), isApproved: false });
  try {
    await atHolder(lease, right, false, spend, performance.now() + Math.min(cancelMs, head.settings.resumeTimeoutMs));
    return cancelledText;
  } catch (error) {
    if (error instanceof Conflict || error instanceof ResumeRefused) return unknownText;
    throw error;
  }
}
