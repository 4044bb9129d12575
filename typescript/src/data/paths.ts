import { RejoinError } from "../errors.js";

/** Returns a name in the form that it has in a path. */
export function escape(name: string): string {
  if (typeof name !== "string") throw new RejoinError("wrong_type", `a name must be a string, not ${typeof name}`);
  // eslint-disable-next-line no-control-regex
  return name.replace(/[/:%\x00-\x1f\x7f]/g, encodeURIComponent);
}

/** Returns the path through these names, which may contain any characters. */
export function path(...names: string[]): string {
  return names.map((name) => `/${escape(name) || "map:"}`).join("") || "/";
}

/** Returns the names in a path, without their types. */
export function namesOf(text: string): string[] {
  return text
    .split("/")
    .filter(Boolean)
    .map((step) => decodeURIComponent(step.slice(step.indexOf(":") + 1)));
}
