// Lists checkpoints, newest first. Their values are fetched a page at a time.
import type { RunnableConfig } from "@langchain/core/runnables";
import type { CheckpointListOptions, CheckpointTuple } from "@langchain/langgraph-checkpoint";
import { same } from "../../equality.js";
import type { Known } from "./cache.js";
import { compareText, configurableOf, keyOf, refsIn, root, type Step } from "./layout.js";
import type { Reader } from "./reader.js";

const checkpointsPerPage = 200;
const threadsPerRound = 16;

interface Row extends Step {
  thread: string;
  known: Known;
}

export async function threadIds({ space }: Reader): Promise<string[]> {
  const [names = []] = await space.read({ path: root, as: "names" });
  return names as string[];
}

export async function* listCheckpoints(
  reader: Reader,
  config: RunnableConfig | undefined,
  { limit = Infinity, before, filter = {} }: CheckpointListOptions,
): AsyncGenerator<CheckpointTuple> {
  const only = configurableOf(config).checkpoint_id;
  const beforeId = configurableOf(before).checkpoint_id;
  const all = await rowsOf(reader, config);
  const bound = all.find((row) => row.record.id === beforeId)?.record.rank ?? beforeId;
  const rows = all
    .filter(({ record }) => (!only || record.id === only) && (!bound || record.rank < bound))
    .sort((a, b) => compareText(b.record.rank, a.record.rank));
  const wanted = Object.entries(filter);
  for (let next = 0, left = limit; next < rows.length && left > 0;) {
    const page: Row[] = [];
    while (next < rows.length && page.length < Math.min(left, checkpointsPerPage)) {
      const row = rows[next++]!;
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

async function rowsOf(reader: Reader, config: RunnableConfig | undefined): Promise<Row[]> {
  const { thread_id, checkpoint_ns } = configurableOf(config);
  const threads = thread_id === undefined || thread_id === null ? await threadIds(reader) : [String(thread_id)];
  const read = async (thread: string): Promise<Row[]> => {
    const [known, steps] = await reader.steps(thread, typeof checkpoint_ns === "string" ? keyOf(checkpoint_ns) : "");
    return [...steps.values()].map((step) => ({ ...step, thread, known }));
  };
  const rows: Row[][] = [];
  for (let at = 0; at < threads.length; at += threadsPerRound) {
    rows.push(...(await Promise.all(threads.slice(at, at + threadsPerRound).map(read))));
  }
  return rows.flat();
}
