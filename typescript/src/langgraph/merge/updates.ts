// Replays on one branch what a step did to a channel on another.
//
// With `durability: "exit"`, LangGraph stores no updates, so they are derived from the values before and after. Stored
// or derived, updates are used only if the channel's own reducer turns the one value into the other with them.
import { BaseMessage, RemoveMessage } from "@langchain/core/messages";
import { REMOVE_ALL_MESSAGES } from "@langchain/langgraph";
import { isPlainObject } from "../../json.js";
import { copyOf, same } from "../../equality.js";
import { type Channel, isKind, valueOf } from "./graph.js";

export class NotReplayable extends Error {}

export function listed(value: unknown): unknown[] {
  return Array.isArray(value) ? value : [value];
}

/** Whether the updates turn `before` into `after`, and would keep what another branch has added. */
export function explains(updates: unknown[], before: Channel, after: Channel): boolean {
  if (updates.some(replacesAll)) return false;
  try {
    const [made, wanted] = [valueOf(updated(before, updates)), valueOf(after)];
    const areNumbers = typeof made === "number" && typeof wanted === "number";
    return same(made, wanted) || (areNumbers && !Number.isInteger(wanted) && Math.abs(made / wanted - 1) <= 1e-15);
  } catch (error) {
    if (error instanceof NotReplayable) return false;
    throw error;
  }
}

export function derivedUpdates(before: Channel, after: Channel): unknown[] {
  for (const updates of differences(valueOf(before), valueOf(after))) {
    if (explains(updates, before, after)) return updates;
  }
  throw new NotReplayable("both branches changed it, and its reducer cannot replay the changes");
}

/** Returns a copy, because a reducer may change its arguments. */
export function updated(channel: Channel, updates: unknown[]): Channel {
  const state = isKind(channel, "DeltaChannel") || !channel.isAvailable() ? valueOf(channel) : channel.checkpoint();
  const copy = channel.fromCheckpoint(copyOf(state));
  try {
    for (const update of updates) copy.update([withoutDoneRemovals(copyOf(update), valueOf(copy))]);
  } catch (cause) {
    throw new NotReplayable(`its reducer threw ${String(cause)}`, { cause });
  }
  return copy;
}

function* differences(old: unknown, now: unknown): Generator<unknown[]> {
  yield [];
  if (typeof old === "string" && typeof now === "string") {
    yield [now.slice(old.length)];
  } else if (Array.isArray(old) && Array.isArray(now)) {
    yield [now.slice(old.length)];
    yield now.slice(old.length);
    const kept = idsOf(now);
    const removals = [...idsOf(old)].filter((id) => !kept.has(id)).map((id) => new RemoveMessage({ id }));
    yield [[...removals, ...listed(now).filter((each) => !old.some((former) => same(each, former)))]];
  } else if (isPlainObject(old) && isPlainObject(now)) {
    yield [Object.fromEntries(Object.entries(now).filter(([key, each]) => !(key in old) || !same(old[key], each)))];
  } else if (typeof old === "number" && typeof now === "number") {
    yield [now - old];
  } else if (old instanceof Set && now instanceof Set) {
    yield [new Set([...now].filter((each) => !old.has(each)))];
  }
  yield [now];
}

function idsOf(value: unknown): Set<string> {
  return new Set(listed(value).flatMap((each) => (BaseMessage.isInstance(each) && each.id ? [each.id] : [])));
}

function replacesAll(update: unknown): boolean {
  const isOverwrite = isPlainObject(update) && ("__overwrite__" in update || update.type === "__overwrite__");
  return isOverwrite || idsOf(update).has(REMOVE_ALL_MESSAGES);
}

/** The reducer for messages refuses to remove a message that the other branch has removed too. */
function withoutDoneRemovals(update: unknown, value: unknown): unknown {
  const isRemoval = (each: unknown): each is RemoveMessage => RemoveMessage.isInstance(each);
  if (!listed(update).some(isRemoval)) return update;
  const present = idsOf([...listed(value), ...listed(update).filter((each) => !isRemoval(each))]);
  return listed(update).filter((each) => !isRemoval(each) || present.has(each.id));
}
