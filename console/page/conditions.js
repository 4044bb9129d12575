// Conditions under which a write applies only if its target is still what the page has shown.
import { ask } from "./api.js";
import { childSummary, isScalar, loadChildren } from "./children.js";
import { h } from "./dom.js";
import { counted } from "./format.js";
import { nameOf } from "./paths.js";
import { valueView } from "./values.js";

const ITEMS_SHOWN_MAX = 20;

/** @param {string} path @param {unknown} value undefined if the name has none @returns {Fields[]} */
export const stillEquals = (path, value) => [
  value === undefined ? { path: nameOf(path), exists: false } : { path: nameOf(path), equals: value },
];

/** Counting a map's children takes time, so it stops early. @param {string} path @param {string} type */
export const sizeQuery = (path, type) => ({ path: nameOf(path), as: "size", to: type === "map" ? 1000 : undefined });

/**
 * For a value that may be too large to compare. A removal leaves no write behind, so the size is compared too.
 * @param {{path: string, type: string, size: number}} shown @param {string} token of the read that showed it
 * @returns {Fields[]}
 */
export const unchangedSince = ({ path, type, size }, token) => [
  { path: nameOf(path), unchanged_since: token },
  { path: nameOf(path), exists: true },
  { ...sizeQuery(path, type), equals: size },
];

/** A large value is summarized. @param {string} space @param {string} place @returns {Promise<Child>} */
async function summarize(space, place) {
  const path = nameOf(place);
  /** @param {string} as */
  const read = async (as) => (await ask("read", { space, paths: [{ path, as }] })).results[0]?.value;
  const type = await read("type");
  if (type === "map") {
    const { children, more } = await loadChildren({ space, path }, ITEMS_SHOWN_MAX);
    const lines = children.map((child) => h("div", "", h("bdi", "key", child.name), " ", childSummary(child)));
    return children.length > 0 ? h("div", "nested", lines, more && "…") : valueView({});
  }
  const size = type && type !== "text" && !isScalar(type) ? await read("size") : 0;
  return size > ITEMS_SHOWN_MAX ? `a ${type} of ${counted(size, "item")}` : valueView(await read("value"));
}

/** @param {string} space @param {string} path */
export const currentValueView = async (space, path) =>
  h("div", "current", h("span", "hint", "Current value: "), await summarize(space, path));
