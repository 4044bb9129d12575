// Converts between messages and the chunks of the SDK's UI message stream.
import { getToolName, isToolUIPart, readUIMessageStream, type UIMessage, type UIMessageChunk } from "ai";
import { same } from "../equality.js";
import type { Parts } from "./layout.js";
import type { Call } from "./parts.js";

export interface Content {
  parts: Parts;
  metadata?: unknown;
}

export function messageOf(id: string, { parts, metadata }: Content): UIMessage {
  return { id, role: "assistant", ...(metadata !== undefined && { metadata }), parts: parts.map(([, part]) => part) };
}

/** Returns the metadata after a run's chunks, and the parts that they add to `base` or change in it. */
export async function folded(run: string, base: Content, chunks: UIMessageChunk[]): Promise<Content> {
  const stream = new ReadableStream<UIMessageChunk>({
    start(controller) {
      for (const chunk of withDeltasJoined(chunks)) controller.enqueue(chunk);
      controller.close();
    },
  });
  let message = structuredClone(messageOf("", base));
  for await (message of readUIMessageStream({ message, stream }));
  const parts: Parts = message.parts.map((part, index) => [base.parts[index]?.[0] ?? `${run} ${index}`, part]);
  return { parts: parts.filter(([, part], index) => !same(part, base.parts[index]?.[1])), metadata: message.metadata };
}

/** The SDK copies the message for each chunk, and parses a tool's partial input again. */
function withDeltasJoined(chunks: UIMessageChunk[]): UIMessageChunk[] {
  const joined: UIMessageChunk[] = [];
  for (const chunk of chunks) {
    const last = joined.at(-1);
    if (chunk.type === "start") {
      joined.push({ ...chunk, messageId: undefined });
    } else if ("delta" in chunk && last?.type === chunk.type && last.id === chunk.id) {
      Object.assign(last, chunk, { delta: last.delta + chunk.delta });
    } else if ("inputTextDelta" in chunk && last?.type === chunk.type && last.toolCallId === chunk.toolCallId) {
      last.inputTextDelta += chunk.inputTextDelta;
    } else {
      joined.push({ ...chunk });
    }
  }
  return joined;
}

/** The chunks from which a page rebuilds a message. A resumed stream replaces the page's copy. */
export function replayOf({ id, metadata, parts }: UIMessage): UIMessageChunk[] {
  const chunks = parts.flatMap((part, index): object[] => {
    if (isToolUIPart(part)) return replayOfCall(part);
    if (part.type === "step-start") return [{ type: "start-step" }];
    if (part.type !== "text" && part.type !== "reasoning") return [part];
    const id = (part as { id?: string }).id ?? `replay-${index}`;
    return [
      { type: `${part.type}-start`, id, providerMetadata: part.providerMetadata },
      { type: `${part.type}-delta`, id, delta: part.text },
      { type: `${part.type}-end`, id },
    ];
  });
  return [{ type: "start", messageId: id, messageMetadata: metadata }, ...(chunks as UIMessageChunk[])];
}

/** Only a call that still waits for the page triggers its `onToolCall`, or its buttons for approval. */
function replayOfCall(call: Call): object[] {
  const { toolCallId, input, state, approval, title, toolMetadata, providerExecuted } = call;
  const header = { toolCallId, toolName: getToolName(call), title, toolMetadata, providerExecuted };
  const start = { ...header, dynamic: call.type === "dynamic-tool", providerMetadata: call.callProviderMetadata };
  if (state === "input-available") return [{ type: "tool-input-available", ...start, input }];
  const chunks: object[] = [
    { type: "tool-input-start", ...start },
    { type: "tool-input-delta", toolCallId, inputTextDelta: JSON.stringify(input) ?? "" },
  ];
  if (approval && !approval.approved) {
    const { id, descriptor, requestReason } = approval as Record<string, unknown>; // AI SDK 6 has no reason
    const request = { approvalId: id, approvalDescriptor: descriptor, reason: requestReason };
    chunks.push({ type: "tool-approval-request", toolCallId, ...request });
  }
  if (state.startsWith("output-")) {
    chunks.push({ type: `tool-${state}`, toolCallId, output: call.output, errorText: call.errorText });
  }
  return chunks;
}
