// Lists checkpoints, newest first. Their values are fetched a page at a time.
import type { RunnableConfig } from "@langchain/core/runnables";
import type { CheckpointListOptions, CheckpointTuple } from "@langchain/langgraph-checkpoint";
import { namesOf } from "../../data/paths.js";
import type { SearchQuery } from "../../data/search.js";
import { same } from "../../equality.js";
import { batches } from "../../operations.js";
import type { Known, Stamp } from "./cache.js";
import { type Catalog, conditions, mustScan } from "./catalog.js";
import {
  compareText,
  configurableOf,
  keyOf,
  parseEntries,
  parseRecord,
  Paths,
  refsIn,
  root,
  type Step,
} from "./layout.js";
import type { Reader } from "./reader.js";

const checkpointsPerPage = 200;
const threadsPerRound = 16;

interface Row extends Step {
  thread: string;
  known: Known;
}

/** The part of the space to list. */
interface Range {
  thread: string | undefined;
  prefix: string;
  before: string | undefined;
}

/** Returns up to `count` further candidates, or `undefined` at the end. */
type Source = (count: number) => Promise<Row[] | undefined>;

export async function threadIds({ space }: Reader): Promise<string[]> {
  const [names = []] = await space.read({ path: root, as: "names" });
  return names as string[];
}

export async function* listCheckpoints(
  catalog: Catalog,
  config: RunnableConfig | undefined,
  { limit = Infinity, before, filter = {} }: CheckpointListOptions,
): AsyncGenerator<CheckpointTuple> {
  const { reader } = catalog;
  const { thread_id, checkpoint_ns, checkpoint_id: only } = configurableOf(config);
  const range: Range = {
    thread: thread_id === undefined || thread_id === null ? undefined : String(thread_id),
    prefix: typeof checkpoint_ns === "string" ? keyOf(checkpoint_ns) : "",
    before: configurableOf(before).checkpoint_id || undefined,
  };
  const wanted = Object.entries(filter);
  const indexed = conditions(catalog.labels.indexed(filter));
  const isNarrow = Object.keys(indexed).length > 0 || (range.thread === undefined && limit < Infinity);
  const next = isNarrow && !only ? searching(catalog, range, indexed) : scanning(reader, range);
  for (let left = limit, rows; left > 0 && (rows = await next(Math.min(Math.ceil(left), checkpointsPerPage)));) {
    const page: Row[] = [];
    for (const row of rows.filter(({ record }) => !only || record.id === only)) {
      const metadata = wanted.length ? ((await reader.codec.decode(row.record.metadata)) as typeof filter) : {};
      if (wanted.every(([name, value]) => same(metadata[name], value))) page.push(row);
    }
    const whole = new Set<Known>();
    for (const known of new Set(page.map((row) => row.known))) {
      if (await reader.fetch(known, page.filter((row) => row.known === known).flatMap(refsIn))) whole.add(known);
    }
    for (const row of page) {
      if (!whole.has(row.known) && !(await reader.fetch(row.known, refsIn(row)))) continue;
      left--;
      yield await reader.tupleOf(row.thread, row, row.known);
    }
  }
}

function scanning(reader: Reader, { thread, prefix, before }: Range): Source {
  const read = async (thread: string): Promise<Row[]> => {
    const [known, steps] = await reader.steps(thread, prefix);
    return [...steps.values()].map((step) => ({ ...step, thread, known }));
  };
  const oldestFirst = async (): Promise<Row[]> => {
    const all = (await inRounds(thread === undefined ? await threadIds(reader) : [thread], read)).flat();
    const bound = all.find((row) => row.record.id === before)?.record.rank ?? before;
    const rows = all.filter(({ record }) => !bound || record.rank < bound);
    return rows.sort((a, b) => compareText(b.record.rank, a.record.rank)).reverse();
  };
  let rows: Row[] | undefined;
  return async (count) => ((rows ??= await oldestFirst()).length ? rows.splice(-count).reverse() : undefined);
}

function searching(catalog: Catalog, range: Range, filter: SearchQuery["filter"]): Source {
  let query: SearchQuery | undefined;
  const search: Source = async (limit) => {
    for (let mayRepair = true; query; mayRepair = false) {
      const { hits, next } = await catalog.search("labels", { ...query, limit });
      const places = hits.map((hit) => namesOf(hit.path)).filter((names) => names[3]!.startsWith(range.prefix));
      const [rows, stale] = await rowsAt(catalog.reader, places);
      if (mayRepair && stale.length) {
        await catalog.repair(stale);
        continue;
      }
      query = next ? { ...query, cursor: next } : undefined;
      return rows;
    }
    return undefined;
  };
  let source: Source | undefined;
  return async (count) => {
    if (source) return source(count);
    try {
      query = await firstQuery(catalog, range, filter);
      return await (source = search)(count);
    } catch (error) {
      if (!mustScan(error)) throw error;
      return (source = scanning(catalog.reader, range))(count);
    }
  };
}

async function firstQuery(catalog: Catalog, range: Range, filter: SearchQuery["filter"]): Promise<SearchQuery> {
  const { thread, prefix, before } = range;
  let within: SearchQuery = {};
  if (thread === undefined) {
    await catalog.labelOldThreads();
  } else {
    await catalog.labelIfOld(thread);
    within = { path: new Paths(thread).labels, prefix: prefix || undefined };
  }
  if (before) {
    const { hits } = await catalog.search("labels", { ...within, filter: { id: before }, select: "/rank", limit: 1 });
    filter = { ...filter, rank: { $lt: (hits[0]?.value as string | undefined) ?? before } };
  }
  return { ...within, filter, order: "-rank", values: false };
}

/** Also returns the threads that have a label without a checkpoint. */
async function rowsAt(reader: Reader, places: string[][]): Promise<[rows: Row[], stale: string[]]> {
  const queries = places.map(([, thread, , key]) => {
    const paths = new Paths(thread!);
    return [paths.stamp, paths.checkpoint(key!), paths.entries(key!)];
  });
  const found: unknown[] = [];
  for (const batch of batches(queries)) found.push(...(await reader.space.read(...batch.flat())));
  const rows: Row[] = [];
  const stale = new Set<string>();
  for (const thread of places.map((names) => names[1]!)) {
    const [stamp, text, log] = found.splice(0, 3) as [Stamp?, string?, string[]?];
    if (!text) stale.add(thread);
    const known = reader.cache.under(thread, stamp);
    if (text) rows.push({ record: parseRecord(text), entries: parseEntries(log), thread, known });
  }
  return [rows, [...stale]];
}

async function inRounds<T>(threads: string[], read: (thread: string) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  for (let at = 0; at < threads.length; at += threadsPerRound) {
    results.push(...(await Promise.all(threads.slice(at, at + threadsPerRound).map(read))));
  }
  return results;
}
