// The results that the adapters give a model for tool calls that have none (docs/concepts/agent-state.md).

export const unknownText: string =
  "The outcome of this call is unknown: it may have taken effect. Do not repeat it; tell the user that it needs to " +
  "be checked.";
export const cancelledText = "This call was waiting for approval when the conversation continued, and was cancelled.";
