// A three-way merge of message lists, by message ID.
//
// Replaying updates is not enough for messages: a summarizer replaces the whole list, and a subgraph returns the whole
// list, so either would insert the shared history again.
import { BaseMessage } from "@langchain/core/messages";
import { same } from "../../equality.js";
import type { Stored } from "../threads/layout.js";
import type { Ancestry } from "./ancestry.js";

export type ById = Map<string, BaseMessage>;

export function byId(value: unknown): ById {
  const messages: unknown[] = Array.isArray(value) ? value : [];
  return new Map(messages.flatMap((each) => (BaseMessage.isInstance(each) && each.id ? [[each.id, each]] : [])));
}

export function hasUniqueIds(value: unknown): value is BaseMessage[] {
  return Array.isArray(value) && byId(value).size === value.length;
}

/** A branch's messages, and the edits that it has made since the fork. */
export class Branch {
  messages: ById;
  /** Includes messages that were removed again, but no substitutes. */
  readonly added: ById = new Map();
  /** Removed without a substitute. */
  readonly deleted: Set<string> = new Set();
  /** Summaries and copies of removed messages. */
  readonly substitutes: Set<string> = new Set();
  /** Their place is inside the history, not at its end. */
  readonly inserted: Set<string> = new Set();
  /** The order in which the steps added messages. */
  readonly positions: Map<string, number> = new Map();

  constructor(ancestry: Ancestry, channel: string, value: unknown, steps: Stored[]) {
    this.messages = byId(value);
    for (const [before, after, substitutes] of changes(ancestry, channel, steps)) {
      const areInserted = substitutes.some((id) => isSummaryOrCopy(after.get(id)!, [...before.values()]));
      for (const id of substitutes) this.substitutes.add(id);
      for (const id of [...newIds(before, after)[0], ...(areInserted ? substitutes : [])]) this.inserted.add(id);
      for (const [id, message] of after) {
        if (before.has(id)) continue;
        this.positions.set(id, this.positions.size);
        if (!substitutes.includes(id)) this.added.set(id, message);
      }
      if (!substitutes.length) for (const id of before.keys()) if (!after.has(id)) this.deleted.add(id);
    }
  }

  get summary(): BaseMessage[] {
    return [...this.messages].filter(([id]) => this.substitutes.has(id)).map(([, message]) => message);
  }

  /** Replaces the substitutes with the messages that they stand for. */
  expandSummary(base: ById): void {
    const originals = [...base, ...this.added].filter(([id]) => !this.deleted.has(id));
    this.messages = new Map(originals.map(([id, message]) => [id, this.messages.get(id) ?? message]));
  }
}

/**
 * Returns the merged list, and the messages of `other` that lost a conflict. A message stays unless a branch that has
 * seen it removed it. If both branches have summarized shared messages, only the winner's summary stays, and the
 * other's own messages are restored. If the winner `isWaiting`, its last turn stays where it is.
 */
export function joinMessages(
  bases: unknown[],
  winner: Branch,
  other: Branch,
  isWinnerFirst: boolean,
  isWaiting: boolean,
): [BaseMessage[], BaseMessage[]] {
  const versions = bases.map(byId);
  const base = new Map(versions.flatMap((version) => [...version]));
  const lost: BaseMessage[] = [];
  const isGoneOnBoth = (id: string): boolean => !winner.messages.has(id) && !other.messages.has(id);
  if (winner.summary.length && other.summary.length && [...base.keys()].some(isGoneOnBoth)) {
    lost.push(...other.summary.filter((message) => !winner.messages.has(message.id!)));
    other.expandSummary(base);
  }
  const isEdited = (message: BaseMessage): boolean => !versions.some((each) => same(each.get(message.id!), message));
  const chosen = new Map([...other.messages, ...winner.messages]);
  for (const [id, message] of other.messages) {
    if (same(message, chosen.get(id)) || !isEdited(message)) continue;
    if (isEdited(chosen.get(id)!)) lost.push(message);
    else chosen.set(id, message);
  }
  const survivors = (branch: Branch, rival: Branch): Side => [
    branch,
    [...branch.messages.keys()].filter((id) => rival.messages.has(id) || !(base.has(id) || rival.added.has(id))),
  ];
  const [ours, theirs] = [survivors(winner, other), survivors(other, winner)];
  const isPrompt = (id: string): boolean =>
    ["human", "system"].includes(chosen.get(id)!.type) &&
    ![winner, other].some(({ inserted, substitutes }) => inserted.has(id) || substitutes.has(id));
  const running = new Set(isWaiting ? ours[1].slice(ours[1].findLastIndex(isPrompt) + 1) : []);
  const order = isWinnerFirst ? ordered(ours, theirs) : ordered(theirs, ours);
  return [inTurns(order, [winner.messages, other.messages], isPrompt, running).map((id) => chosen.get(id)!), lost];
}

/**
 * Applies the steps to `base`, except for summaries, which may contain replaced messages. The messages that are in
 * `current` keep their order.
 */
