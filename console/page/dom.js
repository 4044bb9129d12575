// Making elements. Every string becomes text, and what would hide or reorder text is spelled out.

const UNSEEN = /((?![\n\t\u200c\u200d])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}])/gu;

/** @param {string} character */
const codeOf = (character) => `U+${character.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0")}`;

/** For places that take no elements. @param {string} text */
export const spelledOut = (text) => text.replace(UNSEEN, (one) => `‹${codeOf(one)}›`);

/** The same JSON, with escapes for these characters. @param {string} json */
export const escapeUnseen = (json) =>
  json.replace(UNSEEN, (one) =>
    one
      .split("")
      .map((unit) => `\\u${codeOf(unit).slice(2)}`)
      .join(""),
  );

/** @param {Element} parent @param {Child} child */
function append(parent, child) {
  if (Array.isArray(child)) child.forEach((one) => append(parent, one));
  else if (child instanceof Node) parent.append(child);
  else if (child || child === 0) {
    String(child)
      .split(UNSEEN)
      .forEach((part, i) => parent.append(i % 2 ? h("span", "unseen", codeOf(part)) : part));
  }
}

/** @param {Element} element @param {Child[]} children */
export function fill(element, ...children) {
  element.replaceChildren();
  append(element, children);
}

/**
 * A class, or attributes. Those named `on…` are listeners, those named `--…` variables of CSS.
 * @typedef {string | Record<string, string | number | boolean | undefined | ((event: Event) => unknown)>} Attributes
 */

/**
 * @template {HTMLElement | SVGElement} E
 * @param {E} element @param {Attributes} attributes @param {Child[]} children
 */
function equip(element, attributes, children) {
  const all = typeof attributes === "string" ? { class: attributes || undefined } : attributes;
  for (const [name, value] of Object.entries(all)) {
    if (value === undefined || value === false) continue;
    if (typeof value === "function") element.addEventListener(name.slice(2), value);
    else if (name.startsWith("--")) element.style.setProperty(name, String(value));
    else element.setAttribute(name, name === "title" ? spelledOut(String(value)) : String(value));
  }
  append(element, children);
  return element;
}

/**
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag @param {Attributes} attributes @param {Child[]} children
 */
export const h = (tag, attributes = "", ...children) => equip(document.createElement(tag), attributes, children);

/** @param {string} tag @param {Attributes} attributes @param {Child[]} children */
export const svg = (tag, attributes, ...children) =>
  equip(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
