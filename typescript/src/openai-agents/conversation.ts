// The conversation that a list of entries represents.
//
// The list keeps every insertion of every node. Reading it removes what concurrent replacements and tool outputs would
// repeat. A session that was never written concurrently reads as it is stored.
import { callAnswered, callMade, type Entry, isPlain, isRejection } from "./entries.js";

/** Returns the entries to show, in order. */
export function conversation(entries: Entry[]): Entry[] {
  if (entries.every(isPlain)) return entries;
  return withOutputsPaired(withoutCopies(withoutRedundantSummaries(withoutOutdated(entries))));
}

/** Drops the copies of items that an edit has replaced, and rejections of calls that ran. */
function withoutOutdated(entries: Entry[]): Entry[] {
  const dropped = new Set(entries.flatMap(({ tag }) => tag.drops ?? []));
  const ran = new Set(entries.filter((entry) => !isRejection(entry)).map(({ tag }) => tag.id));
  return entries
    .filter(({ tag }) => !(tag.rewrite && dropped.has(tag.id)))
    .filter((entry) => !(ran.has(entry.tag.id) && isRejection(entry)));
}

/** Drops a summary if another one covers it, or covers all that it covers. */
function withoutRedundantSummaries(entries: Entry[]): Entry[] {
  const heads = entries
    .filter(({ tag }) => tag.covers)
    .map((entry) => ({ ...entry, covers: new Set(entry.tag.covers) }));
  const redundant = heads.filter(({ tag, index, covers }) =>
    heads.some((other) => {
      const isSubset = [...covers].every((id) => other.covers.has(id));
      return other.covers.has(tag.id) || (isSubset && (covers.size < other.covers.size || other.index < index));
    }),
  );
  return entries.filter(({ tag }) => !(tag.summary && redundant.some((head) => head.tag.rewrite === tag.rewrite)));
}

/** Keeps the first entry of each ID, and the order of each replacement around it. */
function withoutCopies(entries: Entry[]): Entry[] {
  const seen = new Set<string>();
  const kept = new Set<Entry>();
  const unplaced = new Map<string | undefined, Entry[]>(); // by rewrite: its entries since its last copy
  const before = new Map<string, Entry[]>();
  for (const entry of entries) {
    const { id, rewrite } = entry.tag;
    if (seen.has(id) && !isPlain(entry)) {
      const earlier =
        unplaced
          .get(rewrite)
          ?.splice(0)
          .filter(({ tag }) => tag.id !== id) ?? [];
      for (const each of earlier) kept.delete(each);
      before.set(id, [...(before.get(id) ?? []), ...earlier]);
    } else {
      seen.add(id);
      kept.add(entry);
      if (rewrite && !unplaced.get(rewrite)?.push(entry)) unplaced.set(rewrite, [entry]);
    }
  }
  const ordered: Entry[] = [];
  for (const stack = [...kept].reverse(); stack.length;) {
    const { id } = stack.at(-1)!.tag;
    const moved = before.get(id);
    before.delete(id);
    if (moved) stack.push(...moved.reverse());
    else ordered.push(stack.pop()!);
  }
  return ordered;
}

/** Drops an output whose call another node removed, and moves one that it separated from its call. */
function withOutputsPaired(entries: Entry[]): Entry[] {
  const ordered: Entry[] = [];
  const calls = new Map<string, Entry>();
  for (const entry of entries) {
    const { id, call, after } = entry.tag;
    let place = ordered.length;
    if (callMade(entry.item)) {
      calls.set(id, entry);
    } else if (call) {
      if (!calls.has(call)) continue;
      if (after && after !== ordered.at(-1)!.tag.id) place = ordered.indexOf(calls.get(call)!);
      while (place < ordered.length && (callMade(ordered[place]!.item) || callAnswered(ordered[place]!.item))) place++;
    }
    ordered.splice(place, 0, entry);
  }
  return ordered;
}
