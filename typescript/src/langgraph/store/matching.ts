// Selects items by filter, namespaces by condition, and the texts to embed by field path.
import type { MatchCondition } from "@langchain/langgraph-checkpoint";
import { same } from "../../equality.js";
import { invalid } from "../../errors.js";
import { isPlainObject, type Scalar } from "../../json.js";

type Test = (value: unknown) => boolean;

/** NaN, for which every comparison is false, unless both are numbers or both are strings. */
function order(value: unknown, operand: unknown): number {
  if (typeof value === "number" && typeof operand === "number") return value - operand;
  return typeof value === "string" && typeof operand === "string" ? +(value > operand) - +(value < operand) : NaN;
}

const operators: Record<string, (value: unknown, operand: unknown) => boolean> = {
  $eq: (value, operand) => same(value ?? null, operand),
  $ne: (value, operand) => !same(value ?? null, operand),
  $gt: (value, operand) => order(value, operand) > 0,
  $gte: (value, operand) => order(value, operand) >= 0,
  $lt: (value, operand) => order(value, operand) < 0,
  $lte: (value, operand) => order(value, operand) <= 0,
  $in: (value, operand) => (operand as unknown[]).some((each) => same(value ?? null, each)),
  $nin: (value, operand) => !(operand as unknown[]).some((each) => same(value ?? null, each)),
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
  return present.map((each) => (typeof each === "string" ? each : JSON.stringify(each, null, 2)));
}
