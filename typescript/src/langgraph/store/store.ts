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
import { eraseItems } from "./erasing.js";
import { itemOf, namespaceOf, pathOf, renewing, root, type StoredItem, writing } from "./items.js";
import { fits, textsAt } from "./matching.js";
import { type Found, StoreSearch } from "./searching.js";
import { textOf, valueOf } from "./values.js";
import { packed, unit } from "./vectors.js";

export interface StoreOptions extends OffloadOptions {
  /** Enables `search` with a `query`, by cosine similarity. */
  index?: IndexConfig;
  /** An item expires this long after it was last written or read. */
  ttlMs?: number;
  /** If false, reads do not renew an item's TTL, and so need no permission to write. */
  renewOnRead?: boolean;
}

/**
 * Long-term memory in a space. A batch first reads, and then writes in one commit. Concurrent puts are
 * last-writer-wins, and a put survives a concurrent delete.
 */
export class RejoinStore extends BaseStore {
  readonly #space: OffloadingSpace;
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
    const queries = operations.flatMap(queriesOf);
    const [writes, found, searches] = await Promise.all([
      this.#writes([...puts.values()]),
      queries.length ? this.#space.read(...queries) : [],
      Promise.all(operations.map(async (each) => ("namespacePrefix" in each ? this.#search(each) : []))),
    ]);
    const renewals: Operation[] = [];
    const read = (namespace: string[], key: string, stored: StoredItem): SearchItem => {
      if (this.#renewsOnRead) renewals.push(...renewing(namespace, key, stored));
      return itemOf(namespace, key, stored);
    };
    const results = operations.map((operation, at) => {
      if (isPut(operation)) return undefined;
      if ("namespacePrefix" in operation) {
        return searches[at]!.map(({ name, key, item, score }) => ({ ...read(namespaceOf(name), key, item), score }));
      }
      const value: unknown = found.shift();
      if ("key" in operation) return value ? read(operation.namespace, operation.key, value as StoredItem) : null;
      return namespacesIn((value ?? []) as string[], operation);
    });
    // A node at its memory limit accepts expiries on their own.
    for (const batch of batches(renewals)) await this.#space.apply(batch, { wait: "applied", idempotent: true });
    if (writes.length) await this.#space.apply(writes);
    return results as OperationResults<Op>;
  }

  /** Destroys the items whose namespace and key begin with these labels, and their history. */
  erase(prefix: string[]): Promise<void> {
    return eraseItems(this.#space, prefix);
  }

  async #writes(puts: PutOperation[]): Promise<Operation[]> {
    const index = this.#index;
    const texts = puts.map(({ key, value, index: fields }) => {
      if (typeof value !== "object") throw invalid("a value must be an object, or null to delete the item", key);
      if (!index || !value || fields === false) return [];
      const stored = valueOf(textOf(value));
      return (fields ?? index.fields ?? ["$"]).flatMap((field) => textsAt(stored, field));
    });
    const distinct = [...new Set(texts.flat())];
    const embeddings = distinct.length ? await index!.embeddings.embedDocuments(distinct) : [];
    const vectors = new Map(distinct.map((text, at) => [text, unit(embeddings[at], index!.dims)]));
    return puts.flatMap((put, at) => writing(put, packed(texts[at]!.map((text) => vectors.get(text)!)), this.#ttlMs));
  }

  async #search(operation: SearchOperation): Promise<Found[]> {
    const index = this.#index;
    const vector =
      index && operation.query ? unit(await index.embeddings.embedQuery(operation.query), index.dims) : undefined;
    return new StoreSearch(this.#space, operation, vector, index?.dims ?? 0).run();
  }
}

function isPut(operation: StoreOperation): operation is PutOperation {
  return "value" in operation;
}

function queriesOf(operation: StoreOperation): Query[] {
  if (isPut(operation) || "namespacePrefix" in operation) return [];
  return [
    "key" in operation ? { path: `${pathOf(operation.namespace, operation.key)}/item` } : { path: root, as: "names" },
  ];
}

function namespacesIn(names: string[], operation: ListNamespacesOperation): string[][] {
  const { matchConditions = [], maxDepth, limit = 100, offset = 0 } = operation;
  const fitting = names.map(namespaceOf).filter((each) => matchConditions.every((condition) => fits(each, condition)));
  // Labels contain no NUL, and it sorts before every other character.
  const distinct = [...new Set(fitting.map((namespace) => namespace.slice(0, maxDepth).join("\0")))];
  const page = distinct.sort(compareText).slice(offset, offset + limit);
  return page.map((name) => (name ? name.split("\0") : []));
}
