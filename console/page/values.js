// Showing values, writes and differences.
import { attachmentView, isReference } from "./attachments.js";
import { h } from "./dom.js";
import { counted } from "./format.js";
import { kindOf, same, tryParse } from "./json.js";
import { stepsOf } from "./paths.js";
import { badge, some, unfolder } from "./widgets.js";

/** Somebody's text; of a long one the beginning. @param {string} text */
export function prose(text, look = "", most = 2000) {
  const end = most + Number((text.codePointAt(most - 1) ?? 0) > 0xffff);
  return h(
    "bdi",
    `prose ${look}`,
    text.slice(0, end),
    text.length > end && unfolder("… Show all", () => text.slice(end)),
  );
}

/** Reads what it can of an element of a session's turns. @param {unknown} element @returns {Turn} */
export function turnOf(element) {
  /** @param {unknown} value */
  const text = (value) => (typeof value === "string" ? value : (JSON.stringify(value ?? undefined) ?? ""));
  const read = typeof element === "string" ? tryParse(element) : element;
  const record = typeof read?.role === "string" ? read : { role: "unknown", content: element };
  /** @type {any[]} */
  const calls = Array.isArray(record.tool_calls) ? record.tool_calls : [];
  return {
    role: record.role,
    content: text(record.content),
    id: text(record.id),
    name: text(record.name),
    author: text(record.author),
    time: record.time,
    calls: calls.map((call) => ({ name: text(call?.name), arguments: text(call?.arguments) })),
  };
}

/** @param {Turn} turn */
export const turnText = (turn) => turn.content || turn.calls.map((call) => `${call.name}(${call.arguments})`).join(" ");

/** @param {any} value @returns {Child} */
export function valueView(value, depth = 0) {
  const kind = kindOf(value);
  if (kind === "undefined") return h("i", "hint", "nothing");
  if (kind === "string") return isReference(value) ? attachmentView(value) : prose(value, "string", 400);
  if (kind === "bytes") return h("span", "", badge("bytes"), " ", prose(value.$bytes, "literal", 80));
  return kind === "array" || kind === "object" ? nested(value, depth) : h("span", "literal", JSON.stringify(value));
}

/** @param {object} value @param {number} depth */
function nested(value, depth) {
  const entries = Object.entries(value);
  if (entries.length === 0) return h("span", "literal", JSON.stringify(value));
  const draw = () =>
    h(
      "div",
      "nested",
      some(entries, ([name, one]) =>
        h(
          "div",
          "",
          h("bdi", "key", Array.isArray(value) ? placeOf(one, Number(name)) : name),
          " ",
          Array.isArray(value) ? elementView(one, depth + 1) : valueView(one, depth + 1),
        ),
      ),
    );
  return depth < 3 ? draw() : unfolder(counted(entries.length, "item"), draw);
}

/** @param {unknown} value */
function asTurn(value) {
  const turn = typeof value === "string" && value.startsWith("{") && turnOf(value);
  return turn && turn.role !== "unknown" && turn;
}

/** Its index; a turn is counted as in its conversation. @param {unknown} value @param {number} [index] */
export const placeOf = (value, index) => (index !== undefined && asTurn(value) ? `Turn ${index + 1}` : index);

/** An element of a list; a turn as what was said. @param {unknown} value */
export function elementView(value, depth = 0) {
  const turn = asTurn(value);
  if (!turn) return valueView(value, depth);
  return h("span", "", badge(turn.role), " ", prose(turnText(turn), "", 400));
}

/** @param {Write} write @returns {Child} */
export function writeView(write) {
  const [type, above] = stepsOf(write.path)
    .map((step) => step.type)
    .reverse();
  switch (write.write) {
    case "put":
      if (type?.endsWith("register")) return valueView(write.value);
      if (type?.endsWith("flag")) return write.value === false ? "turned off" : "turned on";
      if (Array.isArray(write.value)) return valueView(write.value);
      if (type !== "element") return type === "list" && write.replaced ? "replaced the array" : "created";
      if (above.endsWith("set")) return write.value === false ? "removed" : "added";
      return above === "tree" ? "placed" : "marked";
    case "insert":
      return write.values ? some(write.values, (one) => h("div", "", elementView(one)), 5) : valueView(write.text);
    case "add":
      if (above === "sorted_set") return ["incremented; this writer's running score is ", valueView(write.value)];
      return ["incremented; this writer's total is ", valueView(write.total ?? write.value)];
    case "erase":
      return `removed ${counted(write.count ?? 0, type === "text" ? "character" : "element")}`;
    case "remove":
      return type === "enable_flag" ? "turned off" : "removed";
    case "remove_below":
      return `removed all of ${stepsOf(write.path).at(-1)?.name ?? "the space"}`;
    case "move":
      return "moved an element";
    default:
      return write.write;
  }
}

/** Two lists without what they begin and end with alike. @param {unknown[]} before @param {unknown[]} after */
function middles(before, after) {
  const most = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < most && same(before[head], after[head])) head++;
  while (head + tail < most && same(before.at(-1 - tail), after.at(-1 - tail))) tail++;
  return [before, after].map((list) => list.slice(head, list.length - tail));
}

/** @param {string} place @param {Change} change */
export function changeView(place, { before, after }) {
  const lists = [before, after].map((side) => (side === undefined ? [] : side));
  const areLists = lists.every(Array.isArray) && lists.some((list) => list.length > 0);
  const [gone, come] = areLists
    ? middles(lists[0], lists[1])
    : [before, after].map((side) => (side === undefined ? [] : [side]));
  const view = areLists ? elementView : valueView;
  return h(
    "div",
    "change",
    h("bdi", "key", place),
    some(gone, (one) => h("del", "", view(one))),
    some(come, (one) => h("ins", "", view(one))),
  );
}
