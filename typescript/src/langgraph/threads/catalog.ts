// Searches labels and summaries, and writes those that are missing.
import { namesOf } from "../../data/paths.js";
import type { Operation } from "../../data/ref.js";
import type { IndexDefinition, SearchPage, SearchQuery } from "../../data/search.js";
import { same } from "../../equality.js";
import { CausalTimeout, hasCode, RejoinError } from "../../errors.js";
import { assign, batches, remove } from "../../operations.js";
import { labelled, type Stamp } from "./cache.js";
import type { Indexed, Labels, Summary } from "./labels.js";
import { compareText, parseRecord, Paths, root, still, type Stored } from "./layout.js";
import type { Reader } from "./reader.js";

// Other versions of this package use these indexes too: a new definition needs a new name.
const indexes: Record<"labels" | "summaries" | "stamps" | "leases", IndexDefinition> = {
  labels: { path: `${root}/*/labels/*`, fields: { rank: "/rank", id: "/id", metadata: "/metadata/**" } },
  summaries: { path: `${root}/*/summary`, fields: { updated: "/updated", metadata: "/metadata/**" } },
  stamps: { path: `${root}/*/stamp`, fields: { born: "/born" } },
  leases: { path: `${root}/*/resumes/*`, fields: { lease: "/lease" } },
};
const threadsPerSearch = 200;
const warnings = new Set<string>();

type Texts = Record<string, string>;

export class Catalog {
  constructor(
    readonly reader: Reader,
    readonly labels: Labels,
  ) {}

  async search(part: keyof typeof indexes, query: SearchQuery): Promise<SearchPage> {
    const { space } = this.reader;
    const index = space.index(`langgraph_js_${part}`);
    try {
      return await index.search(query);
    } catch (error) {
      if (!hasCode(error, "not_found")) throw error;
    }
    const creation = { index: index.name, definition: indexes[part] };
    const { token } = await space.call("create_index", creation, { idempotent: true });
    return index.search({ ...query, after: token });
  }

  /** Labels the threads that an earlier release has created. */
  async labelOldThreads(): Promise<void> {
    const query = { filter: { born: { $lt: labelled } }, order: "born", values: false, limit: threadsPerSearch };
    let cursor: string | undefined;
    do {
      const { hits, next } = await this.search("stamps", { ...query, cursor });
      await this.repair(hits.map((hit) => namesOf(hit.path)[1]!));
      cursor = next ?? undefined;
    } while (cursor);
  }

  /** Labels one thread, if an earlier release has stored checkpoints in it. */
  async labelIfOld(thread: string): Promise<void> {
    const paths = new Paths(thread);
    const sizes = [paths.checkpoints, paths.labels].map((path) => ({ path, as: "size" as const }));
    const [checkpoints, labels] = await this.reader.space.read(...sizes);
    if (checkpoints !== labels) await this.repair([thread]);
  }

  /** Makes the labels and summaries of these threads match their checkpoints. */
  async repair(threads: Iterable<string>): Promise<void> {
    for (const thread of threads) {
      for (let isDone = false; !isDone;) {
        try {
          await this.#repair(thread);
          isDone = true;
        } catch (error) {
          if (!hasCode(error, "conflict")) throw error;
        }
      }
    }
  }

  async summaryOf(thread: string, records: Stored[], former?: Summary): Promise<Summary | undefined> {
    let summary = former;
    for (const record of records.filter((each) => !each.namespace).sort((a, b) => compareText(a.rank, b.rank))) {
      summary = this.labels.summary(thread, record, await this.#metadataOf(record), summary);
    }
    return summary;
  }

  async #repair(thread: string): Promise<void> {
    const { space } = this.reader;
    const paths = new Paths(thread);
    const found = await space.read(paths.stamp, paths.checkpoints, paths.labels, paths.summary);
    const [stamp, texts, labels = {}, former] = found as [Stamp?, Texts?, Texts?, Summary?];
    const records = new Map(Object.entries(texts ?? {}).map(([key, text]) => [key, parseRecord(text)]));
    const orphans = Object.keys(labels).filter((key) => !records.has(key));
    const operations: Operation[] = orphans.map((key) => remove(paths.label(key)));
    for (const [key, record] of records) {
      const metadata = await this.#metadataOf(record);
      if (labels[key] !== this.labels.label(record, metadata)) {
        operations.push(this.labels.labelling(paths, record, metadata));
      }
    }
    // A deletion removes the stamp, and hides the checkpoints that were written concurrently.
    const isVisible = stamp ?? (await this.reader.find(thread, ""));
    const summary = isVisible && (await this.summaryOf(thread, [...records.values()], former));
    if (former && !summary) operations.push(remove(paths.summary));
    if (summary && !same(summary, former)) operations.push({ op: "import", path: paths.summary, json: summary });
    const born = stamp?.born?.find((each) => each < labelled);
    if (born) operations.push(assign(`${paths.stamp}/multi_register:born`, labelled + born));
    const size = still({ path: paths.checkpoints, as: "size" }, texts && records.size);
    const options = { if: [still({ path: paths.stamp }, stamp), size], wait: "applied" as const, idempotent: true };
    for (const batch of batches(operations)) await space.apply(batch, options);
  }

  #metadataOf(record: Stored): Promise<object | undefined> {
    return this.reader.codec.decode(record.metadata) as Promise<object | undefined>;
  }
}

export function conditions(metadata: Indexed): NonNullable<SearchQuery["filter"]> {
  return Object.fromEntries(Object.entries(metadata).map(([key, value]) => [`metadata.${key}`, { $eq: value }]));
}

/** The node may be full or still indexing, or the client may not be allowed to write. */
export function mustScan(error: unknown): boolean {
  if (!(error instanceof RejoinError) || !("error" in error.response) || error instanceof CausalTimeout) return false;
  if (!warnings.has(error.code)) console.warn(`rejoin: listing without an index: ${error.message}`);
  warnings.add(error.code);
  return true;
}
