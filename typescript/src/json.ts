// The node's JSON, in which integers have any size, and bytes and non-finite numbers are tagged objects.
import { RejoinError } from "./errors.js";

/** An integer is read as a `bigint` if a `number` cannot represent it safely. */
export type Scalar = null | boolean | number | bigint | string | Uint8Array;
export type Value = Scalar | Value[] | { [key: string]: Value };

const depthMax = 100;
const doubles = new Map([
  ["nan", NaN],
  ["inf", Infinity],
  ["-inf", -Infinity],
]);
const tags = ["$bytes", "$double", "$number"];
// Marks large integers during parsing. It is random so that no stored key can equal it.
const integerTag = "$" + Math.random().toString(36);

export function toBase64(bytes: Uint8Array): string {
  let binary = "";
  for (let at = 0; at < bytes.length; at += 8192) {
    binary += String.fromCharCode.apply(null, bytes.subarray(at, at + 8192) as unknown as number[]);
  }
  return btoa(binary);
}

export function fromBase64(text: string): Uint8Array {
  const binary = atob(text);
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < bytes.length; at++) bytes[at] = binary.charCodeAt(at);
  return bytes;
}

/** Returns 16 random characters that are valid in a path. */
export function randomId(): string {
  return toBase64(crypto.getRandomValues(new Uint8Array(12))).replaceAll("/", "_");
}

export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null; // in any realm
}

/** Omits properties that are `undefined`, and throws for anything else that would not be read back. */
export function stringify(value: unknown, where: (string | number)[] = []): string {
  if (typeof value === "number") return numberText(value);
  if (typeof value === "bigint") return String(value);
  if (typeof value === "string" || typeof value === "boolean" || value === null) return JSON.stringify(value);
  if (value instanceof Uint8Array) return `{"$bytes":"${toBase64(value)}"}`;
  if (where.length > depthMax) {
    throw new RejoinError("limit_exceeded", "the value contains itself or is nested too deeply", pathOf(where, 6));
  }
  const parts: string[] = [];
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) parts.push(childText(value[index], index, where));
    return `[${parts.join()}]`;
  }
  if (!isPlainObject(value)) {
    const type = typeof value === "object" ? value.constructor.name : typeof value;
    const advice = "use plain objects, arrays, strings, numbers, bigints, booleans, null or Uint8Array";
    throw new RejoinError("wrong_type", `cannot store a value of type ${type}; ${advice}`, pathOf(where));
  }
  const keys = Object.keys(value).filter((key) => value[key] !== undefined);
  if (keys.length === 1 && tags.includes(keys[0]!)) {
    const message = `an object with ${keys[0]} as its only key is reserved; add a key`;
    throw new RejoinError("invalid_argument", message, pathOf(where));
  }
  for (const key of keys) parts.push(`${JSON.stringify(key)}:${childText(value[key], key, where)}`);
  return `{${parts.join()}}`;
}

function childText(child: unknown, key: string | number, where: (string | number)[]): string {
  where.push(key);
  const text = stringify(child, where);
  where.pop();
  return text;
}

function pathOf(where: (string | number)[], stepsMax?: number): string {
  return where.slice(0, stepsMax).join("/");
}

function numberText(value: number): string {
  if (!Number.isFinite(value)) return `{"$double":"${value > 0 ? "inf" : value < 0 ? "-inf" : "nan"}"}`;
  if (Object.is(value, -0)) return "-0.0";
  // Without an exponent, the node would store an integer, which is read back as a bigint.
  return Math.abs(value) > Number.MAX_SAFE_INTEGER ? value.toExponential() : String(value);
}

export function parse(text: string): unknown {
  const marked = /(?:^|[:,[])-?\d{16}/.test(text) ? markIntegers(text) : text;
  const value: unknown = JSON.parse(marked);
  return marked.includes('{"$') ? revive(value) : value;
}

/** Parses JSON that has no tagged objects. `convert` gets the integers that a number cannot represent safely. */
export function parseWithIntegers(text: string, convert: (digits: string) => unknown): unknown {
  const marked = /\d{16}/.test(text) ? markIntegers(text) : text;
  if (marked === text) return JSON.parse(text);
  return JSON.parse(marked, (_, value: Record<string, string> | null) => {
    const digits = value?.[integerTag];
    return digits ? convert(digits) : value;
  });
}

// Node 20 does not give a reviver the source text of a number.
function markIntegers(text: string): string {
  const token = /"|-?\d[\d.eE+-]*/g;
  let marked = "";
  let copied = 0;
  for (let found; (found = token.exec(text));) {
    if (found[0] === '"') {
      token.lastIndex = endOfString(text, token.lastIndex);
    } else if (/^-?\d{16,}$/.test(found[0]) && !Number.isSafeInteger(Number(found[0]))) {
      marked += `${text.slice(copied, found.index)}{"${integerTag}":"${found[0]}"}`;
      copied = token.lastIndex;
    }
  }
  return marked + text.slice(copied);
}

function endOfString(text: string, from: number): number {
  for (let quote = text.indexOf('"', from); quote >= 0; quote = text.indexOf('"', quote + 1)) {
    let escapes = 0;
    while (text[quote - escapes - 1] === "\\") escapes++;
    if (escapes % 2 === 0) return quote + 1;
  }
  return text.length;
}

function revive(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  const children = value as Record<string, unknown>;
  const keys = Object.keys(children);
  const text = keys.length === 1 && children[keys[0]!];
  if (typeof text === "string") {
    if (keys[0] === integerTag || (keys[0] === "$number" && /^-?\d+$/.test(text))) return BigInt(text);
    if (keys[0] === "$double") return doubles.get(text) ?? value;
    try {
      return keys[0] === "$bytes" ? fromBase64(text) : value;
    } catch {
      return value; // a map whose only child has that name
    }
  }
  for (const key of keys) children[key] = revive(children[key]);
  return value;
}
