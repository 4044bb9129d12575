// Finds the items of a search: through an index if the node has or can make one, and otherwise by a scan.
import type { SearchOperation } from "@langchain/langgraph-checkpoint";
import { namesOf } from "../../data/paths.js";
import type { IndexDefinition, SearchPage, SearchQuery } from "../../data/search.js";
import { CausalTimeout, NotFound, RejoinError } from "../../errors.js";
import { type OffloadingSpace, prefix } from "../../offloading.js";
import { nameOf, root, type StoredItem } from "./items.js";
import { indexFilter, predicate } from "./matching.js";
import { bestCosine } from "./vectors.js";

const pageMax = 1000;
const offsetMax = 100_000;
const prefixBytes = new TextEncoder().encode(prefix);
const offloadedBytes = { $gte: prefixBytes, $lt: Uint8Array.of(...prefixBytes, 0xff) };

export interface Found {
  /** The stored form of the namespace. */
  name: string;
  key: string;
  item: StoredItem;
  score: number | undefined;
}

/** The best first, then the newest. `dims` is 0 for a store without embeddings. */
export class StoreSearch {
  readonly #below: { path: string; prefix: string };
  readonly #passes: (item: StoredItem) => boolean;
  readonly #offset: number;
  readonly #limit: number;

  constructor(
    private readonly space: OffloadingSpace,
    private readonly operation: SearchOperation,
    private readonly vector: number[] | undefined,
    private readonly dims: number,
  ) {
    const matches = operation.filter && predicate(operation.filter);
    this.#passes = (item) => !matches || matches(JSON.parse(item.json));
    this.#below = { path: root, prefix: nameOf(operation.namespacePrefix) };
    this.#offset = Math.max(operation.offset ?? 0, 0);
    this.#limit = Math.max(operation.limit ?? 10, 0);
  }

  async run(): Promise<Found[]> {
    try {
      return await this.#useIndex();
    } catch (error) {
      // The node may be older, full or still indexing, or the token may not be allowed to create the index.
      if (!(error instanceof RejoinError && error.response.error) || error instanceof CausalTimeout) throw error;
      return this.#scan();
    }
  }

  /** The node applies what it can of the filter, and all of it is checked here. */
  async #useIndex(): Promise<Found[]> {
    const { filter } = this.operation;
    if (this.vector && (await this.#hasOffloaded({ vectors: offloadedBytes }))) return this.#scan();
    const canFilter = filter && !(await this.#hasOffloaded({ value: { $exists: true } }));
    const query = {
      ...this.#below,
      order: "-updated",
      select: "/item",
      filter: canFilter ? indexFilter("value", filter) : undefined,
    };
    const skipped = filter || this.vector ? 0 : Math.min(this.#offset, offsetMax);
    const wanted = this.#offset - skipped + this.#limit;
    const found = new Map<string, Found>();
    if (this.vector) await this.#collect({ ...query, vector: this.vector }, wanted, found);
    await this.#collect({ ...query, offset: skipped }, wanted, found); // adds the items without a vector
    return [...found.values()].slice(this.#offset - skipped, wanted);
  }

  /** The index cannot see into attachments. For such a value it has only a reference. */
  async #hasOffloaded(filter: SearchQuery["filter"]): Promise<boolean> {
    return (await this.#page({ ...this.#below, filter, limit: 1, values: false })).hits.length > 0;
  }

  async #collect(query: SearchQuery, wanted: number, found: Map<string, Found>): Promise<void> {
    for (let limit = wanted; found.size < wanted; limit *= 4) {
      const { hits, next } = await this.#page({ ...query, limit: Math.min(limit, pageMax) });
      for (const { path, value, score } of hits) {
        const item = (await this.space.loaded(value)) as unknown as StoredItem | undefined;
        const [, name, key] = namesOf(path);
        if (item && !found.has(path) && this.#passes(item)) found.set(path, { name: name!, key: key!, item, score });
      }
      if (!next) return;
      query = { ...query, cursor: next, offset: 0 };
    }
  }

  async #page(query: SearchQuery): Promise<SearchPage> {
    // The Python store and other versions of this package use the index too: a new definition needs a new name.
    const index = this.space.index(this.dims ? `langgraph_store_${this.dims}` : "langgraph_store");
    const definition: IndexDefinition = {
      path: `${root}/*/*`,
      fields: { value: "/item/json/**", updated: "/item/updated", ...(this.dims > 0 && { vectors: "/vectors" }) },
      vector: this.dims ? { path: "/vectors", dimensions: this.dims } : undefined,
    };
    try {
      return await index.search(query);
    } catch (error) {
      if (!(error instanceof NotFound)) throw error;
      await index.create(definition);
      return index.search(query);
    }
  }

  async #scan(): Promise<Found[]> {
    const { vector } = this;
    type Stored = StoredItem & { item: StoredItem; vectors: Uint8Array };
    const [all = {}] = await this.space.read({
      ...this.#below,
      each: vector ? undefined : { path: "/", each: "/item" },
    });
    return Object.entries(all as unknown as Record<string, Record<string, Stored>>)
      .flatMap(([name, items]) =>
        Object.entries(items).flatMap(([key, stored]): Found[] => {
          const item = vector ? stored.item : stored;
          return this.#passes(item) ? [{ name, key, item, score: vector && bestCosine(vector, stored.vectors) }] : [];
        }),
      )
      .sort((a, b) => (b.score ?? -2) - (a.score ?? -2) || b.item.updated - a.item.updated)
      .slice(this.#offset, this.#offset + this.#limit);
  }
}
