// The states of tool calls, and the repairs that make an unfinished message valid for a model.
import { type DynamicToolUIPart, isToolUIPart, type ToolUIPart } from "ai";
import { cancelledText, unknownText } from "../placeholders.js";
import type { Part, Parts } from "./layout.js";

export type Call = ToolUIPart | DynamicToolUIPart;

/** Whether the part is a call that waits for the page: for an approval, or for the output of a tool that runs there. */
export function isPending(part: Part): boolean {
  if (!isToolUIPart(part)) return false;
  return part.state === "approval-requested" || (part.state === "input-available" && !part.providerExecuted);
}

export function asksApproval(part: Part): boolean {
  return isToolUIPart(part) && part.state === "approval-requested";
}

export function hasResult(call: Call): boolean {
  return call.state.startsWith("output-") && !(call.state === "output-available" && call.preliminary);
}

/** Of two versions of a part, the one with the higher rank is shown. */
export function rank(part: Part): number {
  if (!isToolUIPart(part)) return 0;
  if (!hasResult(part)) return part.state === "approval-responded" || part.state === "output-available" ? 1 : 0;
  if (part.state === "output-denied") return 2;
  if (part.state === "output-error") return part.errorText === unknownText ? 3 : 4;
  return 5;
}

export function withUnknownOutcome(call: Call): Part {
  const approval = call.approval?.approved ? call.approval : undefined;
  const cleared = { output: undefined, preliminary: undefined };
  return { ...call, ...cleared, approval, state: "output-error", errorText: unknownText } as Part;
}

/** Ends what is open in parts that no run will continue. Model APIs refuse empty texts and unsigned reasoning. */
export function closed(parts: Parts): Parts {
  return parts.flatMap(([ref, part]): Parts => {
    if (part.type === "text") {
      return part.state !== "streaming" ? [[ref, part]] : part.text ? [[ref, { ...part, state: "done" }]] : [];
    }
    if (part.type === "reasoning" && part.state === "streaming") return [];
    if (!isToolUIPart(part) || hasResult(part)) return [[ref, part]];
    if (part.state === "input-streaming") return [];
    if (!part.approval || part.approval.approved) return [[ref, withUnknownOutcome(part)]];
    const approval = asksApproval(part) ? { ...part.approval, approved: false, reason: cancelledText } : part.approval;
    return [[ref, { ...part, state: "output-denied", approval } as Part]];
  });
}

/** Like `closed`, for a run that ended normally: the page or the provider can still answer its calls. */
export function finished(parts: Parts): Parts {
  const staysOpen = (part: Part): boolean =>
    isToolUIPart(part) && (asksApproval(part) || part.state === "input-available");
  return parts.flatMap((entry) => (staysOpen(entry[1]) ? [entry] : closed([entry])));
}
