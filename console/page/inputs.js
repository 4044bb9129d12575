// Fields for values. What is not touched is read back as it was, to the last digit and byte.
import { escapeUnseen, h, spelledOut } from "./dom.js";
import { kindOf, tryParse } from "./json.js";
import { field, select } from "./widgets.js";

/** `read` throws a sentence where the field holds nothing valid. @typedef {{element: Child, read: () => unknown}} Input */

const KINDS = [
  ["string", "Text"],
  ["number", "Number"],
  ["bytes", "Bytes, in base64"],
  ["json", 'JSON: true, null, "a\\tb", …'],
];

/** A text area would change carriage returns and hide the rest. @param {any} value */
function asText(value) {
  const kind = kindOf(value);
  if (kind === "string" && spelledOut(value) === value) return [kind, value];
  if (kind === "bytes") return [kind, value.$bytes];
  return [kind === "number" ? kind : "json", escapeUnseen(JSON.stringify(value, null, 2))];
}

/** @param {string} kind @param {string} text */
function fromText(kind, text) {
  if (kind === "string") return text;
  if (kind === "bytes") return { $bytes: text.replace(/\s/g, "") };
  const value = tryParse(text);
  if (kind === "number" && kindOf(value) !== "number") throw new Error("Enter a valid number.");
  if (value === undefined) throw new Error("Enter valid JSON. Strings must be quoted.");
  return value;
}

/** @param {unknown} value @returns {Input} */
export function valueInput(value = "") {
  const kind = select("Format", KINDS);
  const area = h("textarea", { rows: 4, spellcheck: "false", dir: "auto" });
  [kind.value, area.value] = asText(value);
  return { element: [field("Value", area), field("Format", kind)], read: () => fromText(kind.value, area.value) };
}

/** @param {string} text @returns {Input} */
export function textInput(text = "") {
  const [kind, shown] = asText(text);
  const area = h("textarea", { rows: 10, dir: "auto" });
  area.value = shown;
  function read() {
    const value = fromText(kind, area.value);
    if (typeof value !== "string") throw new Error("Enter a quoted JSON string.");
    return value;
  }
  return {
    element: field(kind === "string" ? "Text" : "Text (as JSON, because it contains invisible characters)", area),
    read,
  };
}

/** @param {string} label @param {unknown} value @returns {Input} */
export function integerInput(label, value) {
  const input = h("input", {
    value: JSON.stringify(value),
    required: true,
    pattern: "-?(0|[1-9][0-9]*)",
    title: "An integer",
  });
  return { element: field(label, input), read: () => fromText("number", input.value) };
}

/** @param {string} label @param {unknown} value @returns {Input} */
export function numberInput(label, value) {
  const input = h("input", { value: JSON.stringify(value), required: true, inputmode: "decimal" });
  return { element: field(label, input), read: () => fromText("number", input.value) };
}

/** @param {string} label @returns {Input} */
export function nameInput(label) {
  const input = h("input", { required: true, autocapitalize: "off" });
  return { element: field(label, input), read: () => input.value };
}

/** @param {string[]} names of a tree's nodes @returns {Input} */
export function parentInput(names) {
  const choice = select("Parent", [["(root)"], ...names.map((name) => [name])]);
  return { element: field("Parent", choice), read: () => names[choice.selectedIndex - 1] };
}
