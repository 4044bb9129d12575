// Reads and changes the stored list of a session.
import { escape, namesOf } from "../data/paths.js";
import type { Condition, Operation } from "../data/ref.js";
import { Conflict, hasCode } from "../errors.js";
import { inlineLengthMax } from "../offloading.js";
import type { Space } from "../space.js";
import { arrangeForRunner } from "./compactions.js";
import { conversation } from "./conversation.js";
import { type Entry, entryText, isPlain, parseEntries, type Tag } from "./entries.js";

const root = "openai.js";

/** The entries as they are stored, and the conversation that they represent. */
export interface Snapshot {
  stored: Entry[];
  shown: Entry[];
}

export class ItemList {
  readonly path: string;
  readonly #items: string;

  constructor(
    readonly space: Space,
    sessionId: string,
    private readonly ttlMs: number | undefined,
  ) {
    this.path = `/${root}/map:${escape(sessionId)}`;
    this.#items = `${this.path}/list:items`;
  }

  /** With `limit`, the snapshot may lack all but that many of the last entries. */
  async read(limit?: number): Promise<Snapshot> {
    const path = this.#items;
    const found = await this.space.read({ path, as: "size" }, { path, from: limit && -limit });
    const [size = 0, texts = []] = found as [number?, string[]?];
    const stored = parseEntries(texts).map((entry) => ({ ...entry, index: entry.index + size - texts.length }));
    if (texts.length < size && !stored.every(isPlain)) return this.read();
    return { stored, shown: arrangeForRunner(conversation(stored), stored) };
  }

  async erase(): Promise<void> {
    await this.space.call("erase", { path: this.path, ...this.space.commitFields() });
  }

  /** Without an index, appends. */
  insertion(items: unknown[], tags: Tag[], index?: number): Operation[] {
    const values = items.map((item, at) => entryText(item, tags[at]!));
    if (!values.length) return [];
    const path = this.#items;
    const insertion: Operation =
      index === undefined ? { op: "push", path, values } : { op: "insert", path, index, values };
    return this.ttlMs ? [insertion, { op: "expire", path: this.path, in_ms: this.ttlMs }] : [insertion];
  }

  /** Erases `gone`, and the hidden entries that could reappear without it. */
  erasures({ stored, shown }: Snapshot, gone: Entry[]): Operation[] {
    const staying = new Set(shown);
    for (const entry of gone) staying.delete(entry);
    const ids = new Set([...staying].map(({ tag }) => tag.id));
    const visible = new Set(shown);
    const isErased = (entry: Entry): boolean =>
      !staying.has(entry) && (visible.has(entry) || !ids.has(entry.tag.id) || !!entry.tag.summary);
    return this.erasuresOf(stored.filter(isErased));
  }

  erasuresOf(entries: Entry[]): Operation[] {
    const runs: { index: number; count: number }[] = [];
    for (const { index } of entries) {
      const last = runs.at(-1);
      if (last && last.index + last.count === index) last.count++;
      else runs.push({ index, count: 1 });
    }
    return runs.reverse().map((run) => ({ op: "erase", path: this.#items, ...run }));
  }

  /** Returns false, and writes nothing, if the list no longer ends as in the snapshot or a condition is false. */
  async commit({ stored }: Snapshot, operations: Operation[], conditions: Condition[] = []): Promise<boolean> {
    const path = this.#items;
    const last = stored.at(-1);
    const unchanged: Condition[] = [{ path, as: "size", equals: last ? last.index + 1 : 0 }];
    if (last && last.text.length <= inlineLengthMax) unchanged.push({ path, from: -1, equals: [last.text] });
    try {
      await this.space.apply(operations, { if: [...unchanged, ...conditions] });
      return true;
    } catch (error) {
      if (error instanceof Conflict) return false;
      throw error;
    }
  }
}

/** Returns the IDs with this prefix in the space's current state and in its history. */
export async function idsEverUsed(space: Space, prefix: string): Promise<string[]> {
  const ids = new Set(await space.map(root).names({ prefix }));
  const request = { path: `/${root}`, limit: 1000 };
  try {
    let page = await space.call("feed", request);
    while (page.steps.length) {
      const writes = page.steps.flatMap((step) => ("writes" in step ? step.writes : []));
      for (const { path } of writes) ids.add(namesOf(path)[1] ?? "");
      page = await space.call("feed", { ...request, cursor: page.cursor });
    }
  } catch (error) {
    if (!hasCode(error, "invalid_argument")) throw error; // that one means that the space keeps no history
  }
  return [...ids].filter((id) => id.startsWith(prefix)).sort();
}
