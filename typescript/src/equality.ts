import { isPlainObject } from "./json.js";

/** Deep equality of deserialized values. It ignores LangChain's bookkeeping fields, and fields that are undefined. */
export function same(one: unknown, other: unknown): boolean {
  if (one === other || Object.is(one, other)) return true;
  if (typeof one !== "object" || typeof other !== "object" || !one || !other) return false;
  const isPlain = isPlainObject(one);
  if (isPlain ? !isPlainObject(other) : one.constructor !== other.constructor) return false;
  if (one instanceof Set || one instanceof Map) return same([...one], [...(other as Iterable<unknown>)]);
  if (one instanceof Error || one instanceof RegExp) return one.toString() === (other as Error).toString();
  if (one instanceof Date) return one.getTime() === (other as Date).getTime();
  if (Array.isArray(one) || one instanceof Uint8Array) {
    const elements = other as ArrayLike<unknown>;
    return one.length === elements.length && one.every((each: unknown, index) => same(each, elements[index]));
  }
  const [a, b] = [one, other] as [Record<string, unknown>, Record<string, unknown>];
  return Object.keys({ ...a, ...b }).every((key) => (!isPlain && key.startsWith("lc_")) || same(a[key], b[key]));
}

/** Copies the containers in a value. Instances of other classes, such as messages, are shared. */
export function copyOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyOf);
  if (value instanceof Set) return new Set(value);
  if (value instanceof Map) return new Map([...value].map(([key, each]) => [key, copyOf(each)]));
  if (!isPlainObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, copyOf(each)]));
}
