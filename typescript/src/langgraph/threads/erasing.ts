// Destroys threads on all members, with their history, attachments and search entries.
import { escape, namesOf } from "../../data/paths.js";
import { invalid } from "../../errors.js";
import { erase, pastWrites } from "../erasure.js";
import { Labels } from "./labels.js";
import { compareText, keyOf, parseRecord, Paths, root } from "./layout.js";
import type { Reader } from "./reader.js";

export async function eraseThread({ space, cache }: Reader, thread: string): Promise<void> {
  await erase(space.scoped(thread), new Paths(thread).thread);
  cache.under(thread, undefined);
}

export function checkOwner(key: string, user: unknown): void {
  if (typeof key === "string" && Object.hasOwn(new Labels([key]).ofThread({ [key]: user }), key)) return;
  const expected = "a metadata key, and a user ID that is a number or a string of at most 1024 characters";
  throw invalid(`expected ${expected}`, "userId");
}

/**
 * Finds the threads whose last value for the key is `user`, including deleted ones in the history. It uses no index,
 * since an index may lag.
 */
export async function threadsOf({ space, codec }: Reader, key: string, user: unknown): Promise<string[]> {
  const owners = new Map<string, unknown>();
  const sinceRemoval = new Map<string, unknown>(); // only the history has a value that was unset
  for await (const { path, write, value } of pastWrites(space, root)) {
    const [, thread = "", part, field, name] = namesOf(path);
    if (part === undefined && write.startsWith("remove")) sinceRemoval.delete(thread);
    if (part !== "summary" || field !== "metadata" || name !== key || value === undefined) continue;
    owners.set(thread, value);
    sinceRemoval.set(thread, value);
  }
  const each = { path: `/summary/metadata/register:${escape(key)}` };
  const found = await space.read({ path: root, as: "names" }, { path: root, each });
  const [threads = [], summarized = {}] = found as [string[]?, Record<string, unknown>?];
  const current = new Map(Object.entries(summarized));
  for (const thread of threads) {
    let owner = current.get(thread) ?? sinceRemoval.get(thread);
    if (owner === undefined) {
      const [texts = {}] = await space.read({ path: new Paths(thread).checkpoints, prefix: keyOf("") });
      const records = Object.values(texts as Record<string, string>).map(parseRecord);
      for (const record of records.sort((a, b) => compareText(a.rank, b.rank))) {
        owner = new Labels([key]).indexed((await codec.decode(record.metadata)) as object)[key] ?? owner;
      }
    }
    owners.set(thread, owner);
  }
  return [...owners.keys()].filter((thread) => owners.get(thread) === user).sort(compareText);
}
