// The stored form of an item, which the Python store shares. This is a format: it only ever grows.
//
//   /items/NAMESPACE/KEY                what expires. NAMESPACE is the labels, each followed by "."
//   /items/NAMESPACE/KEY/item/json      the value, as text
//   /items/NAMESPACE/KEY/item/created   in microseconds, like `updated`
//   /items/NAMESPACE/KEY/item/ttl_ms    0 for none
//   /items/NAMESPACE/KEY/vectors        separate, because most reads do not need it
//
// A put writes all registers in one commit, so of two concurrent puts one is read whole.
import type { Item, PutOperation } from "@langchain/langgraph-checkpoint";
import { path } from "../../data/paths.js";
import type { Operation } from "../../data/ref.js";
import { assign, remove, unlessExists, when } from "../../operations.js";
import { textOf, valueOf } from "./values.js";

export const root = "/items";

export interface StoredItem {
  json: string;
  /** A put that outlives a concurrent delete has lost it. */
  created?: number;
  updated: number;
  ttl_ms: number;
}

export function nameOf(namespace: string[]): string {
  return namespace.map((label) => `${label}.`).join("");
}

export function namespaceOf(name: string): string[] {
  return name.split(".").slice(0, -1);
}

export function pathOf(namespace: string[], key: string): string {
  return root + path(nameOf(namespace), key);
}

export function itemOf(namespace: string[], key: string, { json, created, updated }: StoredItem): Item {
  const value = valueOf(json) as Item["value"];
  return {
    namespace,
    key,
    value,
    createdAt: new Date((created ?? updated) / 1000),
    updatedAt: new Date(updated / 1000),
  };
}

let lastMicros = 0;

export function writing({ namespace, key, value }: PutOperation, vectors: Uint8Array, ttlMs: number): Operation[] {
  const at = pathOf(namespace, key);
  if (value === null) return [remove(at)];
  lastMicros = Math.max(Date.now() * 1000, lastMicros + 1); // a search lists the newest first
  const created = `${at}/item/min_register:created`;
  return [
    assign(`${at}/item/json`, textOf(value)),
    unlessExists(created, assign(created, lastMicros)),
    assign(`${at}/item/updated`, lastMicros),
    assign(`${at}/item/ttl_ms`, ttlMs),
    assign(`${at}/vectors`, vectors),
    ttlMs ? { op: "expire", path: at, in_ms: ttlMs } : { op: "persist", path: at },
  ];
}

export function renewing(namespace: string[], key: string, { ttl_ms }: StoredItem): Operation[] {
  const at = pathOf(namespace, key);
  return ttl_ms ? [when({ path: `${at}/item/ttl_ms`, equals: ttl_ms }, { op: "expire", path: at, in_ms: ttl_ms })] : [];
}
