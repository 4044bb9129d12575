// Time travel: a run or an update that starts from a checkpoint that is not an end.
import { keyOf, parseRecord, partsOf, Paths } from "./layout.js";
import type { Reader } from "./reader.js";

const checkpointsPerRead = 32;

export interface Travel {
  thread: string;
  /** The key and the rank of the checkpoint that it starts from. */
  key: string;
  rank: string;
  /** The keys of the ends that it leaves. */
  ends: string[];
}

/** Returns the end, if it has nothing that the travel keeps. A merge sorts out all other cases. */
export async function abandonedBy(reader: Reader, { thread, rank, ends }: Travel): Promise<string[]> {
  if (ends.length !== 1) return [];
  const [namespace] = partsOf(ends[0]!);
  let texts: Record<string, string> = {};
  for (let key = ends[0]!; ;) {
    if (!texts[key]) {
      // Its ancestors are mostly those with the IDs before.
      const page = { prefix: keyOf(namespace), before: `${key} `, from: -checkpointsPerRead };
      [texts = {}] = (await reader.space.read({ path: new Paths(thread).checkpoints, ...page })) as [typeof texts?];
    }
    const record = texts[key] && parseRecord(texts[key]!);
    if (!record || record.rank <= rank || !record.parents.length) return ends;
    if (record.parents.length > 1) return [];
    key = keyOf(namespace, record.parents[0]);
  }
}
