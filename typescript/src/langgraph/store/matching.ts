// Selects items by filter, namespaces by condition, and the texts to embed by field path.
import type { MatchCondition } from "@langchain/langgraph-checkpoint";
import { invalid } from "../../errors.js";
import { isPlainObject, type Scalar } from "../../json.js";
import { textOf } from "./values.js";

type Test = (value: unknown) => boolean;

const isNumeric = (value: unknown): value is number | bigint => typeof value === "number" || typeof value === "bigint";

/** NaN, for which every comparison is false, unless both are numbers or both are strings. */
function order(value: unknown, operand: unknown): number {
  if (typeof value === "bigint" && Number(value) === operand) {
    // Release 0.2.0 stored a large number as an integer with its shortest digits.
    if (value === BigInt(operand) || String(value) === String(operand)) return 0;
    throw invalid(`the number ${operand} may have been rounded from an item's ${value}; pass a bigint`, "filter");
  }
  if (isNumeric(value) && isNumeric(operand) && !Number.isNaN(operand)) {
    return +(value > operand) - +(value < operand);
  }
  return typeof value === "string" && typeof operand === "string" ? +(value > operand) - +(value < operand) : NaN;
}

/** A number equals a `bigint` of the same value. */
function equal(value: unknown, operand: unknown): boolean {
  if (isNumeric(value)) return order(value, operand) === 0;
  if (Array.isArray(value) && Array.isArray(operand)) {
    return value.length === operand.length && value.every((each, index) => equal(each, operand[index]));
  }
  if (!isPlainObject(value) || !isPlainObject(operand)) return value === operand;
  return Object.keys({ ...value, ...operand }).every((key) => equal(child(value, key), child(operand, key)));
}

const operators: Record<string, (value: unknown, operand: unknown) => boolean> = {
  $eq: (value, operand) => equal(value ?? null, operand),
  $ne: (value, operand) => !equal(value ?? null, operand),
  $gt: (value, operand) => order(value, operand) > 0,
  $gte: (value, operand) => order(value, operand) >= 0,
  $lt: (value, operand) => order(value, operand) < 0,
  $lte: (value, operand) => order(value, operand) <= 0,
  $in: (value, operand) => (operand as unknown[]).some((each) => equal(value ?? null, each)),
  $nin: (value, operand) => !(operand as unknown[]).some((each) => equal(value ?? null, each)),
};

/** An object tests fields, also as "a.b", or compares by operators. Any other value tests for equality. */
export function predicate(wanted: unknown): Test {
  if (!isPlainObject(wanted)) return comparison("$eq", wanted ?? null);
  const tests = Object.entries(wanted).map(([key, each]): Test => {
    if (key.startsWith("$")) return comparison(key, each);
    const test = predicate(each);
    return (value) => test((isPlainObject(value) && key in value ? [key] : key.split(".")).reduce(child, value));
  });
  return tests.length ? (value) => tests.every((test) => test(value)) : isPlainObject;
}

function comparison(name: string, operand: unknown): Test {
  const operator = operators[name];
  if (!operator) throw invalid(`filters have no ${name} operator; use one of ${Object.keys(operators).join(", ")}`);
  if (name.endsWith("in") && !Array.isArray(operand)) throw invalid(`${name} requires an array`);
  return (value) => operator(value, operand);
}

function child(value: unknown, name: string): unknown {
  return isPlainObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;
}

/** Returns the comparisons that an index can make. They accept at least what `predicate` accepts. */
export function indexFilter(field: string, wanted: unknown): Record<string, Record<string, Scalar>> {
  const conditions: Record<string, Record<string, Scalar>> = {};
  for (const [key, each] of Object.entries(isPlainObject(wanted) ? wanted : { $eq: wanted })) {
    if (!key.includes("$") && isShort(`${field}.${key}`)) {
      Object.assign(conditions, indexFilter(`${field}.${key}`, each));
    } else if (/^\$(eq|[gl]te?)$/.test(key) && isIndexed(each)) {
      (conditions[field] ??= {})[key] = each;
    }
  }
  return conditions;
}

/** Short enough for an index, and without the characters that JavaScript and the node sort differently. */
function isShort(text: string): boolean {
  return /^[ -~\u00a0-\ud7ff]*$/.test(text) && new TextEncoder().encode(text).length < 255;
}

function isIndexed(operand: unknown): operand is Scalar {
  if (typeof operand === "string") return isShort(operand);
  if (typeof operand === "bigint") return Math.abs(Number(operand)) < 2 ** 62;
  return typeof operand === "boolean" || (typeof operand === "number" && Math.abs(operand) < 2 ** 53);
}

export function fits(namespace: string[], { matchType, path }: MatchCondition): boolean {
  const spare = namespace.length - path.length;
  const labels = matchType === "suffix" ? namespace.slice(spare) : namespace;
  return spare >= 0 && path.every((wanted, index) => wanted === "*" || wanted === labels[index]);
}

/** Follows a path such as `$`, `a.b`, `a[0].b`, `a[*].b` or `{a,b.c}`. */
export function textsAt(value: unknown, path: string): string[] {
  let found = [value];
  for (const step of path === "$" ? [] : (path.match(/\[[^\]]*\]|\{[^}]*\}|[^.[{]+/g) ?? [])) {
    found = found.flatMap((each): unknown[] => {
      if (step === "*" || step === "[*]") return typeof each === "object" && each ? Object.values(each) : [];
      if (step.startsWith("[")) return Array.isArray(each) ? [each.at(Number(step.slice(1, -1)))] : [];
      if (!step.startsWith("{")) return [child(each, step)];
      const fields = step.slice(1, -1).split(",");
      return fields.flatMap((name) => textsAt(each, name.trim()));
    });
  }
  const present = found.filter((each) => each !== undefined && each !== null);
  return present.map((each) => (typeof each === "string" ? each : textOf(each, 2)));
}
