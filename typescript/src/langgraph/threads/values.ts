// Splits values into parts, so that a step does not store again what it left unchanged.
//
// A `Ref` is a small value itself (null, a boolean, a number or a short string), or one of
//
//   ["v", name]         the value that is stored under this name
//   ["l", ...refs]      an array
//   ["p", name]         in an array: a page, which is the JSON text of refs stored under this name
//   ["d", {key: ref}]   an object that contains arrays
//   ["s", ref]          the snapshot of a DeltaChannel
//
// Full pages form pages in turn, so appending to an array of n elements stores O(log n) names.
import { DeltaSnapshot, isDeltaSnapshot, type SerializerProtocol } from "@langchain/langgraph-checkpoint";
import { fromBase64, isPlainObject, toBase64 } from "../../json.js";

/** The serializer's type, then `:` and its output as text, or `;` and its output in base64. */
export type Cell = string;
export type Ref =
  null | boolean | number | string | ["v" | "p", string] | ["l", ...Ref[]] | ["d", Record<string, Ref>] | ["s", Ref];
/** A ref without pages, which has cells in place of their names. */
export type Parts = Ref;
export type Cells = ReadonlyMap<string, Cell>;

const pageRefs = 16;
const inlineCharactersMax = 32;
const splitKeysMax = 16;
const splitDepthMax = 3;
const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();

export class Codec {
  /** With `inlines`, small values bypass the serializer. */
  constructor(
    private readonly serde: SerializerProtocol,
    private readonly inlines: boolean,
  ) {}

  async encode(value: unknown): Promise<Cell> {
    const [type, bytes] = await this.serde.dumpsTyped(value);
    try {
      if (type === "json") return `json:${utf8.decode(bytes)}`;
    } catch {
      // A custom serializer may return any bytes.
    }
    return `${encodeURIComponent(type)};${toBase64(bytes)}`;
  }

  decode(cell: Cell): Promise<unknown> {
    if (cell.startsWith("json:")) {
      return this.serde.loadsTyped("json", this.inlines ? cell.slice(5) : encoder.encode(cell.slice(5)));
    }
    const end = cell.indexOf(";");
    return this.serde.loadsTyped(decodeURIComponent(cell.slice(0, end)), fromBase64(cell.slice(end + 1)));
  }

  /** Serializes all parts before it first yields, so the caller may then change the value. */
  async split(value: unknown, depth = 0): Promise<Parts> {
    if (isDeltaSnapshot(value)) return ["s", await this.split(value.value)];
    if (Array.isArray(value)) return ["l", ...(await Promise.all(Array.from(value, (each) => this.#whole(each))))];
    if (!this.inlines || !containsArrays(value, depth)) return this.#whole(value);
    const parts = Object.entries(value).map(async ([key, each]) => [key, await this.split(each, depth + 1)] as const);
    return ["d", Object.fromEntries(await Promise.all(parts))];
  }

  /** Returns a new object each time. */
  async join(ref: Ref, cells: Cells): Promise<unknown> {
    if (!Array.isArray(ref)) return ref;
    const names: string[] = [];
    assemble(ref, cells, (name) => names.push(name));
    const values = await Promise.all(names.map((name) => this.decode(cells.get(name)!)));
    let next = 0;
    return assemble(ref, cells, () => values[next++]);
  }

  async #whole(value: unknown): Promise<Parts> {
    const isSmall =
      value === null ||
      typeof value === "boolean" ||
      Number.isFinite(value) ||
      (typeof value === "string" && value.length <= inlineCharactersMax);
    return isSmall && this.inlines ? (value as Ref) : ["v", await this.encode(value)];
  }
}

function containsArrays(value: unknown, depth: number): value is Record<string, unknown> {
  // The serializer gives a meaning to `lc` and `toJSON`, so it must see such an object whole.
  if (depth >= splitDepthMax || !isPlainObject(value) || "lc" in value || "toJSON" in value) return false;
  const children = Object.values(value);
  return (
    children.length <= splitKeysMax && children.some((each) => Array.isArray(each) || containsArrays(each, depth + 1))
  );
}

/** Builds the value of a ref from the values of its names. */
export function assemble(ref: Ref, cells: Cells, valueOf: (name: string) => unknown): unknown {
  if (!Array.isArray(ref)) return ref;
  const build = (part: Ref): unknown => assemble(part, cells, valueOf);
  const elements = (refs: Ref[]): unknown[] =>
    refs.flatMap((each) => (Array.isArray(each) && each[0] === "p" ? elements(pageOf(each[1], cells)) : [build(each)]));
  if (ref[0] === "l") return elements(ref.slice(1));
  if (ref[0] === "d") return Object.fromEntries(Object.entries(ref[1]).map(([key, each]) => [key, build(each)]));
  return ref[0] === "s" ? new DeltaSnapshot(build(ref[1])) : valueOf(ref[1]);
}

function pageOf(name: string, cells: Cells): Ref[] {
  return JSON.parse(cells.get(name) ?? "[]") as Ref[];
}

/** Returns the names that the refs need, as far as the pages in `cells` show, each with its kind. */
export function namesIn(refs: Ref[], cells: Cells): Map<string, "v" | "p"> {
  const names = new Map<string, "v" | "p">();
  const visit = (ref: Ref): void => {
    if (!Array.isArray(ref)) return;
    if (ref[0] === "d") Object.values(ref[1]).forEach(visit);
    else if (ref[0] === "l" || ref[0] === "s") ref.slice(1).forEach(visit);
    else if (!names.has(ref[1])) {
      names.set(ref[1], ref[0]);
      if (ref[0] === "p") pageOf(ref[1], cells).forEach(visit);
    }
  };
  refs.forEach(visit);
  return names;
}

/** Replaces the cells by their names, and full runs of elements by pages. */
export function named(parts: Parts, nameOf: (cell: Cell) => string): Ref {
  if (!Array.isArray(parts)) return parts;
  const name = (part: Parts): Ref => named(part, nameOf);
  if (parts[0] === "l") return ["l", ...paged(parts.slice(1).map(name), nameOf)];
  if (parts[0] === "d") return ["d", Object.fromEntries(Object.entries(parts[1]).map(([k, each]) => [k, name(each)]))];
  return parts[0] === "s" ? ["s", name(parts[1])] : ["v", nameOf(parts[1])];
}

function paged(refs: Ref[], nameOf: (cell: Cell) => string): Ref[] {
  if (refs.length < pageRefs) return refs;
  const pages: Ref[] = [];
  let at = 0;
  for (; at + pageRefs <= refs.length; at += pageRefs) {
    pages.push(["p", nameOf(JSON.stringify(refs.slice(at, at + pageRefs)))]);
  }
  return [...paged(pages, nameOf), ...refs.slice(at)];
}
