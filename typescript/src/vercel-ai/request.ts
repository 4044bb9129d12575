// Interprets a request of `useChat`. The page's copy of the chat is not trusted: it contributes only messages of the
// user, and answers to calls that are pending in the stored chat.
import { convertToModelMessages, generateId, isToolUIPart, safeValidateUIMessages, type UIMessage } from "ai";
import { digest } from "../digest.js";
import { same } from "../equality.js";
import { isPlainObject } from "../json.js";
import { type Answer, idsIn, shown, type Turn } from "./conversation.js";
import { type Entry, idRule, isId, type Part, type Parts } from "./layout.js";
import { asksApproval, type Call, hasResult, isPending } from "./parts.js";
import type { Snapshot } from "./stored-chat.js";

const unfinishedStates: unknown[] = ["streaming", "input-streaming", "input-available", "approval-responded"];

/** A request that the adapter answers with an HTTP error. `useChat` shows the message. */
export class Refusal extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

export function outdated(): Refusal {
  return new Refusal(409, "The chat has changed since this page loaded it. Reload the page.");
}

export interface ChatRequest {
  id: string;
  /** The user's messages at the end of the page's copy. */
  questions: UIMessage[];
  /** The assistant message before them. Without questions, the request continues it. */
  previous: UIMessage | undefined;
  /** Whether the page has removed what followed the last question. */
  replaces: boolean;
  /** The answers to that question that the page keeps, if a merge has left several. */
  kept: Set<unknown>;
}

/** What a request adds to the chat, and the answer that its run writes. */
export interface Plan {
  entries: Entry[];
  turn: string;
  answer: string;
  /** The pending calls that the request answers. */
  parts: Parts;
}

export async function parseRequest(body: unknown): Promise<ChatRequest> {
  const {
    id,
    message,
    messages = [message],
    trigger,
    messageId,
  } = isPlainObject(body) ? body : ({} as Record<string, unknown>);
  if (!isId(id)) throw new Refusal(400, `The chat's id must be ${idRule}.`);
  const regenerates = trigger === "regenerate-message";
  const all = [messages].flat().map((each) => (isPlainObject(each) ? each : {}));
  const kept = regenerates ? all.splice(all.findLastIndex(({ role }) => role === "user") + 1) : [];
  const end = all.findLastIndex(({ role }) => role !== "user");
  const questions = end + 1 < all.length ? await validated(all.slice(end + 1)) : [];
  // The SDK's schema refuses some messages that its own pages build, so this one is checked where it is used.
  const before = all[end] as UIMessage | undefined;
  const previous =
    before?.role === "assistant" && Array.isArray(before.parts) && before.parts.every(isPart) ? before : undefined;
  const replaces = regenerates || typeof messageId === "string";
  if (!questions.length && !previous) {
    throw new Refusal(400, "The request must end with a message of the user, or with an answer to continue.");
  }
  return { id, questions, previous, replaces, kept: new Set(kept.map((each) => each.id)) };
}

function isPart(part: unknown): boolean {
  return isPlainObject(part) && typeof part.type === "string" && typeof (part.state ?? "") === "string";
}

/** A stored message that the SDK cannot convert would fail every later turn. */
async function validated(messages: unknown[]): Promise<UIMessage[]> {
  const result = await safeValidateUIMessages({ messages });
  if (result.success && result.data.every(({ id }) => isId(id))) {
    if (await convertToModelMessages(result.data).catch(() => false)) return result.data;
  }
  throw new Refusal(400, "The request contains an invalid message.");
}

/** Whether the page has seen more than this node has received. */
export function isAhead({ questions, previous }: ChatRequest, { entries, turns }: Snapshot): boolean {
  if (!previous) return false;
  const answer = turns.flatMap(({ answers }) => answers).find(({ id }) => id === previous.id);
  if (!answer) return !idsIn(entries).has(previous.id);
  if (!answer.live) return answer.finishedBy !== undefined && previous.parts.length > answer.parts.length;
  const isUnderWay = (part: Part): boolean => "state" in part && unfinishedStates.includes(part.state);
  return !questions.length || !previous.parts.some(isUnderWay);
}