export function replayedMessages(
  ancestry: Ancestry,
  channel: string,
  steps: Stored[],
  base: unknown,
  current: unknown,
): BaseMessage[] {
  const messages = byId(base);
  for (const [before, after, substitutes] of changes(ancestry, channel, steps)) {
    for (const [id, message] of after) {
      const isEdited = messages.has(id) && !same(message, before.get(id));
      if (isEdited || !(before.has(id) || substitutes.includes(id))) messages.set(id, message);
    }
    if (!substitutes.length) for (const id of before.keys()) if (!after.has(id)) messages.delete(id);
  }
  const shown = byId(current);
  const order = [...shown.keys()].filter((id) => messages.has(id));
  insert(order, [...messages.keys()], (id) => !shown.has(id));
  return order.map((id) => messages.get(id)!);
}

/** Applies a subgraph's additions and removals to the `current` messages of its caller. */
export function rebased(own: ById, inherited: Set<string>, current: ById): BaseMessage[] {
  const ids = [...own.keys()];
  const leading = takeWhile(ids, (id) => !inherited.has(id));
  const shared = [...current.keys()].filter((id) => own.has(id) || !inherited.has(id));
  const added = ids.filter((id) => !inherited.has(id));
  return [...new Set([...leading, ...shared, ...added])].map((id) => own.get(id) ?? current.get(id)!);
}

/** Yields the messages before and after each step, and the substitutes that it has added. */
function* changes(ancestry: Ancestry, channel: string, steps: Stored[]): Generator<[ById, ById, string[]]> {
  for (const step of steps.filter((each) => ancestry.changes(each, channel))) {
    const before = byId(ancestry.values(step.parents[0])[channel]);
    const after = byId(ancestry.values(step.id)[channel]);
    yield [before, after, substitutesOf(before, after, ancestry.isSingleStep(step))];
  }
}

/** Moves each message to the earliest turn that it belongs to on any branch. */
function inTurns(order: string[], branches: ById[], isPrompt: (id: string) => boolean, fixed: Set<string>): string[] {
  const positions = new Map(order.map((id, index) => [id, index]));
  const turns = new Map<string, number>();
  for (const ids of [order, ...branches.map((messages) => [...messages.keys()])]) {
    let turn = ids === order ? -1 : order.length;
    for (const id of ids) {
      if (isPrompt(id)) turn = positions.get(id) ?? order.length;
      if (ids === order || !fixed.has(id)) turns.set(id, Math.min(turns.get(id) ?? turn, turn));
    }
  }
  return order.toSorted((a, b) => turns.get(a)! - turns.get(b)!);
}

type Side = [Branch, string[]];

/** Appends the second branch's messages in the order of its steps, as for other channels. */
function ordered(first: Side, second: Side): string[] {
  const position = (id: string): number => second[0].positions.get(id) ?? -1;
  const order = [...new Set([...first[1], ...second[1].toSorted((a, b) => position(a) - position(b))])];
  for (const [branch, ids] of [first, second]) insert(order, ids, (id) => branch.inserted.has(id));
  return order;
}

/** Places each selected ID after the one that precedes it in `ids`. */
function insert(order: string[], ids: string[], isSelected: (id: string) => boolean): void {
  ids.forEach((id, index) => {
    if (!isSelected(id)) return;
    if (order.includes(id)) order.splice(order.indexOf(id), 1);
    order.splice(index ? order.indexOf(ids[index - 1]!) + 1 : 0, 0, id);
  });
}

/** The new messages before and after the last message that a step has kept. */
function newIds(before: ById, after: ById): [inserted: string[], appended: string[]] {
  const ids = [...after.keys()];
  const end = ids.findLastIndex((id) => before.has(id)) + 1;
  return [ids.slice(0, end).filter((id) => !before.has(id)), ids.slice(end)];
}

/** The new messages that a step has put in the place of those that it removed. */
function substitutesOf(before: ById, after: ById, isSingleStep: boolean): string[] {
  const removed = [...before].filter(([id]) => !after.has(id)).map(([, message]) => message);
  if (!removed.length) return [];
  const [found, appended] = newIds(before, after);
  if (after.has([...before.keys()].at(-1)!)) return found;
  // Substitutes and new turns are adjacent.
  if (isSingleStep && !found.length) found.push(...appended.splice(0, 1));
  return [...found, ...takeWhile(appended, (id) => isSummaryOrCopy(after.get(id)!, isSingleStep ? removed : []))];
}

function isSummaryOrCopy(message: BaseMessage, originals: BaseMessage[]): boolean {
  return (
    message.type === "system" ||
    message.additional_kwargs.lc_source === "summarization" ||
    originals.some((each) => each.type === message.type && same(each.content, message.content))
  );
}

function takeWhile<T>(all: T[], holds: (each: T) => boolean): T[] {
  const end = all.findIndex((each) => !holds(each));
  return end < 0 ? all : all.slice(0, end);
}
