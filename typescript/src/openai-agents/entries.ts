// The stored form of a session. This is a format: it only ever grows.
//
//   /openai.js/SESSION/items             list       for each item, the JSON text of a `Tag` with the field `item`
//   /openai.js/SESSION/operations/NAME   register   the digest of a history transaction, under the digest of its ID
import { digest } from "../digest.js";
import { isPlainObject, parse, stringify } from "../json.js";

const rejectionText = "Tool execution was not approved.";

export interface Tag {
  /** The item's identity. An item that is removed and added again keeps it. */
  id: string;
  /** Another node may write the same entry. */
  shared?: true;
  /** Names the replacement that wrote the entry. */
  rewrite?: string;
  /** The replacement produced this item, rather than keeping it. */
  summary?: true;
  /** On the first summary item: the IDs of the items that the replacement dropped, or that were never stored. */
  covers?: string[];
  /** On an edited message: the IDs of the removed items, so that no copy of them is shown. */
  drops?: string[];
  /** On a tool output that was added later than its call: the IDs of the call, and of the item before the output. */
  call?: string;
  after?: string;
}

export interface Entry {
  /** Its position in the list that was read. */
  index: number;
  text: string;
  tag: Tag;
  item: unknown;
}

export function parseEntries(texts: string[]): Entry[] {
  return texts.map((text, index) => {
    const { item, ...tag } = parse(text) as Tag & { item: unknown };
    return { index, text, tag, item };
  });
}

export function entryText(item: unknown, tag: Tag): string {
  return stringify({ ...tag, item });
}

/** Whether merging leaves the entry where it is, whatever else the session contains. */
export function isPlain({ tag }: Entry): boolean {
  return Object.keys(tag).length === 1;
}

export function field(item: unknown, name: string): unknown {
  return isPlainObject(item) ? item[name] : undefined;
}

export function isCompaction(item: unknown): boolean {
  return field(item, "type") === "compaction";
}

export function isUserMessage(item: unknown): boolean {
  return field(item, "role") === "user";
}

/** Equal for an item and the form in which the Responses API's compaction returns it. */
export function contentKey(item: unknown): Promise<string> {
  if (!isPlainObject(item)) return digest(item);
  if (!item.role) return digest({ ...item, id: undefined, status: undefined, providerData: undefined });
  const parts: unknown[] = [item.content].flat();
  const essence = parts.map((part) => field(part, "text") ?? field(part, "image") ?? field(part, "file") ?? part);
  return digest(item.role, essence);
}

/** The ID of the tool call or approval request that the item is. */
export function callMade(item: unknown): unknown {
  if (kindOf(item) === "mcp_approval_request") return field(field(item, "providerData"), "id") ?? field(item, "id");
  return callAnswered(item) ? undefined : callIdOf(item);
}

/** The ID of the tool call or approval request that the item answers. */
export function callAnswered(item: unknown): unknown {
  if (kindOf(item) === "mcp_approval_response") return field(field(item, "providerData"), "approval_request_id");
  return /_(result|output)$/.test(String(field(item, "type"))) ? callIdOf(item) : undefined;
}

/** An output with a custom rejection message is indistinguishable from a tool's own. */
export function isRejection({ item, text }: Entry): boolean {
  const isRefusal = text.includes(rejectionText) || field(field(item, "providerData"), "approve") === false;
  return isRefusal && callAnswered(item) !== undefined;
}

function callIdOf(item: unknown): unknown {
  return field(item, "callId") ?? field(item, "call_id") ?? undefined;
}

function kindOf(item: unknown): unknown {
  if (field(item, "type") !== "hosted_tool_call") return undefined;
  return field(field(item, "providerData"), "type") ?? field(item, "name");
}
