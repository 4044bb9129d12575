import type { RunnableConfig } from "@langchain/core/runnables";
import { RejoinError } from "../../errors.js";

/** A part of a branch that is missing from the merged state. It remains readable at `config`. */
export interface Unjoined {
  /** `undefined` if the branch had not finished. `value` then contains the names of its next nodes. */
  channel: string | undefined;
  value: unknown;
  reason: string;
  config: RunnableConfig;
}

/** A tool call that was answered more than once. The merged conversation keeps one result. */
export interface Repeated {
  toolCallId: string;
  name: string | undefined;
  /** The tool messages of all attempts, including errors and rejections. */
  results: unknown[];
}

/** The result of `merge`. All arrays are empty if there was nothing to join or report. */
export interface Merged {
  ends: RunnableConfig[];
  unjoined: Unjoined[];
  repeated: Repeated[];
}

export function logMerge(thread: string, { unjoined }: Merged): void {
  for (const { channel, value, reason } of unjoined) {
    // The values of channels are user data, and stay out of the log.
    console.warn(`rejoin: thread ${JSON.stringify(thread)}: ${channel ?? JSON.stringify(value)}: ${reason}`);
  }
}

/** The thread has branches that only its graph can merge. The run has not continued. */
export class UnmergedBranches extends RejoinError {
  override name = "UnmergedBranches";
}

export function unmerged(thread: string, cause: string): UnmergedBranches {
  const advice = "wrap the compiled graph in autoMerge from rejoin/langgraph, which merges them";
  const message = `the thread has concurrent branches, and ${cause}; ${advice}`;
  return new UnmergedBranches("unmerged_branches", message, `thread ${thread}`);
}
