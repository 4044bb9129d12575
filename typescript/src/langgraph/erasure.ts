// The requests with which the saver and the store erase.
import { hasCode } from "../errors.js";
import type { Space } from "../space.js";

const eventsPerPage = 1000;

interface PastWrite {
  path: string;
  write: string;
  value?: unknown;
}

export async function erase(space: Space, path: string): Promise<void> {
  await space.call("erase", { path, ...space.commitFields() });
}

/** The writes at a path in this node's history, oldest first. There are none if the space keeps no history. */
export async function* pastWrites(space: Space, path: string): AsyncGenerator<PastWrite> {
  for (let cursor: string | undefined; ;) {
    const page = await space.call("feed", { path, cursor, limit: eventsPerPage }).catch((error: unknown) => {
      if (cursor || !hasCode(error, "invalid_argument")) throw error;
    });
    if (!page?.steps.length) return;
    for (const step of page.steps) if ("writes" in step) yield* step.writes;
    cursor = page.cursor;
  }
}
