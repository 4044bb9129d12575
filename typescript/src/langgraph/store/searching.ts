// Finds the items of a search: through an index if the node has or can make one, and otherwise by a scan.
import type { SearchOperation } from "@langchain/langgraph-checkpoint";
import { escape, namesOf } from "../../data/paths.js";
import type { IndexDefinition, SearchPage, SearchQuery } from "../../data/search.js";
import { CausalTimeout, Forbidden, NotFound, RejoinError } from "../../errors.js";
import { type OffloadingSpace, prefix } from "../../offloading.js";
import { nameOf, root, type StoredItem } from "./items.js";
import { indexFilter, predicate } from "./matching.js";
import { valueOf } from "./values.js";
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

/** The spaces of the stores whose token may not read all items. A node logs and counts each refusal. */
const limited = new WeakSet<OffloadingSpace>();

const offsetOf = ({ offset }: SearchOperation): number => Math.max(offset ?? 0, 0);
const limitOf = ({ limit }: SearchOperation): number => Math.max(limit ?? 10, 0);

function pageOf(found: Found[], operation: SearchOperation): Found[] {
  return found
    .sort((a, b) => (b.score ?? -2) - (a.score ?? -2) || b.item.updated - a.item.updated)
    .slice(offsetOf(operation), offsetOf(operation) + limitOf(operation));
}

/**
 * The best first, then the newest. `dims` is 0 for a store without embeddings.
 *
 * With a token that is limited to some namespaces, it searches those that have the prefix.
 */
export class StoreSearch {
  constructor(
    private readonly space: OffloadingSpace,
    private readonly operation: SearchOperation,
    private readonly vector: number[] | undefined,
    private readonly dims: number,
  ) {}

  async run(): Promise<Found[]> {
    const { space, operation } = this;
    const search = (wanted: SearchOperation, only?: string): Promise<Found[]> =>
      new Search(space, wanted, this.vector, this.dims, only).run();
    try {
      if (!limited.has(space)) return await search(operation);
    } catch (error) {
      if (!(error instanceof Forbidden)) throw error;
      limited.add(space);
    }
    const names = await this.#permittedNamespaces();
    // Without any, the node decides: the rule may have been widened.
    if (names.length <= 1) return search(operation, names[0]);
    const firstPages = { ...operation, offset: 0, limit: offsetOf(operation) + limitOf(operation) };
    const found: Found[][] = [];
    for (const name of names) found.push(await search(firstPages, name));
    return pageOf(found.flat(), operation);
  }

  /** Those with the prefix that the token's rule lists. Empty if it covers all items. */
  async #permittedNamespaces(): Promise<string[]> {
    const paths = (await this.space.client.call("whoami", {})).paths.map(namesOf);
    const belowRoot = paths.filter(([first]) => first === undefined || first === namesOf(root)[0]);
    if (belowRoot.some((names) => names.length < 2)) return [];
    const names = belowRoot.flatMap(([, ...rest]) => (rest.length === 1 ? rest : []));
    return [...new Set(names)].filter((name) => name.startsWith(nameOf(this.operation.namespacePrefix)));
  }
}

/** Searches the namespace with the stored name `only`, or else all that have the prefix. */
class Search {
  readonly #below: { path: string; prefix?: string };
  readonly #passes: (item: StoredItem) => boolean;
  readonly #offset: number;
  readonly #limit: number;

  constructor(
    private readonly space: OffloadingSpace,
    private readonly operation: SearchOperation,
    private readonly vector: number[] | undefined,
    private readonly dims: number,
    private readonly only: string | undefined,
  ) {
    const matches = operation.filter && predicate(operation.filter);
    this.#passes = (item) => !matches || matches(valueOf(item.json));
    this.#below =
      only === undefined
        ? { path: root, prefix: nameOf(operation.namespacePrefix) }
        : { path: `${root}/map:${escape(only)}` };
    this.#offset = offsetOf(operation);
    this.#limit = limitOf(operation);
  }

  async run(): Promise<Found[]> {
    try {
      return await this.#useIndex();
    } catch (error) {
      // The node may be full or still indexing, or the token may not be allowed to create the index.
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
      if (!(error instanceof NotFound) || this.only !== undefined) throw error; // a limited token cannot create it
      await index.create(definition);
      return index.search(query);
    }
  }

  async #scan(): Promise<Found[]> {
    const { vector, only } = this;
    type Stored = StoredItem & { item: StoredItem; vectors: Uint8Array };
    const parts = vector ? undefined : "/item";
    const each = only === undefined ? { path: "/", each: parts } : parts;
    const [read = {}] = await this.space.read({ ...this.#below, each });
    const all = only === undefined ? read : { [only]: read };
    const found = Object.entries(all as unknown as Record<string, Record<string, Stored>>).flatMap(([name, items]) =>
      Object.entries(items).flatMap(([key, stored]): Found[] => {
        const item = vector ? stored.item : stored;
        return this.#passes(item) ? [{ name, key, item, score: vector && bestCosine(vector, stored.vectors) }] : [];
      }),
    );
    return pageOf(found, this.operation);
  }
}
