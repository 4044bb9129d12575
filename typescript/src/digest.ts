import { isPlainObject, stringify, toBase64 } from "./json.js";

/** Returns an ID that every node derives alike. */
export async function digest(...parts: unknown[]): Promise<string> {
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(stringify(sorted(parts))));
  return toBase64(new Uint8Array(hash, 0, 9));
}

function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map((each) => sorted(each ?? null));
  if (!isPlainObject(value)) return value;
  const keys = Object.keys(value).sort();
  return Object.fromEntries(keys.map((key) => [key, sorted(value[key])]));
}
