import {
  BaseStore,
  type IndexConfig,
  type ListNamespacesOperation,
  type Operation as StoreOperation,
  type OperationResults,
  type PutOperation,
  type SearchItem,
  type SearchOperation,
  validateNamespace,
} from "@langchain/langgraph-checkpoint";
import type { Operation, Query } from "../../data/ref.js";
import { checkedMs, invalid } from "../../errors.js";
import { OffloadingSpace, type OffloadOptions } from "../../offloading.js";
import { batches } from "../../operations.js";
import type { Space } from "../../space.js";
import { compareText } from "../threads/layout.js";
import { itemOf, nameOf, namespaceOf, pathOf, renewing, root, type StoredItem, writing } from "./items.js";
import { fits, predicate, textsAt } from "./matching.js";
import { bestCosine, packed, unit } from "./vectors.js";

export interface StoreOptions extends OffloadOptions {
  /** Enables `search` with a `query`, by cosine similarity. */
  index?: IndexConfig;
  /** An item expires this long after it was last written or read. */
  ttlMs?: number;
  /** If false, reads do not renew an item's TTL, and so need no permission to write. */
  renewOnRead?: boolean;
}

type Namespaces<T> = Record<string, Record<string, T>>;

/**
 * Long-term memory in a space. A batch reads one snapshot and then writes in one commit. Concurrent puts are
 * last-writer-wins, and a put survives a concurrent delete.
 */
export class RejoinStore extends BaseStore {
  readonly #space: Space;
  readonly #index: IndexConfig | undefined;
  readonly #ttlMs: number;
  readonly #renewsOnRead: boolean;

  constructor(space: Space, { index, ttlMs, renewOnRead = true, ...options }: StoreOptions = {}) {
    super();
    this.#space = new OffloadingSpace(space, options);
    this.#index = index;
    this.#ttlMs = ttlMs === undefined ? 0 : checkedMs(ttlMs, "ttlMs", 1);
    this.#renewsOnRead = renewOnRead;
  }

  async batch<Op extends StoreOperation[]>(operations: Op): Promise<OperationResults<Op>> {
    const puts = new Map<string, PutOperation>();
    for (const operation of operations) {
      const { namespace, namespacePrefix } = operation as { namespace?: string[]; namespacePrefix?: string[] };
      validateNamespace(namespace ?? namespacePrefix ?? [], { allowEmpty: !isPut(operation), allowReservedRoot: true });
      if (isPut(operation)) puts.set(pathOf(operation.namespace, operation.key), operation);
    }
    const [writes, vectors] = await Promise.all([
      this.#writes([...puts.values()]),
      Promise.all(operations.map((operation) => this.#queryVector(operation))),
    ]);
    const queries = operations.flatMap((each, at) => (isPut(each) ? [] : [queryOf(each, !!vectors[at])]));
    const found = queries.length ? await this.#space.read(...queries) : [];
    const renewals: Operation[] = [];
    const read = (namespace: string[], key: string, stored: StoredItem): SearchItem => {
      if (this.#renewsOnRead) renewals.push(...renewing(namespace, key, stored));
      return itemOf(namespace, key, stored);
    };
    const results = operations.map((operation, at) => {
      if (isPut(operation)) return undefined;
      const value: unknown = found.shift();
      if ("key" in operation) return value ? read(operation.namespace, operation.key, value as StoredItem) : null;
      if (!("namespacePrefix" in operation)) return namespacesIn((value ?? []) as string[], operation);
      const rows = ranked((value ?? {}) as Namespaces<never>, operation, vectors[at]);
      return rows.map(({ name, key, item, score }) => ({ ...read(namespaceOf(name), key, item), score }));
    });
    // A node at its memory limit accepts expiries on their own.
    for (const batch of batches(renewals)) await this.#space.apply(batch, { wait: "applied", idempotent: true });
    if (writes.length) await this.#space.apply(writes);
    return results as OperationResults<Op>;
  }

  async #writes(puts: PutOperation[]): Promise<Operation[]> {
    const index = this.#index;
    const texts = puts.map(({ key, value, index: fields }) => {
      if (typeof value !== "object") throw invalid("a value must be an object, or null to delete the item", key);
      if (!index || !value || fields === false) return [];
      const stored: unknown = JSON.parse(JSON.stringify(value));
      return (fields ?? index.fields ?? ["$"]).flatMap((field) => textsAt(stored, field));
    });
    const distinct = [...new Set(texts.flat())];
    const embeddings = distinct.length ? await index!.embeddings.embedDocuments(distinct) : [];
    const vectors = new Map(distinct.map((text, at) => [text, unit(embeddings[at], index!.dims)]));
    return puts.flatMap((put, at) => writing(put, packed(texts[at]!.map((text) => vectors.get(text)!)), this.#ttlMs));
  }

  async #queryVector(operation: StoreOperation): Promise<number[] | undefined> {
    if (!this.#index || !("query" in operation) || !operation.query) return undefined;
    return unit(await this.#index.embeddings.embedQuery(operation.query), this.#index.dims);
  }
}

function isPut(operation: StoreOperation): operation is PutOperation {
  return "value" in operation;
}

function queryOf(operation: StoreOperation, needsVectors: boolean): Query {
  if ("key" in operation) return { path: `${pathOf(operation.namespace, operation.key)}/item` };
  if (!("namespacePrefix" in operation)) return { path: root, as: "names" };
  const each = needsVectors ? undefined : { path: "/", each: "/item" };
  return { path: root, prefix: nameOf(operation.namespacePrefix), each };
}

/** The best first, then the newest. */
function ranked(
  namespaces: Namespaces<StoredItem & { item: StoredItem; vectors: Uint8Array }>,
  { filter, limit = 10, offset = 0 }: SearchOperation,
  query: number[] | undefined,
): { name: string; key: string; item: StoredItem; score: number | undefined }[] {
  const matches = filter && predicate(filter);
  return Object.entries(namespaces)
    .flatMap(([name, items]) =>
      Object.entries(items).flatMap(([key, stored]) => {
        const item = query ? stored.item : stored;
        if (matches && !matches(JSON.parse(item.json))) return [];
        return [{ name, key, item, score: query && bestCosine(query, stored.vectors) }];
      }),
    )
    .sort((a, b) => (b.score ?? -2) - (a.score ?? -2) || b.item.updated - a.item.updated)
    .slice(offset, offset + limit);
}

function namespacesIn(names: string[], operation: ListNamespacesOperation): string[][] {
  const { matchConditions = [], maxDepth, limit = 100, offset = 0 } = operation;
  const fitting = names.map(namespaceOf).filter((each) => matchConditions.every((condition) => fits(each, condition)));
  // Labels contain no NUL, and it sorts before every other character.
  const distinct = [...new Set(fitting.map((namespace) => namespace.slice(0, maxDepth).join("\0")))];
  const page = distinct.sort(compareText).slice(offset, offset + limit);
  return page.map((name) => (name ? name.split("\0") : []));
}
