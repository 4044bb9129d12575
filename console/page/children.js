// The children of a map, each in one line. Containers are not read, so the cost is bounded.
import { ask } from "./api.js";
import { h } from "./dom.js";
import { counted } from "./format.js";
import { childOf } from "./paths.js";
import { valueView } from "./values.js";

/** @param {string} type */
export const isScalar = (type) => /register|counter|flag/.test(type);

/** @param {Fields & {space: string, path: string}} request for the command `children` @param {number} most */
export async function loadChildren(request, most) {
  const { children, more } = await ask("children", request);
  const page = children
    .slice(0, most)
    .map((child) => ({ ...child, path: childOf(request.path, child.type, child.name) }));
  const paths = page.map(({ path, type }) => ({
    path,
    as: type === "map" ? "type" : isScalar(type) ? "value" : "size",
  }));
  const results = paths.length > 0 ? (await ask("read", { space: request.space, paths })).results : [];
  return {
    children: page.map((child, i) => ({ ...child, value: results[i]?.value })),
    more: more || children.length > most,
  };
}

/** @param {{type: string, value: any}} child */
export const childSummary = ({ type, value }) =>
  isScalar(type)
    ? valueView(value)
    : h("span", "hint", type === "map" ? "…" : counted(value ?? 0, type === "text" ? "character" : "item"));
