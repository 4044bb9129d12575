import type { RunnableConfig } from "@langchain/core/runnables";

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
