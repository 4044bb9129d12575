// Pairs each tool call with exactly one result, as model APIs require.
//
// Messages are LangChain objects, or plain objects in OpenAI's format. Some models reuse call IDs, so a call is
// identified by its ID together with the message that makes it.
import { BaseMessage, ToolMessage } from "@langchain/core/messages";
import { NotFound } from "../../errors.js";
import { same } from "../../equality.js";
import { isPlainObject } from "../../json.js";
import { cancelledText, unknownText } from "../../placeholders.js";
import { compareText } from "../threads/layout.js";
import type { Ancestry } from "./ancestry.js";
import { listed } from "./updates.js";

const placeholderTexts: unknown[] = [
  unknownText,
  cancelledText,
  // Threads of 0.3.0 contain this one.
  "No result was recorded for this tool call: the conversation continued before it completed.",
];

export interface Call {
  /** Unique for the other three fields together. */
  key: string;
  channel: string;
  /** The identity of the message that makes the call. */
  message: string;
  id: string;
}

export interface Result {
  message: unknown;
  /** A checkpoint that has it in its state or its writes. */
  at: string;
}

/** A tool call as the model made it. In OpenAI's format, it has `function` in place of `name` and `args`. */
export interface ToolRequest {
  id: string;
  name?: string;
  args?: Record<string, unknown>;
  function?: { name: string; arguments: string };
}

function field(message: unknown, name: string): unknown {
  return typeof message === "object" && message ? (message as Record<string, unknown>)[name] : undefined;
}

export function textField(message: unknown, name: string): string | undefined {
  const value = field(message, name);
  return typeof value === "string" && value ? value : undefined;
}

/** The ID of the call that the message answers. */
export function answeredBy(message: unknown): string | undefined {
  return textField(message, "tool_call_id");
}

/** Excludes other lists of messages, such as a log of tool results. */
export function isConversation(channel: string, value: unknown): value is unknown[] {
  if (!Array.isArray(value)) return false;
  return channel === "messages" || value.some((m) => field(m, "type") === "human" || field(m, "role") === "user");
}

function isPlaceholder(message: unknown): boolean {
  return placeholderTexts.includes(field(message, "content"));
}

function requestsOf(message: unknown, kind = "tool_calls"): ToolRequest[] {
  return listed(field(message, kind)).filter((each): each is ToolRequest => textField(each, "id") !== undefined);
}

/** Yields each message, the calls that it makes, and the nearest call that it answers. */
function* annotated(channel: string, messages: unknown[]): Generator<[unknown, Call[], Call | undefined]> {
  const latest = new Map<string | undefined, Call>();
  const occurrences = new Map<string, number>();
  for (const message of messages) {
    const requests = [...requestsOf(message), ...requestsOf(message, "invalid_tool_calls")];
    let identity = textField(message, "id");
    if (!identity && requests.length) {
      const text = JSON.stringify(requests);
      occurrences.set(text, (occurrences.get(text) ?? 0) + 1);
      identity = `${occurrences.get(text)} ${text}`;
    }
    const calls = [...new Set(requests.map((request) => request.id))].map((id) => {
      const call = { key: JSON.stringify([channel, identity, id]), channel, message: identity!, id };
      latest.set(id, call);
      return call;
    });
    yield [message, calls, latest.get(answeredBy(message))];
  }
}

/** The unanswered calls of the last message that is not a result. */
export function openCalls(channel: string, messages: unknown[]): Call[] {
  let open: Call[] = [];
  for (const [message, calls, answered] of annotated(channel, messages)) {
    if (answeredBy(message)) open = open.filter((call) => call !== answered);
    else open = calls.filter((call) => requestsOf(message).some((request) => request.id === call.id));
  }
  return open;
}

/** The unanswered tool calls in a state. */
export function openRequests(values: unknown): ToolRequest[] {
  return Object.entries(isPlainObject(values) ? values : {}).flatMap(([channel, value]) => {
    if (!isConversation(channel, value)) return [];
    const open = openCalls(channel, value);
    const requests = requestsOf(value.findLast((message) => !answeredBy(message)));
    return requests.filter(({ id }) => open.some((call) => call.id === id));
  });
}

/** The IDs of the calls that the messages at the end of a list, or a single one, answer. */
export function lastResults(value: unknown): string[] {
  const messages = listed(value);
  return messages.slice(messages.findLastIndex((each) => !answeredBy(each)) + 1).map((each) => answeredBy(each)!);
}

/** The distinct results that some checkpoints have for each call. */
export class Results {
  readonly #found = new Map<string, { call: Call; results: Map<string, Result> }>();
  /** The call of each result that has an ID. */
  readonly #owners = new Map<string, Call>();

  /** Collects from the state of the checkpoints in `states`, and from the writes at all checkpoints. */
  constructor(ancestry: Ancestry, states: string[], writes: string[]) {
    const withState = new Set(states);
    for (const at of new Set([...writes, ...states])) {
      try {
        const [values, written] = [ancestry.values(at), ancestry.written(at)];
        for (const [channel, value] of Object.entries(values)) {
          if (isConversation(channel, value)) this.#add(channel, value, withState.has(at) ? 0 : value.length, at, "");
        }
        for (const [attempt, channel, update] of written) {
          const value = values[channel];
          if (!listed(update).some(answeredBy) || !isConversation(channel, value)) continue;
          this.#add(channel, [...value, ...listed(update)], value.length, at, attempt);
        }
      } catch (error) {
        if (!(error instanceof NotFound)) throw error; // otherwise the remains of a thread that was deleted elsewhere
      }
    }
  }

