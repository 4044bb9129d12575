import { hasCode } from "../../errors.js";
import { remove } from "../../operations.js";
import { keyOf, parseRecord, partsOf, Paths } from "./layout.js";
import type { Reader } from "./reader.js";

/**
 * Returns the keys of a namespace's ends, newest first, and removes two kinds of false ends. One is a checkpoint whose
 * values were deleted. The other is a checkpoint that a failover wrote on two nodes, while its child saw only one copy.
 */
export async function repairedEnds(reader: Reader, thread: string, namespace: string): Promise<string[]> {
  const paths = new Paths(thread);
  const listed = await reader.endKeys(thread, keyOf(namespace));
  let ends: string[] = [];
  for (const key of listed) if (await reader.find(thread, ...partsOf(key))) ends.push(key);
  if (ends.length > 1) {
    // A child with an earlier ID is missed, which costs only a needless merge.
    const later = { path: paths.checkpoints, prefix: keyOf(namespace), after: ends.toSorted()[0] };
    const [texts = {}] = (await reader.space.read(later)) as [Record<string, string>?];
    const parents = new Set(Object.values(texts).flatMap((text) => parseRecord(text).parents));
    // The newest stays in any case: it can have a child that was written during this call.
    ends = ends.filter((key, index) => index === 0 || !parents.has(partsOf(key)[1]));
  }
  const removals = listed.filter((key) => !ends.includes(key)).map((key) => remove(paths.end(key)));
  try {
    if (removals.length) await reader.space.apply(removals, { wait: "applied", idempotent: true });
  } catch (error) {
    if (!hasCode(error, "forbidden")) throw error; // a client that may only read leaves them to others
  }
  return ends;
}
