// JSON in which every number keeps its digits: 9007199254740993 and 1.0 go back as they came.

/** An older browser rounds them, and is not let write. */
export const keepsNumbers = "rawJSON" in JSON;

/** @param {string} text */
export const parse = (text) => JSON.parse(text, keepsNumbers ? keepDigits : undefined);

/** @param {string} _ @param {unknown} value @param {{source: string}} [context] */
function keepDigits(_, value, context) {
  const changed = typeof value === "number" && context && String(value) !== context.source;
  return changed ? JSON.rawJSON(context.source) : value;
}

/** Undefined where it is no JSON. @param {string} text */
export function tryParse(text) {
  try {
    return parse(text);
  } catch {
    return undefined;
  }
}

/** @param {unknown} a @param {unknown} b */
export const same = (a, b) => JSON.stringify(a) === JSON.stringify(b);

/** 1.0 is not an integer. @param {unknown} value */
export const isInteger = (value) => /^-?\d+$/.test(JSON.stringify(value));

/** @param {any} value */
export function kindOf(value) {
  if (value === null) return "null";
  if (Array.isArray(value)) return "array";
  if (keepsNumbers && JSON.isRawJSON(value)) return "number";
  const isBytes = typeof value?.$bytes === "string" && Object.keys(value).length === 1;
  return isBytes ? "bytes" : typeof value;
}
