// What the token may do. The node decides; the page only leaves out what would be refused.
import { keepsNumbers } from "./json.js";
import { isWithin } from "./paths.js";

/** @type {Answers["whoami"]} */
export const me = { name: "", may: "read", spaces: [], paths: [] };

/** @param {string} space */
export const mayOpen = (space) =>
  me.spaces.some((pattern) => (pattern.endsWith("*") ? space.startsWith(pattern.slice(0, -1)) : space === pattern));

/** @param {string} path */
export const mayRead = (path) => me.paths.some((above) => isWithin(path, above));

/** @param {string} path */
export const mayWrite = (path) => keepsNumbers && me.may !== "read" && mayRead(path);

export const homePath = () => (mayRead("/") ? "/" : (me.paths[0] ?? "/"));
