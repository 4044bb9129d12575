import { createUIMessageStreamResponse, type UIMessage, type UIMessageChunk, validateUIMessages } from "ai";
import type { Operation } from "../data/ref.js";
import { checkedMs, invalid } from "../errors.js";
import { OffloadingSpace, type OffloadOptions } from "../offloading.js";
import { assign, batches, remove } from "../operations.js";
import type { Space } from "../space.js";
import { ChatSpace } from "./chat-space.js";
import { messageOf, replayOf } from "./chunks.js";
import { idsIn, messagesOf, shown, turnsOf } from "./conversation.js";
import { type Generate, generating } from "./generation.js";
import { type Entry, idRule, isId, Paths, userPath } from "./layout.js";
import { openRun } from "./opening.js";
import { finished } from "./parts.js";
import { parseRequest, Refusal } from "./request.js";
import { type Snapshot, stopping, StoredChat } from "./stored-chat.js";

export interface ChatsOptions extends OffloadOptions {
  /** A chat expires this long after it was last written. */
  ttlMs?: number;
  /** An answer counts as interrupted if its server has not written for this long. The default is 15 s. */
  leaseMs?: number;
  /** Keeps a serverless function alive until its answer is stored. In Next.js, pass `after`. */
  waitUntil?: (done: Promise<void>) => void;
  /** Receives the errors that occur after the response has begun. The default is `console.error`. */
  onError?: (error: unknown) => void;
}

export interface ChatSummary {
  id: string;
  /** The title of `rename`, or else the beginning of the user's first message. */
  title: string;
  updatedAt: Date;
}

export interface ChatPage {
  chats: ChatSummary[];
  /** The `cursor` of the next page, if there is one. */
  next: string | undefined;
}

type Summaries = Record<string, { updated?: number; preview?: string; title?: string } | null>;

/** The chats of one user. No chat ID reaches those of another user. Creating one sends no request. */
export class RejoinChats<Message extends UIMessage = UIMessage> {
  readonly #user: string;
  readonly #path: string;
  readonly #space: Space;
  readonly #options: ChatsOptions & { leaseMs: number };

  constructor(userId: string, space: Space, options: ChatsOptions = {}) {
    this.#user = userId;
    this.#path = userPath(userId);
    this.#space = new ChatSpace(new OffloadingSpace(space, options).scoped(this.#path), options);
    const ttlMs = options.ttlMs === undefined ? undefined : checkedMs(options.ttlMs, "ttlMs", 1);
    this.#options = { ...options, ttlMs, leaseMs: checkedMs(options.leaseMs ?? 15_000, "leaseMs", 1000) };
  }

  /**
   * Answers the POST of `useChat`, whose parsed body is `body`. It stores the user's message or approvals, and then
   * calls `generate`. A request that is invalid, outdated or must wait for another node gets 400, 409 or 503.
   */
  async respond(body: unknown, generate: Generate<Message>): Promise<Response> {
    const { leaseMs, waitUntil, onError = console.error } = this.#options;
    try {
      const request = await parseRequest(body);
      const chat = this.#chat(request.id);
      const run = await openRun(chat, request, leaseMs);
      const options = { chatId: request.id, messageId: run.start.answer, abortSignal: run.recording.stopped };
      const source = () => generate({ ...options, messages: run.messages as Message[] });
      const [stream, done] = generating(chat, run, source, onError);
      waitUntil?.(done);
      return createUIMessageStreamResponse({ stream });
    } catch (error) {
      if (error instanceof Refusal) return new Response(error.message, { status: error.status });
      throw error;
    }
  }

  /** Answers the GET with which `useChat` resumes. It replays the current answer from its beginning, or is 204. */
  async resume(chatId: string): Promise<Response> {
    const chat = this.#chat(chatId);
    const runs = await chat.runs();
    const answers = runs.length ? shown((await chat.read()).turns).flatMap((turn) => turn.answers) : [];
    // An answer that has just finished may have been incomplete when the page loaded the messages.
    const answer =
      answers.findLast(({ live }) => live) ?? answers.slice(-1).find((each) => runs.includes(each.finishedBy!));
    if (!answer) return new Response(null, { status: 204 });
    const cancelled = new AbortController();
    const rest = answer.live && chat.follow(answer.live.run, cancelled.signal);
    const stream = new ReadableStream<UIMessageChunk>({
      start: (page) =>
        replayOf(messageOf(answer.id, answer.live?.base ?? answer)).forEach((chunk) => page.enqueue(chunk)),
      async pull(page) {
        const next = await rest?.next();
        if (cancelled.signal.aborted) return;
        if (!next || next.done) page.close();
        else for (const chunk of next.value) page.enqueue(chunk);
      },
      cancel: () => cancelled.abort(),
    });
    return createUIMessageStreamResponse({ stream });
  }

  /** Asks the servers that are answering in the chat to stop. They store what they have. */
  async stop(chatId: string): Promise<void> {
    const runs = await this.#chat(chatId).runs();
    if (runs.length) await this.#space.apply(stopping(runs, "stop"), { idempotent: true });
  }

