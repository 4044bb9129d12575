// Finds the leases that have ended.
import { namesOf } from "../../data/paths.js";
import type { Space } from "../../space.js";
import { type Catalog, mustScan } from "./catalog.js";
import { compareText, Paths, root } from "./layout.js";
import type { Term } from "./rights.js";

const leasesPerSearch = 1000;

type Rights = Record<string, { lease?: number; graph?: string }>;

/** By the origins of their checkpoints, oldest first. */
export async function endedLeases(space: Space, thread: string): Promise<Map<string, Term>> {
  const [rights] = await space.read(new Paths(thread).resumes);
  return endedIn(rights as Rights | undefined);
}

export async function threadsWithEndedLeases(catalog: Catalog): Promise<string[]> {
  const threads = await search(catalog).catch((error: unknown) => {
    if (!mustScan(error)) throw error;
    return scan(catalog.reader.space);
  });
  return [...new Set(threads)].sort(compareText);
}

async function search(catalog: Catalog): Promise<string[]> {
  const query = { filter: { lease: { $lte: Date.now() } }, order: "lease", values: false, limit: leasesPerSearch };
  const threads: string[] = [];
  let cursor: string | undefined;
  do {
    const { hits, next } = await catalog.search("leases", { ...query, cursor });
    threads.push(...hits.map((hit) => namesOf(hit.path)[1]!));
    cursor = next ?? undefined;
  } while (cursor);
  return threads;
}

async function scan(space: Space): Promise<string[]> {
  const [found = {}] = await space.read({ path: root, each: { path: "/resumes" } });
  const threads = Object.entries(found as Record<string, Rights | null>);
  return threads.filter(([, rights]) => endedIn(rights).size).map(([thread]) => thread);
}

function endedIn(rights: Rights | null | undefined): Map<string, Term> {
  const terms = new Map<string, Term>();
  for (const [origin, { lease, graph = "" }] of Object.entries(rights ?? {}).sort(([a], [b]) => compareText(a, b))) {
    if (lease !== undefined && lease <= Date.now()) terms.set(origin, { end: lease, graph });
  }
  return terms;
}
