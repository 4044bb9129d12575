// The conversation that a chat's entries represent. Nodes with the same entries derive the same one.
import type { UIMessage, UIMessageChunk } from "ai";
import { type Content, folded, messageOf } from "./chunks.js";
import type { End, Entry, Part, Parts, Start } from "./layout.js";
import { asksApproval, closed, isPending, rank } from "./parts.js";

/** An assistant message. */
export interface Answer extends Content {
  id: string;
  /** For each approval request by its ref, the mint of its right. */
  mints: Map<string, string>;
  /** The run that is writing it, and the content before that run's chunks. */
  live?: { run: string; base: Content };
  /** Its last run, unless that was interrupted. */
  finishedBy?: string;
}

/** The answers of the turn with the key "" precede all questions. */
export interface Turn {
  key: string;
  question?: UIMessage;
  answers: Answer[];
}

/** What a run without an end has streamed. */
export interface Progress {
  chunks: UIMessageChunk[];
  isLive: boolean;
}

/** Returns the turns in the order of the log. Concurrent appends to a log do not interleave. */
export async function turnsOf(entries: Entry[], progress: Map<string, Progress>): Promise<Turn[]> {
  const dropped = new Set(entries.flatMap((entry) => (entry.type === "drop" ? entry.keys : [])));
  const ends = new Map(entries.flatMap((entry) => (entry.type === "end" ? [[entry.run, entry]] : [])));
  const turns = new Map<string, Turn>([["", { key: "", answers: [] }]]);
  const started = new Set<string>();
  for (const entry of entries) {
    if (entry.type === "question" && !turns.has(entry.key) && !dropped.has(entry.key)) {
      turns.set(entry.key, { key: entry.key, question: entry.message, answers: [] });
    } else if (entry.type === "move") {
      for (const turn of entry.keys.map((key) => turns.get(key)))
        if (turn && turns.delete(turn.key)) turns.set(turn.key, turn);
    } else if (
      entry.type === "start" &&
      turns.has(entry.turn) &&
      !dropped.has(entry.answer) &&
      !started.has(entry.run)
    ) {
      started.add(entry.run);
      const { answers } = turns.get(entry.turn)!;
      let answer = answers.find(({ id }) => id === entry.answer);
      if (!answer) answers.push((answer = { id: entry.answer, parts: [], mints: new Map() }));
      await addRun(answer, entry, ends.get(entry.run), progress.get(entry.run));
    }
  }
  return withDistinctIds([...turns.values()]);
}

async function addRun(
  answer: Answer,
  start: Start,
  end: End | undefined,
  progress: Progress | undefined,
): Promise<void> {
  const base = { parts: merged(answer.parts, start.parts), metadata: answer.metadata };
  const { parts, metadata } = end ?? (await folded(start.run, base, progress?.chunks ?? []));
  const isLive = !end && progress?.isLive;
  answer.parts = merged(base.parts, end || isLive ? parts : closed(merged(start.parts, parts)));
  answer.metadata = metadata ?? answer.metadata;
  answer.finishedBy = end && !end.interrupted ? start.run : undefined;
  if (isLive) answer.live = { run: start.run, base };
  if (end?.mint) for (const [ref, part] of parts) if (asksApproval(part)) answer.mints.set(ref, end.mint);
}

export function merged(parts: Parts, updates: Parts): Parts {
  const all = new Map(parts);
  for (const [ref, part] of updates) if (rank(part) >= rank(all.get(ref) ?? part)) all.set(ref, part);
  return [...all];
}

/** Concurrent edits of a message both stay, but a page needs unique IDs. */
function withDistinctIds(turns: Turn[]): Turn[] {
  const ids = new Set<string>();
  for (const turn of turns) {
    if (!turn.question) continue;
    if (ids.has(turn.question.id)) turn.question = { ...turn.question, id: turn.key };
    ids.add(turn.question.id);
  }
  return turns;
}

/** The SDK continues only the last step of the last message. This puts the steps with a selected part there. */
export function withLast(turns: Turn[], isSelected: (part: Part, ref: string) => boolean): Turn[] {
  const hasSelected = (parts: Parts): boolean => parts.some(([ref, part]) => isSelected(part, ref));
  const isInAnswer = ({ parts }: Answer): boolean => hasSelected(parts);
  const arranged = (answer: Answer): Answer => ({ ...answer, parts: last(stepsOf(answer.parts), hasSelected).flat() });
  return last(turns, ({ answers }) => answers.some(isInAnswer)).map((turn) =>
    turn.answers.some(isInAnswer) ? { ...turn, answers: last(turn.answers, isInAnswer).map(arranged) } : turn,
  );
}

/** The order that the user sees. */
export function shown(turns: Turn[]): Turn[] {
  return withLast(turns, isPending);
}

export function last<T>(items: T[], isLast: (item: T) => boolean): T[] {
  return [...items.filter((item) => !isLast(item)), ...items.filter(isLast)];
}

function stepsOf(parts: Parts): Parts[] {
  const steps: Parts[] = [];
  for (const entry of parts) {
    if (!steps.length || entry[1].type === "step-start") steps.push([]);
    steps.at(-1)!.push(entry);
  }
  return steps;
}

export function messagesOf(turns: Turn[]): UIMessage[] {
  return turns.flatMap(({ question, answers }) => [
    ...(question ? [question] : []),
    ...answers
      .filter(({ parts }) => parts.some(([, part]) => part.type !== "step-start"))
      .map((answer) => messageOf(answer.id, answer)),
  ]);
}

/** The IDs of all messages that the chat has ever had. */
export function idsIn(entries: Entry[]): Set<string> {
  return new Set(
    entries.flatMap((entry) =>
      entry.type === "question" ? [entry.key] : entry.type === "start" ? [entry.answer] : [],
    ),
  );
}