  /** Returns the chat's messages, including an unfinished answer. A chat that does not exist has none. */
  async messages(chatId: string): Promise<Message[]> {
    return messagesOf(shown((await this.#chat(chatId).read()).turns)) as Message[];
  }

  /** Adds messages of any role, without calling a model. It skips those whose IDs the chat has had. */
  async append(chatId: string, messages: Message[]): Promise<void> {
    const chat = this.#chat(chatId);
    if (messages?.length !== 0) await validateUIMessages({ messages });
    if (!messages.every(({ id }) => isId(id))) throw invalid(`each id must be ${idRule}`, "messages");
    const snapshot = await chat.read();
    const known = idsIn(snapshot.entries);
    const entries: Entry[] = [];
    let turn = snapshot.turns.at(-1)!.key;
    for (const message of messages) {
      const { id, role, metadata } = message;
      if (known.has(id)) continue;
      known.add(id);
      if (role === "assistant") {
        const parts = finished(message.parts.map((part, index) => [`${id} ${index}`, part]));
        entries.push({ type: "start", run: id, turn, answer: id, parts: [] });
        entries.push({ type: "end", run: id, parts, metadata, mint: await chat.mint(parts) });
      } else {
        entries.push({ type: "question", key: (turn = id), message });
      }
    }
    await this.#add(chat, snapshot, entries);
  }

  /** Hides messages from the page and the model. A message of the user takes its answers with it. */
  async remove(chatId: string, messageIds: string[]): Promise<void> {
    const chat = this.#chat(chatId);
    const snapshot = await chat.read();
    const ids = new Set<string | undefined>(messageIds);
    const keys = snapshot.turns.flatMap(({ key, question, answers }) =>
      ids.has(question?.id) ? [key] : answers.map(({ id }) => id).filter((id) => ids.has(id)),
    );
    await this.#add(chat, snapshot, keys.length ? [{ type: "drop", keys }] : []);
  }

  /** Returns one page of the user's chats, the most recently continued first. */
  async list({ limit = 100, cursor }: { limit?: number; cursor?: string } = {}): Promise<ChatPage> {
    if (!Number.isInteger(limit) || limit < 1) throw invalid("expected a positive integer", "limit");
    const [found = {}] = await this.#space.read({ path: this.#path, each: { path: "/summary" } });
    const rest = Object.entries(found as Summaries)
      .flatMap(([id, summary]) => (summary?.updated ? [{ ...summary, id, at: `${summary.updated}-${id}` }] : []))
      .filter(({ at }) => !cursor || at < cursor)
      .sort((one, other) => (one.at < other.at ? 1 : -1));
    const chats = rest
      .slice(0, limit)
      .map(({ id, title, preview = "", updated }) => ({ id, title: title ?? preview, updatedAt: new Date(updated!) }));
    return { chats, next: rest.length > limit ? rest[limit - 1]!.at : undefined };
  }

  async rename(chatId: string, title: string): Promise<void> {
    if (typeof title !== "string") throw invalid("expected a string", "title");
    const chat = this.#chat(chatId);
    await this.#space.apply([assign(`${chat.paths.summary}/register:title`, title), ...chat.renewal()], {
      idempotent: true,
    });
  }

  /** Removes the chat and stops its answers. A turn that another node adds concurrently remains. */
  async delete(chatId: string): Promise<void> {
    const chat = this.#chat(chatId);
    await this.#space.apply([...stopping(await chat.runs(), "delete"), remove(chat.paths.chat)], { idempotent: true });
  }

  /** Like `delete`, but all members also destroy the chat's history and attachments. */
  async erase(chatId: string): Promise<void> {
    const chat = this.#chat(chatId);
    await this.#erase(chat.paths.chat, await chat.runs());
  }

  /** Erases all chats of the user, including deleted and expired ones that are still in the history. */
  async eraseUser(): Promise<void> {
    const [runs = {}] = await this.#space.read({ path: this.#path, each: { path: "/runs", as: "names" } });
    await this.#erase(
      this.#path,
      Object.values(runs as Record<string, string[] | null>).flatMap((names) => names ?? []),
    );
  }

  async #erase(path: string, runs: string[]): Promise<void> {
    if (runs.length) await this.#space.apply(stopping(runs, "erase"), { idempotent: true });
    await this.#space.call("erase", { path, ...this.#space.commitFields() });
  }

  async #add(chat: StoredChat, snapshot: Snapshot, entries: Entry[]): Promise<void> {
    if (!entries.length) return;
    const turns = await turnsOf([...snapshot.entries, ...entries], snapshot.progress);
    const bytesOf = (operation: Operation): number => new TextEncoder().encode(JSON.stringify(operation)).length;
    for (const batch of batches(chat.additions(entries, turns), undefined, bytesOf)) {
      await this.#space.apply(batch, { idempotent: true });
    }
  }

  #chat(id: string): StoredChat {
    return new StoredChat(this.#space, new Paths(this.#user, id), this.#options.ttlMs);
  }
}
