// Watches that report only what is appended to a log or text.
import type { StreamOptions, Subscription } from "../http/subscription.js";
import type { Requests } from "../protocol.js";
import type { Space } from "../space.js";

export interface FollowOptions extends StreamOptions {
  /** The `position` of an earlier `Appended`, from any node. By default, the stream begins at the start. */
  position?: string | null | undefined;
}

/** New text, or new entries of a log. */
export class Appended<Content extends string | unknown[]> {
  constructor(
    readonly value: Content,
    /** If defined, the earlier content has changed: `value` replaces all after its first `keep` code points or entries. */
    readonly keep: number | undefined,
    /** Pass it to `follow` to continue after this change. */
    readonly position: string,
  ) {}

  /** Returns the content after this change. */
  applyTo(content: Content): Content {
    if (typeof content !== "string") return content.slice(0, this.keep).concat(this.value) as Content;
    const kept = this.keep === undefined ? content : [...content].slice(0, this.keep).join("");
    return (kept + (this.value as string)) as Content;
  }
}

export function follow<Content extends string | unknown[]>(
  { client, name }: Space,
  path: string,
  { position, ...options }: FollowOptions,
): Promise<Subscription<Appended<Content>>> {
  const request = (id?: string): [Requests["watch"], string] => [
    { space: name, path, position: id || position || "0" },
    "",
  ];
  const convert = (line: { append: Content; keep?: number; position: string }): Appended<Content> =>
    new Appended(line.append, line.keep, line.position);
  return client.subscribe("watch", request, convert, options);
}
