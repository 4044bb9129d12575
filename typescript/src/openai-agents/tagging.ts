// Chooses the tags of new entries, so that concurrent replacements can be merged.
import { digest } from "../digest.js";
import { randomId } from "../json.js";
import {
  callAnswered,
  callMade,
  contentKey,
  type Entry,
  field,
  isCompaction,
  isUserMessage,
  type Tag,
} from "./entries.js";

/** Items that were just removed, and that the application may be about to add again. */
export interface Removal {
  name: string;
  /** In the order of the conversation. */
  items: { key: string; id: string }[];
  wasAddedTo: boolean;
}

export async function removalOf(entries: Entry[], earlier?: Removal): Promise<Removal> {
  const items = await Promise.all(entries.map(async ({ item, tag }) => ({ key: await contentKey(item), id: tag.id })));
  return { name: randomId(), items: [...items, ...(earlier?.items ?? [])], wasAddedTo: false };
}

export function answersEarlierCall(items: unknown[]): boolean {
  const made = new Set<unknown>([undefined]);
  for (const item of items) {
    if (!made.has(callAnswered(item))) return true;
    made.add(callMade(item));
  }
  return false;
}

/** `shown` is needed only if `answersEarlierCall`. Items with the same `operation` count once on all nodes. */
export async function tagsForAppend(items: unknown[], shown: Entry[], operation?: string): Promise<Tag[]> {
  const taken = idsInUse(shown);
  const tags: Tag[] = [];
  for (const index of items.keys()) {
    tags.push(operation ? { id: await derive(taken, operation, index), shared: true } : { id: randomId() });
  }
  await linkOutputs(items, tags, shown, taken);
  return tags;
}

/**
 * Tags items that follow `shown` in place of the removed ones, and updates `removal`. With `isSummary`, the new items
 * represent all removed items that are not kept.
 */
export async function tagsForRewrite(
  items: unknown[],
  shown: Entry[],
  removal: Removal,
  isSummary: boolean,
): Promise<Tag[]> {
  const keys = await Promise.all(items.map(contentKey));
  const taken = idsInUse(shown);
  const former = formerIds(keys, removal, taken);
  const tags: Tag[] = [];
  const summary: Tag[] = [];
  let previous = shown.at(-1)?.tag.id ?? "";
  let isInNewTurn = false;
  const hasCompaction = items.some(isCompaction);
  const replacesAll = shown.every(({ tag }) => tag.rewrite === removal.name);
  for (const [index, item] of items.entries()) {
    const tag: Tag = { id: "", rewrite: removal.name };
    const candidates = former.get(keys[index]!) ?? [];
    const isUser = isUserMessage(item);
    // The reply to a new message is new, even if it repeats the words of an old one.
    const mayBeOld = isSummary || isUser || !isInNewTurn || field(item, "callId");
    if (mayBeOld && candidates.length && !taken.has(candidates[0]!)) {
      tag.id = candidates.shift()!;
      isInNewTurn = false;
    } else {
      tag.id = await derive(taken, previous, keys[index]); // the same edit on two nodes counts once
      isInNewTurn ||= isUser;
      // The runner puts the new items of a run after a compaction item, and they are no part of the summary.
      if (hasCompaction ? isCompaction(item) && replacesAll : isSummary) summary.push(tag);
    }
    taken.add((previous = tag.id));
    tags.push(tag);
  }
  const dropped = removal.items.filter(({ id }) => !taken.has(id));
  const covers = dropped.map(({ id }) => id);
  // A compaction during a run also covers that run's input and tool calls, which the runner never stores.
  if (isCompaction(items[0]) && !items.some(isUserMessage)) covers.push(randomId());
  if (covers.length) await markSummary(summary, covers, taken);
  await linkOutputs(items, tags, shown, taken);
  if (isInNewTurn && !summary.length && dropped.length) tags.at(-1)!.drops = dropped.map(({ id }) => id);
  removal.items = isInNewTurn || summary.length ? [] : dropped;
  removal.wasAddedTo = true;
  return tags;
}

function idsInUse(shown: Entry[]): Set<string> {
  return new Set(shown.flatMap(({ tag }) => [tag.id, ...(tag.covers ?? []), ...(tag.drops ?? [])]));
}

/** Reserves an ID that another node derives too, and that the session does not use. */
async function derive(taken: Set<string>, ...parts: unknown[]): Promise<string> {
  let id = await digest(...parts);
  while (taken.has(id)) id = await digest(id);
  taken.add(id);
  return id;
}

/** The IDs of the removed items by content. A batch that keeps only some equal items keeps the latest of them. */
function formerIds(keys: string[], removal: Removal, taken: Set<string>): Map<string, string[]> {
  const former = new Map<string, string[]>();
  for (const { key, id } of removal.items) {
    if (!taken.has(id) && !former.get(key)?.push(id)) former.set(key, [id]);
  }
  const counts = new Map<string, number>();
  for (const key of keys) counts.set(key, (counts.get(key) ?? 0) + 1);
  if (keys.length > 1) for (const [key, count] of counts) former.set(key, former.get(key)?.slice(-count) ?? []);
  return former;
}

async function markSummary(summary: Tag[], covers: string[], taken: Set<string>): Promise<void> {
  // Summaries of the same items share IDs, so whatever covers one covers the others.
  const covered = await digest(covers.toSorted());
  for (const [index, tag] of summary.entries()) {
    Object.assign(tag, { id: await derive(taken, covered, index), summary: true }, index === 0 && { covers });
  }
}

/** Derives each output's ID from its call's, so that a call is answered once on all nodes. */
async function linkOutputs(items: unknown[], tags: Tag[], shown: Entry[], taken: Set<string>): Promise<void> {
  const pending = new Map<unknown, string>();
  for (const { item, tag } of shown) {
    pending.delete(callAnswered(item));
    if (callMade(item)) pending.set(callMade(item), tag.id);
  }
  const earlier = new Set(pending.values());
  let previous = shown.at(-1)?.tag.id;
  for (const [index, item] of items.entries()) {
    const tag = tags[index]!;
    const call = pending.get(callAnswered(item));
    if (callMade(item)) {
      pending.set(callMade(item), tag.id);
    } else if (call) {
      pending.delete(callAnswered(item));
      taken.delete(tag.id);
      tag.id = await derive(taken, call, "output");
      if (earlier.has(call)) Object.assign(tag, { call, after: previous });
    }
    previous = tag.id;
  }
}
