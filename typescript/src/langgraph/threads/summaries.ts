// Lists threads, the most recently written first.
import { namesOf } from "../../data/paths.js";
import { invalid } from "../../errors.js";
import { readMany } from "../../operations.js";
import { type Catalog, conditions, mustScan } from "./catalog.js";
import type { Indexed, Summary } from "./labels.js";
import { compareText, keyOf, parseRecord, Paths, root } from "./layout.js";

const limitMax = 1000;
const afterAll = "~"; // a time begins with a digit

export interface ListThreadsOptions {
  /** The values that the threads' metadata must have. */
  filter?: Record<string, string | number | boolean>;
  /** The default is 20. */
  limit?: number;
  /** The `next` of the previous page. */
  cursor?: string | undefined;
}

export interface ThreadSummary {
  threadId: string;
  /** The time of its last checkpoint, in ISO 8601. */
  updatedAt: string;
  /** The last value that a run gave to each key, if that value is indexed. */
  metadata: Record<string, string | number | boolean>;
}

export interface ThreadPage {
  threads: ThreadSummary[];
  /** The `cursor` of the next page, or `undefined` after the last. */
  next: string | undefined;
}

type Row = [thread: string, summary: Summary];

export async function listThreads(catalog: Catalog, options: ListThreadsOptions): Promise<ThreadPage> {
  const { filter = {}, limit = 20, cursor } = options;
  const wanted = catalog.labels.ofThread(filter);
  const other = Object.keys(filter).find((key) => !Object.hasOwn(wanted, key));
  if (other !== undefined) {
    const message =
      `cannot list threads by ${JSON.stringify(other)}: the value must be a string of at most 1024 characters, a ` +
      "number or a boolean, and with a custom serializer the key must be in the saver's indexedMetadata";
    throw invalid(message, "filter");
  }
  if (!Number.isInteger(limit) || limit < 1 || limit > limitMax) {
    throw invalid(`expected a number from 1 to ${limitMax}`, "limit");
  }
  if (cursor && !(typeof cursor === "string" && /^[ -~]{1,256}$/.test(cursor))) {
    throw invalid("expected the `next` of an earlier page", "cursor");
  }
  const rows = await search(catalog, wanted, limit + 1, cursor).catch((error: unknown) => {
    if (!mustScan(error)) throw error;
    return scan(catalog, wanted, cursor);
  });
  const threads = rows.slice(0, limit).map(([threadId, { updated, metadata = {} }]) => {
    return { threadId, updatedAt: updated.split(" ")[0]!, metadata };
  });
  return { threads, next: rows.length > limit ? rows[limit - 1]![1].updated : undefined };
}

async function search(catalog: Catalog, wanted: Indexed, limit: number, cursor: string | undefined): Promise<Row[]> {
  await catalog.labelOldThreads();
  const filter = { ...conditions(wanted), updated: { $lt: cursor || afterAll } };
  for (const repaired = new Set<string>(); ;) {
    const { hits } = await catalog.search("summaries", { filter, order: "-updated", limit });
    const rows = hits.map((hit): Row => [namesOf(hit.path)[1]!, hit.value as Summary]);
    // A summary that was written concurrently outlives the deletion of its thread.
    const stamps = await readMany(
      catalog.reader.space,
      rows.map(([thread]) => new Paths(thread).stamp),
    );
    const gone = rows.map(([thread]) => thread).filter((thread, index) => !stamps[index] && !repaired.has(thread));
    if (!gone.length) return rows;
    await catalog.repair(gone);
    for (const thread of gone) repaired.add(thread);
  }
}

async function scan(catalog: Catalog, wanted: Indexed, cursor: string | undefined): Promise<Row[]> {
  const { space } = catalog.reader;
  const found = await space.read({ path: root, as: "names" }, { path: root, each: { path: "/summary" } });
  const [threads = [], stored = {}] = found as [string[]?, Record<string, Summary | null>?];
  const rows: Row[] = [];
  for (const thread of threads) {
    let summary = Object.hasOwn(stored, thread) ? stored[thread] : undefined;
    if (!summary) {
      const [texts = {}] = await space.read({ path: new Paths(thread).checkpoints, prefix: keyOf("") });
      summary = await catalog.summaryOf(thread, Object.values(texts as Record<string, string>).map(parseRecord));
    }
    if (!summary || (cursor && summary.updated >= cursor)) continue;
    const { metadata } = summary;
    if (Object.entries(wanted).every(([key, value]) => metadata?.[key] === value)) rows.push([thread, summary]);
  }
  return rows.sort(([, a], [, b]) => compareText(b.updated, a.updated));
}
