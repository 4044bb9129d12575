// Destroys items on all members, with their history, attachments and search entries.
import { namesOf, path } from "../../data/paths.js";
import { invalid } from "../../errors.js";
import type { Space } from "../../space.js";
import { erase, pastWrites } from "../erasure.js";
import { nameOf, pathOf, root } from "./items.js";

export function checkPrefix(prefix: string[]): void {
  const isLabel = (label: unknown, at: number): boolean =>
    typeof label === "string" && label !== "" && (at === prefix.length - 1 || !label.includes("."));
  if (Array.isArray(prefix) && prefix.length && prefix.every(isLabel)) return;
  throw invalid(`expected the labels of a namespace, such as ["users", "ada"], not ${JSON.stringify(prefix)}`);
}

/** The last label can also be the key of an item. Only a key can contain a period. */
export async function eraseItems(space: Space, prefix: string[]): Promise<void> {
  checkPrefix(prefix);
  const last = prefix.at(-1)!;
  if (prefix.length > 1) await erase(space, pathOf(prefix.slice(0, -1), last));
  if (last.includes(".")) return;
  const start = nameOf(prefix);
  const names = new Set([start]);
  for await (const write of pastWrites(space, root)) {
    const [, name] = namesOf(write.path);
    if (name?.startsWith(start)) names.add(name);
  }
  const [current = []] = (await space.read({ path: root, prefix: start, as: "names" })) as [string[]?];
  for (const name of new Set([...names, ...current])) await erase(space, root + path(name));
}
