// Joins the values that two branches have for one channel.
import { same } from "../../equality.js";
import { originOf, type Stored } from "../threads/layout.js";
import type { Ancestry, Update } from "./ancestry.js";
import { type Channel, isKind, valueOf } from "./graph.js";
import { Branch, hasUniqueIds, joinMessages } from "./messages.js";
import { derivedUpdates, explains, NotReplayable, updated } from "./updates.js";

/** A channel on a branch. */
export interface Side {
  channel: Channel;
  ancestors: Set<string>;
  /** The steps that the other branch lacks. */
  steps: Stored[];
}

export function hasReducer(channel: Channel): boolean {
  return !isKind(channel, "LastValue", "AnyValue");
}

/**
 * Returns the joined channel, and the messages of `other` that lost a conflict. Throws `NotReplayable` if the winner's
 * value has to stay as it is.
 */
export function joinChannel(
  ancestry: Ancestry,
  name: string,
  winner: Side,
  other: Side,
  isWinnerLast: boolean,
): [Channel, unknown[]] {
  if (!other.steps.some((step) => ancestry.changes(step, name))) return [winner.channel, []];
  if (!winner.steps.some((step) => ancestry.changes(step, name))) return [other.channel, []];
  const values = [valueOf(winner.channel), valueOf(other.channel)];
  if (!hasReducer(winner.channel)) {
    if (same(values[0], values[1])) return [winner.channel, []];
    throw new NotReplayable("both branches set it, and it has no reducer");
  }
  // The rest of a run comes before a new run.
  const start = ({ steps: [step] }: Side): string =>
    `${+(ancestry.metadata(step!.id).source === "input")}${step!.rank}`;
  const isWinnerFirst = !isWinnerLast && start(winner) <= start(other);
  const isAggregate = isKind(winner.channel, "BinaryOperatorAggregate", "DeltaChannel");
  if (isAggregate && values.every(hasUniqueIds) && values.some((messages) => messages.length)) {
    return joinById(ancestry, name, winner, other, isWinnerFirst);
  }
  const [first, second] = isWinnerFirst ? [winner, other] : [other, winner];
  try {
    return [replay(ancestry, name, second, first), []];
  } catch (error) {
    if (!(error instanceof NotReplayable)) throw error;
    return [replay(ancestry, name, first, second), []];
  }
}

function joinById(
  ancestry: Ancestry,
  name: string,
  winner: Side,
  other: Side,
  isWinnerFirst: boolean,
): [Channel, unknown[]] {
  const shared = [...winner.ancestors].filter((at) => other.ancestors.has(at));
  const bases = ancestry.tips(shared).map((at) => ancestry.values(at)[name]);
  const branchOf = (side: Side): Branch => new Branch(ancestry, name, valueOf(side.channel), side.steps);
  const [messages, lost] = joinMessages(bases, branchOf(winner), branchOf(other), isWinnerFirst);
  const channel = winner.channel.fromCheckpoint(messages);
  try {
    return [updated(channel, [[]]), lost]; // a reducer that bounds the list trims it now
  } catch (error) {
    if (!(error instanceof NotReplayable)) throw error;
    return [channel, lost];
  }
}

function replay(ancestry: Ancestry, name: string, side: Side, onto: Side): Channel {
  const around = (step: Stored): [Channel, Channel] => [
    ancestry.channels(step.parents[0])[name]!,
    ancestry.channels(step.id)[name]!,
  ];
  const stored = (step: Stored): Update[] => {
    const updates = ancestry.updates(step, name);
    const values = updates.map((update) => update.value);
    return explains(values, ...around(step)) ? updates : [];
  };
  // If branches part in the middle of a run, each has applied the results of the same tasks.
  const forks = new Set(side.steps.flatMap((step) => step.parents.map(originOf)));
  const done = [...ancestry.records.values()]
    .filter(({ id, parents }) => onto.ancestors.has(id) && parents.length === 1 && forks.has(originOf(parents[0]!)))
    .flatMap(stored);
  const missing: unknown[] = [];
  for (const step of side.steps.filter((each) => ancestry.changes(each, name))) {
    const updates = stored(step);
    const unseen = updates.filter((update) => !done.some((old) => same(update, old)));
    missing.push(...(updates.length ? unseen.map((update) => update.value) : derivedUpdates(...around(step))));
    done.push(...updates);
  }
  return updated(onto.channel, missing);
}
