// Keeps the SDK's compactions from losing what other runs have written concurrently.
import { contentKey, type Entry, field, isCompaction, isUserMessage } from "./entries.js";

/**
 * The runner sends the model only the last compaction item and what follows it. This puts nothing before that item but
 * what the compactions have kept, and changes the items of all compactions but the first.
 */
export function arrangeForRunner(shown: Entry[], stored: Entry[]): Entry[] {
  const summaries = shown.filter(({ tag, item }) => tag.summary && isCompaction(item));
  if (!summaries.length) return shown;
  const lastOfRewrite = new Map(summaries.map((entry) => [entry.tag.rewrite, entry]));
  const compactions = new Set(lastOfRewrite.values());
  const isKept = ({ tag, index }: Entry): boolean => index < (lastOfRewrite.get(tag.rewrite)?.index ?? 0);
  const kept = new Set(stored.filter(isKept).map(({ tag }) => tag.id));
  for (const entry of [...compactions].slice(1)) entry.item = asProviderItem(entry.item);
  const place = (entry: Entry): number => (compactions.has(entry) ? 1 : kept.has(entry.tag.id) ? 0 : 2);
  return shown.toSorted((one, other) => place(one) - place(other));
}

/** The SDK's converter for the Responses API turns this back into a compaction item. */
function asProviderItem(compaction: unknown): unknown {
  const id = field(compaction, "id");
  const providerData = { type: "compaction", encrypted_content: field(compaction, "encrypted_content") };
  return { type: "unknown", ...(id === undefined ? {} : { id }), providerData };
}

/**
 * The turns of `cleared` that a compaction with this output has not seen. The API returns the user messages of its
 * input and then a compaction item. Messages before the first one that it returns count as summarized.
 */
export async function unseenTurns(cleared: Entry[], output: unknown[]): Promise<Entry[]> {
  if (!isCompaction(output.at(-1))) return [];
  const returned = await Promise.all(output.filter(isUserMessage).map(contentKey));
  const remaining = new Map<string, number>();
  for (const key of returned) remaining.set(key, (remaining.get(key) ?? 0) + 1);
  const unseen: Entry[] = [];
  let hasBegun = false;
  let isUnseen = false;
  for (const entry of cleared) {
    if (isUserMessage(entry.item)) {
      const key = await contentKey(entry.item);
      const count = remaining.get(key) ?? 0;
      remaining.set(key, count - 1);
      hasBegun ||= count > 0;
      isUnseen = hasBegun && count <= 0;
    }
    if (isUnseen) unseen.push(entry);
  }
  return unseen;
}
