// Paths as a node writes them (docs/concepts/data-types.md).

const ELEMENT_ID = /^bytes:[0-9a-f]{32,}$/i;
const TYPE_PREFIX = new RegExp(
  "^(map|list|log|text|tree|element|(remove_wins_|sorted_)?set|(multi_|max_|min_)?register|" +
    "(bounded_)?counter|(enable|disable)_flag):",
);

/** Escapes each colon, and each percent sign that begins no escape. @param {string} text */
export const asNames = (text) => text.replace(/:|%(?![0-9a-f]{2})/gi, encodeURIComponent);

/** A path as a person types it: a colon belongs to the name unless it follows a type. @param {string} text */
export function typedPath(text) {
  let isInCell = false;
  return text.replace(/[^/]+/g, (step) => {
    if (isInCell) return step; // the key of an element may contain a colon
    const type = TYPE_PREFIX.exec(step)?.[0] ?? "";
    isInCell = !["", "map:"].includes(type);
    return type + asNames(step.slice(type.length));
  });
}

/** @param {string} path */
export function stepsOf(path) {
  const parts = path.split("/").slice(1, path === "/" ? 1 : undefined);
  return parts.map((part, i) => {
    const colon = part.indexOf(":");
    return {
      type: part.slice(0, Math.max(colon, 0)), // empty where it is not said
      name: unescaped(part.slice(colon + 1)),
      path: `/${parts.slice(0, i + 1).join("/")}`,
    };
  });
}

/** @param {string} name */
function unescaped(name) {
  try {
    return decodeURIComponent(name);
  } catch {
    return name; // the node will say what is wrong with it
  }
}

/** @param {string} path @param {string} type empty: any @param {string} name */
export const childOf = (path, type, name) =>
  `${path === "/" ? "" : path}/${type && `${type}:`}${name.replace(/[/:%\p{Cc}]/gu, encodeURIComponent)}`;

/** @param {string} path */
export const parentOf = (path) => stepsOf(path).at(-2)?.path ?? "/";

/** Without the last step's type, which an empty name cannot omit. @param {string} path */
export function nameOf(path) {
  const name = stepsOf(path).at(-1)?.name;
  return name && cellOf(path) === path ? childOf(parentOf(path), "", name) : path;
}

/** @param {string} path @param {string} above */
export function isWithin(path, above) {
  const steps = stepsOf(path);
  return stepsOf(above).every((step, i) => step.name === steps[i]?.name);
}

/** The list, set, tree or counter in which a path ends; else the path. @param {string} path */
export const cellOf = (path) => stepsOf(path).find((step) => step.type && step.type !== "map")?.path ?? path;

/** For people: names alone, from below `above` on. @param {string} path */
export function pathText(path, above = "/") {
  const steps = stepsOf(path);
  // A counter's assigned number and a replaced element are stored one step below them.
  const [last, parent] = [steps.at(-1), steps.at(-2)];
  if (last?.type === "register" && (parent?.type === "counter" || (!last.name && ELEMENT_ID.test(parent?.name ?? ""))))
    steps.pop();
  const names = steps.map((step) => step.name.replace(ELEMENT_ID, "…"));
  return names.slice(Math.min(stepsOf(above).length, names.length - 1)).join(" / ") || "/";
}

export const SESSIONS = "/map:sessions";

/** @param {string} id */
export const sessionPath = (id) => childOf(SESSIONS, "map", id);

/** @param {string} path @returns {string | undefined} */
export const sessionOf = (path) => (isWithin(path, SESSIONS) ? stepsOf(path)[1]?.name : undefined);