export function planFor(request: ChatRequest, snapshot: Snapshot): Promise<Plan> | Plan {
  return request.questions.length ? asking(request, snapshot) : continuing(request.previous!, snapshot.turns);
}

async function asking({ questions, replaces, kept }: ChatRequest, snapshot: Snapshot): Promise<Plan> {
  const known = idsIn(snapshot.entries);
  const message = questions.at(-1)!;
  const plan = { answer: generateId(), parts: [] };
  if (!known.has(message.id)) {
    // The earlier ones are those whose requests failed.
    const fresh = questions.slice(questions.findLastIndex(({ id }) => known.has(id)) + 1);
    return {
      ...plan,
      turn: message.id,
      entries: fresh.map((each) => ({ type: "question", key: each.id, message: each })),
    };
  }
  const turns = shown(snapshot.turns);
  const index = turns.findIndex(({ question }) => question?.id === message.id && question.role === "user");
  const turn = turns[index];
  if (!turn || !replaces) throw outdated();
  const replaced = turn.answers.map(({ id }) => id).filter((id) => !kept.has(id));
  const keys = [...replaced, ...turns.slice(index + 1).map(({ key }) => key)];
  if (same(turn.question!.parts, message.parts)) return { ...plan, turn: turn.key, entries: [{ type: "drop", keys }] };
  const key = await digest(turn.key, JSON.stringify(message.parts)); // the same edit on two nodes counts once
  const entries: Entry[] = [
    { type: "drop", keys: [turn.key, ...keys] },
    { type: "question", key, message },
  ];
  return { ...plan, turn: key, entries };
}

function continuing(sent: UIMessage, turns: Turn[]): Plan {
  const turn = turns.find(({ answers }) => answers.some(({ id }) => id === sent.id));
  const answer = turn?.answers.find(({ id }) => id === sent.id);
  if (!turn || !answer || answer.live) throw outdated();
  const parts = answeredCalls(answer, sent);
  const repeats = sent.parts.some((part) => isToolUIPart(part) && part.state === "approval-responded");
  const isStale =
    repeats || sent.parts.length < answer.parts.length || answer.parts.some(([, part]) => isPending(part));
  if (!parts.length && isStale) throw outdated();
  return { entries: [], turn: turn.key, answer: answer.id, parts };
}

function answeredCalls(answer: Answer, sent: UIMessage): Parts {
  // Some models reuse call IDs, so equal ones are paired in order.
  const unpaired = sent.parts.filter(isToolUIPart);
  return answer.parts.flatMap(([ref, call]): Parts => {
    if (!isToolUIPart(call)) return [];
    const index = unpaired.findIndex(({ toolCallId }) => toolCallId === call.toolCallId);
    const part = index >= 0 && answered(call, unpaired.splice(index, 1)[0]!);
    return part ? [[ref, part]] : [];
  });
}

/** The name and input of the call remain the stored ones. */
function answered(call: Call, sent: Call): Part | undefined {
  if (!isPending(call) || !sent.state) return undefined;
  let approval;
  if (asksApproval(call)) {
    const { id, approved, reason } = sent.approval ?? {};
    if (id !== call.approval!.id || typeof approved !== "boolean") return undefined;
    approval = { ...call.approval, approved, reason: typeof reason === "string" ? reason : undefined };
    if (!approved || !hasResult(sent)) return { ...call, state: "approval-responded", approval } as Part;
  }
  if (sent.state === "output-available")
    return { ...call, approval, state: sent.state, output: sent.output ?? null } as Part;
  if (sent.state === "output-error")
    return { ...call, approval, state: sent.state, errorText: String(sent.errorText) } as Part;
}
