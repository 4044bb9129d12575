// The stored form of chats. This is a format: it only ever grows.
//
//   /ai-sdk/users/USER/CHAT/entries           log               the JSON text of each `Entry`
//   /ai-sdk/users/USER/CHAT/summary           map               `updated` (max register), `preview` and `title`
//   /ai-sdk/users/USER/CHAT/rights/MINT/REF   map               `rejoin.handover`, a bounded counter: 1 until REF is answered
//   /ai-sdk/users/USER/CHAT/runs/RUN/lines    log               the JSON text of each `Line`; expires after the run
//   /ai-sdk/users/USER/CHAT/runs/RUN/writes   max register      counts the writes to `lines`
//   /ai-sdk/stops/RUN                         register          a `Stop`
//
// An entry or a line that is stored twice counts once, so a writer can repeat it on any node.
import type { UIMessage, UIMessageChunk } from "ai";
import { escape } from "../data/paths.js";
import type { Operation } from "../data/ref.js";
import { invalid } from "../errors.js";

export type Part = UIMessage["parts"][number];

/** Parts by their refs. A ref names the run that created the part, and stays when a later run updates it. */
export type Parts = [ref: string, part: Part][];

/** A message of the user or the system, which begins a turn. Its edits have the same ID, and other keys. */
export interface Question {
  type: "question";
  key: string;
  message: UIMessage;
}

/** A run begins or continues an assistant message. `parts` contains the approvals and outputs that the page sent. */
export interface Start {
  type: "start";
  run: string;
  turn: string;
  answer: string;
  parts: Parts;
}

/** The parts that a run added or changed. `mint` locates the rights of its approval requests. */
export interface End {
  type: "end";
  run: string;
  parts: Parts;
  metadata?: unknown;
  interrupted?: boolean;
  mint?: string;
}

/** `drop` hides turns and answers, and `move` puts turns last. */
export type Entry = Question | Start | End | { type: "drop" | "move"; keys: string[] };

/** The chunks of a run from the index `at` on. The run counts as dead after the time `lease`. */
export interface Line {
  at: number;
  chunks: UIMessageChunk[];
  lease: number;
  last?: boolean;
}

/** The user stopped the run, or destroyed its chat. */
export type Stop = "stop" | "delete" | "erase";

const idLengthMax = 256;
export const idRule: string = `a string of 1 to ${idLengthMax} characters`;

export function isId(id: unknown): id is string {
  return typeof id === "string" && id.length > 0 && id.length <= idLengthMax && !/\p{Surrogate}/u.test(id);
}

export function userPath(user: string): string {
  if (!isId(user)) throw invalid(`expected ${idRule}`, "userId");
  return `/ai-sdk/users/map:${escape(user)}`;
}

export function stopPath(run: string): string {
  return `/ai-sdk/stops/register:${escape(run)}`;
}

export class Paths {
  readonly chat: string;
  readonly entries: string;
  readonly summary: string;
  readonly runs: string;

  constructor(user: string, chat: string) {
    if (!isId(chat)) throw invalid(`expected ${idRule}`, "chatId");
    this.chat = `${userPath(user)}/map:${escape(chat)}`;
    this.entries = `${this.chat}/log:entries`;
    this.summary = `${this.chat}/summary`;
    this.runs = `${this.chat}/runs`;
  }

  run(run: string): string {
    return `${this.runs}/map:${escape(run)}`;
  }

  lines(run: string): string {
    return `${this.run(run)}/log:lines`;
  }

  writes(run: string): string {
    return `${this.run(run)}/max_register:writes`;
  }

  right(mint: string, ref: string): string {
    return `${this.chat}/rights/map:${escape(mint)}/map:${escape(ref)}/bounded_counter:rejoin.handover`;
  }

  push(entry: Entry): Operation {
    return { op: "push", path: this.entries, value: JSON.stringify(entry) };
  }
}
