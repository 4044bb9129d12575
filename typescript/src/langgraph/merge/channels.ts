// Joins the values that two branches have for one channel.
import { same } from "../../equality.js";
import { originOf, type Stored } from "../threads/layout.js";
import type { Ancestry, Update } from "./ancestry.js";
import { isSettled, noReducer } from "./foreign.js";
import { type Channel, isKind, valueOf } from "./graph.js";
import { Branch, hasUniqueIds, joinMessages, replayedMessages } from "./messages.js";
import { derivedUpdates, explains, NotReplayable, updated } from "./updates.js";

/** A channel on a branch. */
export interface Side {
  channel: Channel;
  ancestors: Set<string>;
  /** The steps that the other branch lacks. */
  steps: Stored[];
}

/** Whether the channel is known to have no reducer. */
export function isPlain(channel: Channel): boolean {
  return isKind(channel, "LastValue", "AnyValue");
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
  stateAt: (at: string) => Map<string, Channel>,
  isWinnerLast: boolean,
): [Channel, unknown[]] {
  const changes = ({ steps }: Side): boolean => steps.some((step) => ancestry.changes(step, name));
  if (isKind(winner.channel, "ForeignDelta") && [winner, other].some(changes)) throw new NotReplayable(noReducer);
  if (!changes(other)) return [winner.channel, []];
  if (!changes(winner)) return [other.channel, []];
  const values = [valueOf(winner.channel), valueOf(other.channel)];
  const shared = ancestry.tips([...winner.ancestors].filter((at) => other.ancestors.has(at)));
  const bases = (): unknown[] => shared.map((at) => valueOf(stateAt(at).get(name)!));
  if (isKind(winner.channel, "Foreign")) {
    if (isSettled(values[0], values[1], bases())) return [winner.channel, []];
    throw new NotReplayable(noReducer);
  }
  if (isPlain(winner.channel)) {
    if (same(values[0], values[1])) return [winner.channel, []];
    throw new NotReplayable("both branches set it, and it has no reducer");
  }
  const isWinnerFirst = !isWinnerLast && beginning(ancestry, winner) <= beginning(ancestry, other);
  if (areMessages(winner, other)) {
    const branchOf = (side: Side): Branch => new Branch(ancestry, name, valueOf(side.channel), side.steps);
    const [messages, lost] = joinMessages(bases(), branchOf(winner), branchOf(other), isWinnerFirst, isWinnerLast);
    return [withMessages(winner.channel, messages), lost];
  }
  const [first, second] = isWinnerFirst ? [winner, other] : [other, winner];
  try {
    return [replay(ancestry, name, second, first), []];
  } catch (error) {
    if (!(error instanceof NotReplayable)) throw error;
    return [replay(ancestry, name, first, second), []];
  }
}

/** Applies only the steps of `side`, whose own value also includes others. */
export function replayed(ancestry: Ancestry, name: string, side: Side, onto: Side): Channel {
  const steps = side.steps.filter((step) => ancestry.changes(step, name));
  if (!steps.length) return onto.channel;
  if (isKind(side.channel, "Foreign", "ForeignDelta")) throw new NotReplayable(noReducer);
  if (isPlain(side.channel)) return ancestry.channels(steps.reduce((a, b) => (a.rank > b.rank ? a : b)).id)[name]!;
  if (!areMessages(side, onto)) return replay(ancestry, name, side, onto);
  const messages = replayedMessages(ancestry, name, steps, valueOf(onto.channel), valueOf(side.channel));
  return withMessages(onto.channel, messages);
}

/** The rest of a run comes before a new run, even if that first closes the open tool calls. */
function beginning(ancestry: Ancestry, { steps }: Side): string {
  const first = steps[0]!;
  const run = steps.find((step) => ancestry.metadata(step.id).source !== "update") ?? first;
  return `${+ancestry.startsRun(run)}${+ancestry.startsRun(first)}${first.rank}`;
}

function areMessages(one: Side, other: Side): boolean {
  const values = [valueOf(one.channel), valueOf(other.channel)];
  const isAggregate = isKind(one.channel, "BinaryOperatorAggregate", "DeltaChannel");
  return isAggregate && values.every(hasUniqueIds) && values.some((messages) => messages.length);
}

function withMessages(original: Channel, messages: unknown[]): Channel {
  const channel = original.fromCheckpoint(messages);
  try {
    return updated(channel, [[]]); // a reducer that bounds the list trims it now
  } catch (error) {
    if (!(error instanceof NotReplayable)) throw error;
    return channel;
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
