// An application on the Vercel AI SDK: a scripted model, a server, and the pages that `useChat` drives.
import { AbstractChat, convertToModelMessages, DefaultChatTransport, stepCountIs, streamText, tool } from "ai";
import { MockLanguageModelV3 } from "ai/test";
import { RejoinChats } from "rejoin/vercel-ai";
import { z } from "zod";
import { cancelledText, unknownText } from "../../src/placeholders.js";

const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } };
let callCount = 0;

/** The rules of the model APIs: each call is followed by exactly one result, and the model speaks next. */
function checkPrompt(prompt) {
  const fail = (rule) => {
    throw new Error(`${rule}: ${JSON.stringify(prompt)}`);
  };
  const idsOf = (message, type) =>
    (message?.content ?? []).filter((part) => part.type === type).map((part) => part.toolCallId);
  for (const [index, message] of prompt.entries()) {
    if (message.role === "system") continue;
    if (!message.content.length || message.content.some((part) => part.text === "")) fail("empty content");
    const [calls, results] = [idsOf(message, "tool-call"), idsOf(prompt[index + 1], "tool-result")];
    if (calls.sort().join() !== results.sort().join()) fail("calls and results differ");
  }
  if (prompt.at(-1).role === "assistant") fail("the prompt ends with an answer");
}

/** Calls the tools that the user's message names, and then replies. */
function defaultScript(prompt) {
  const { role, content } = prompt.at(-1);
  if (role === "tool") return ["done"];
  const names = content[0].text.split(" ").filter((word) => ["pay", "locate", "search"].includes(word));
  return names.length ? names.map((call) => ({ call })) : [`re ${content[0].text}`];
}

/** A script returns texts, calls such as `{ call: "pay" }`, and promises for which the stream waits. */
async function* streamOf(steps) {
  let isInText = false;
  for (const step of steps) {
    if (typeof step === "string") {
      if (!isInText) yield { type: "text-start", id: "t" };
      isInText = true;
      yield { type: "text-delta", id: "t", delta: step };
    } else if (step.call) {
      yield { type: "tool-call", toolCallId: step.id ?? `c${++callCount}`, toolName: step.call, input: '{"sum":9}' };
    } else {
      await step;
    }
  }
  if (isInText) yield { type: "text-end", id: "t" };
  yield { type: "finish", finishReason: { unified: steps.some((step) => step.call) ? "tool-calls" : "stop" }, usage };
}

export function gate() {
  let open;
  return Object.assign(new Promise((resolve) => (open = resolve)), { open });
}

export class Server {
  script = defaultScript;
  /** The IDs of the calls of `pay` that have run. */
  payments = [];
  /** Delays the result of `pay`. */
  bank = undefined;
  prompts = [];
  signals = [];
  errors = [];
  #answers = [];

  constructor(space, options) {
    const waitUntil = (done) => this.#answers.push(done);
    this.chats = new RejoinChats("ada", space, { waitUntil, onError: (error) => this.errors.push(error), ...options });
  }

  /** `pay` needs an approval, `locate` runs in the page, and `search` runs at once. */
  generate = async ({ messages, abortSignal }) => {
    const inputSchema = z.object({ sum: z.number() });
    const pay = async (_, { toolCallId }) => (this.payments.push(toolCallId), await this.bank, "paid");
    const tools = {
      pay: tool({ inputSchema, needsApproval: true, execute: pay }),
      locate: tool({ inputSchema }),
      search: tool({ inputSchema, execute: () => "found" }),
    };
    const doStream = ({ prompt }) => {
      checkPrompt(prompt);
      this.prompts.push(prompt);
      return { stream: ReadableStream.from(streamOf(this.script(prompt))) };
    };
    this.signals.push(abortSignal);
    return streamText({
      model: new MockLanguageModelV3({ doStream }),
      messages: await convertToModelMessages(messages),
      tools,
      stopWhen: stepCountIs(5),
      abortSignal,
      onError: ({ error }) => this.errors.push(error),
    }).toUIMessageStream();
  };

  respond = (body) => this.chats.respond(body, this.generate);

  /** Waits until all answers are stored. */
  idle = () => Promise.all(this.#answers);

  texts = async (id = "trip") => textsOf(await this.chats.messages(id));

  async page(id = "trip", options = {}) {
    const page = new Page({
      id,
      messages: await this.chats.messages(id),
      transport: new DefaultChatTransport({
        fetch: (_, { method, body }) =>
          method === "GET" ? page.server.chats.resume(id) : page.server.respond(JSON.parse(body)),
      }),
      ...options,
    });
    return Object.assign(page, { server: this });
  }
}

class Page extends AbstractChat {
  constructor({ messages, ...options }) {
    const state = {
      status: "ready",
      messages,
      snapshot: (value) => structuredClone(value),
      pushMessage: (message) => (state.messages = [...state.messages, structuredClone(message)]),
      replaceMessage: (index, message) => (state.messages = state.messages.with(index, structuredClone(message))),
    };
    super({ ...options, state });
  }

  get texts() {
    return textsOf(this.messages);
  }

  say = (text) => this.sendMessage({ text });

  /** Answers the pending calls of the last message. */
  async answer(approved = true) {
    for (const { state, approval, toolCallId } of this.lastMessage.parts) {
      if (state === "approval-requested") await this.addToolApprovalResponse({ id: approval.id, approved });
      if (state === "input-available") await this.addToolOutput({ tool: "locate", toolCallId, output: "Oslo" });
    }
    await this.sendMessage();
  }
}

/** One text for each part. A call is its result, or else its state. */
export function textsOf(messages) {
  const short = { [unknownText]: "unknown", [cancelledText]: "cancelled" };
  return messages
    .flatMap(({ parts }) => parts)
    .map((part) => part.text ?? part.output ?? part.errorText ?? part.approval?.reason ?? part.state)
    .filter((text) => text !== undefined)
    .map((text) => short[text] ?? text);
}
