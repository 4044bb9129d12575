import type { Client } from "./client.js";
import { RejoinError } from "./errors.js";
import type { CallOptions } from "./http/transport.js";
import type { Requests, Responses } from "./protocol.js";

/** Selects one page of spaces. `after` is the `next` of the previous page. */
export type PageRequest = Requests["spaces"];

const spacesPerPage = 1000;

/** Releases up to 0.2.0 have no pages, so they return all matching spaces at once. */
export async function pageOf<C extends "spaces" | "status">(
  client: Client,
  command: C,
  request: PageRequest,
  options?: CallOptions,
): Promise<Responses[C]> {
  const { prefix = "", after = "", limit = spacesPerPage, awake } = request;
  const page = await client.call(command, { prefix, after, limit, awake }, options).catch((error: unknown) => {
    if (!(error instanceof RejoinError && error.message.includes("is not known here"))) throw error;
    return client.call(command, {}, options);
  });
  if (page.next !== undefined) return page;
  const spaces = page.spaces.filter(({ name }) => name.startsWith(prefix) && sortsAfter(name, after));
  return { ...page, spaces, next: null };
}

/** Nodes compare UTF-8 bytes, whereas `>` compares UTF-16 units. */
function sortsAfter(name: string, other: string): boolean {
  const [a, b] = [new TextEncoder().encode(name), new TextEncoder().encode(other)];
  const at = a.findIndex((byte, i) => byte !== b[i]);
  return at >= 0 && a[at]! > (b[at] ?? -1);
}
