// The small things of which all views are made.
import { h, spelledOut } from "./dom.js";

/** @param {string} label @param {() => unknown} onclick */
export const button = (label, onclick, look = "") => h("button", { type: "button", class: look, onclick }, label);

/** @param {string} href @param {Child} label */
export const link = (href, label, look = "") => h("a", { href, class: look }, label);

/** @param {Child} label @param {string} tone good, bad, warn, or none */
export const badge = (label, tone = "") => h("span", `badge ${tone}`, label);

/** @param {Child[]} parts */
export const row = (...parts) => h("div", "row", parts);

/** @param {Child[]} words */
export const hint = (...words) => h("p", "hint", words);

/** @param {Child} title @param {Child[]} body */
export const card = (title, ...body) => h("section", "card", h("h2", "", title), body);

/** @param {string} title @param {Child[]} words */
export const empty = (title, ...words) => h("div", "empty", h("h2", "", title), hint(words));

/** @param {string} label @param {Child} control */
export const field = (label, control) => h("label", "field", h("span", "", label), control);

/** Leaves out those without a value. @param {[Child, Child][]} pairs */
export const facts = (pairs) =>
  h(
    "dl",
    "facts",
    pairs.map(([name, value]) => !!value && [h("dt", "", name), h("dd", "", value)]),
  );

/** @param {Child[]} heads @param {Child[][]} rows */
export const table = (heads, rows) =>
  h(
    "div",
    "table",
    h(
      "table",
      "",
      h(
        "thead",
        "",
        h(
          "tr",
          "",
          heads.map((head) => h("th", "", head)),
        ),
      ),
      h(
        "tbody",
        "",
        rows.map((cells) =>
          h(
            "tr",
            "",
            cells.map((cell) => h("td", "", cell)),
          ),
        ),
      ),
    ),
  );

/** @param {string} label @param {string[][]} options value and words of each */
export const select = (label, options) =>
  h(
    "select",
    { "aria-label": label },
    options.map(([value, words = value]) => h("option", { value }, spelledOut(words))),
  );

/**
 * A button that gives way to more content. It stays, hidden, so that redraw() can press it again.
 * @param {string} label @param {() => Child} content
 */
export function unfolder(label, content, look = "small") {
  const element = button(label, unfold, `unfolder ${look}`);
  function unfold() {
    element.hidden = true;
    element.after(...h("div", "", content()).childNodes);
  }
  return element;
}

/**
 * The first items, and a button for the next ones.
 * @template T
 * @param {T[]} items @param {(item: T) => Child} draw
 * @returns {Child}
 */
export function some(items, draw, most = 50) {
  const rest = items.slice(most);
  const more = rest.length > 0 && unfolder(`Show more (${rest.length})`, () => some(rest, draw, most), "more");
  return [items.slice(0, most).map(draw), more];
}

/** @param {string} words */
export function toast(words) {
  const note = h("div", "toast", words);
  document.querySelector(".toasts")?.replaceChildren(note);
  setTimeout(() => note.remove(), 4000);
}