  of(call: Call): Result[] {
    const all = [...(this.#found.get(call.key)?.results.values() ?? [])];
    // A task's write is stored before the reducer gives its message an ID, so each result in a state explains one write.
    const unmatched = all.filter(({ message }) => textField(message, "id"));
    return all.filter(({ message }) => {
      if (textField(message, "id")) return true;
      const match = unmatched.findIndex((each) => same(outcomeOf(each.message), outcomeOf(message)));
      if (match >= 0) unmatched.splice(match, 1);
      return match < 0;
    });
  }

  repeated(): Call[] {
    return [...this.#found.values()].map(({ call }) => call).filter((call) => this.of(call).length > 1);
  }

  /**
   * Returns the messages with one result directly after each call, and the orphaned results. `paused` is the
   * conversation of a branch that continues. If it ends in unanswered calls, these move to the end and stay unanswered.
   * Any other call without a result gets `text`.
   */
  paired(
    channel: string,
    messages: unknown[],
    paused: unknown[] = [],
    text: string = unknownText,
  ): [unknown[], Result[]] {
    const [pending] = openCalls(channel, paused);
    const others: [unknown, Call[]][] = [];
    const answers = new Map<string, { call: Call; position: number; messages: unknown[] }>();
    for (const [message, calls, nearest] of annotated(channel, messages)) {
      const call = this.#owners.get(ownerKey(channel, message)) ?? nearest;
      if (call && !answers.has(call.key)) answers.set(call.key, { call, position: answers.size, messages: [] });
      if (call) answers.get(call.key)!.messages.push(message);
      else others.push([message, calls]);
    }
    const position = (call: Call): number => answers.get(call.key)?.position ?? messages.length;
    const paired: unknown[] = [];
    for (const [message, calls] of others) {
      if (calls.some((call) => call.key === pending?.key)) continue;
      paired.push(message);
      for (const call of calls.sort((a, b) => position(a) - position(b))) {
        const shown = answers.get(call.key)?.messages ?? [];
        const candidates = [...shown, ...this.of(call).map((each) => each.message)];
        answers.delete(call.key);
        candidates.sort((a, b) => compareText(rankOf(a, shown), rankOf(b, shown)));
        paired.push(...(candidates.length ? candidates.slice(0, 1) : placeholders(message, call, text)));
      }
    }
    if (pending) paired.push(...paused.slice(paused.findLastIndex((message) => !answeredBy(message))));
    const orphaned = [...answers.values()].filter(({ call }) => call.message !== pending?.message);
    return [paired, orphaned.flatMap(({ call }) => this.of(call))];
  }

  #add(channel: string, messages: unknown[], start: number, at: string, attempt: string): void {
    let index = 0;
    for (const [message, , nearest] of annotated(channel, messages)) {
      const isNew = index++ >= start;
      if (!nearest) continue;
      let identity = textField(message, "id");
      if (identity && !this.#owners.has(ownerKey(channel, message))) {
        this.#owners.set(ownerKey(channel, message), nearest);
      }
      if (!isNew || isPlaceholder(message)) continue;
      const call = this.#owners.get(ownerKey(channel, message)) ?? nearest;
      if (!this.#found.has(call.key)) this.#found.set(call.key, { call, results: new Map() });
      const { results } = this.#found.get(call.key)!;
      if (!identity) {
        // Equal results differ only in the attempt that wrote them.
        const text = JSON.stringify(message);
        results.delete(text);
        if (!attempt && [...results.values()].some((known) => same(known.message, message))) continue;
        identity = text + attempt;
      }
      if (!results.has(identity)) results.set(identity, { message, at });
    }
  }
}

function outcomeOf(result: unknown): unknown[] {
  return [field(result, "content"), field(result, "status") === "error"];
}

function ownerKey(channel: string, message: unknown): string {
  return JSON.stringify([channel, textField(message, "id")]);
}

/** Prefers a success to an error, and both to a placeholder. The ID breaks ties alike in concurrent merges. */
function rankOf(result: unknown, shown: unknown[]): string {
  const flaws = [isPlaceholder(result), field(result, "status") === "error", !shown.includes(result)];
  return `${flaws.map(Number).join("")}${textField(result, "id") ?? "\uffff"}`;
}

/** The ID is deterministic, so concurrent merges produce the same message. */
function placeholders(message: unknown, call: Call, text: string): unknown[] {
  const request = requestsOf(message).find((each) => each.id === call.id);
  if (!request) return [];
  const fields = { content: text, tool_call_id: call.id };
  if (!BaseMessage.isInstance(message)) return [{ role: "tool", ...fields }];
  return [
    new ToolMessage({ ...fields, name: request.name, status: "error", id: message.id && `${message.id}:${call.id}` }),
  ];
}
