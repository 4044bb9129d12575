import {
  type AgentInputItem,
  type Session,
  type SessionHistoryRewriteArgs,
  type SessionHistoryTransactionArgs,
  UserError,
} from "@openai/agents-core";
import type { Client } from "../client.js";
import { escape } from "../data/paths.js";
import type { Operation } from "../data/ref.js";
import { digest } from "../digest.js";
import { same } from "../equality.js";
import { checkedMs, invalid } from "../errors.js";
import { parse, randomId, stringify } from "../json.js";
import { OffloadingSpace, type OffloadOptions } from "../offloading.js";
import { assign, remove } from "../operations.js";
import type { Space } from "../space.js";
import { unseenTurns } from "./compactions.js";
import { type Entry, field, type Tag } from "./entries.js";
import { idsEverUsed, ItemList, type Snapshot } from "./item-list.js";
import { answersEarlierCall, type Removal, removalOf, tagsForAppend, tagsForRewrite } from "./tagging.js";

export interface SessionOptions extends OffloadOptions {
  /** The session expires this long after items were last added. */
  ttlMs?: number;
}

const removalsMax = 1024;
// By client and session, not by object: applications often create a session object for each call.
const allRemovals = new WeakMap<Client, Map<string, Removal>>();

/** One conversation. After a partition, it contains one side's items followed by the other's. */
export class RejoinSession implements Session {
  readonly acceptsRunContext = true;
  readonly #id: string;
  readonly #list: ItemList;
  readonly #key: string;
  readonly #removals: Map<string, Removal>;
  /** For each run, the IDs of the items that its model has seen, and so the most that it can have summarized. */
  readonly #seen = new WeakMap<object, Set<string>>();
  /** The SDK's compaction wrapper clears the session and then adds the summary, whatever has arrived meanwhile. */
  #justCleared: Entry[] = [];

  constructor(sessionId: string, space: Space, { ttlMs, ...options }: SessionOptions = {}) {
    this.#id = sessionId;
    this.#list = new ItemList(
      new OffloadingSpace(space, options),
      sessionId,
      ttlMs === undefined ? ttlMs : checkedMs(ttlMs, "ttlMs", 1),
    );
    this.#key = JSON.stringify([space.name, sessionId]);
    this.#removals = allRemovals.get(space.client.plain) ?? new Map<string, Removal>();
    allRemovals.set(space.client.plain, this.#removals);
  }

  getSessionId(): Promise<string> {
    return Promise.resolve(this.#id);
  }

  /** Returns the conversation, or its last `limit` items. */
  async getItems(limit?: number, run?: object): Promise<AgentInputItem[]> {
    if (this.#removals.get(this.#key)?.wasAddedTo) this.#removals.delete(this.#key);
    this.#justCleared = [];
    if (limit !== undefined && !(limit >= 1)) return [];
    const count = limit === undefined || limit > Number.MAX_SAFE_INTEGER ? undefined : Math.floor(limit);
    const { shown } = await this.#list.read(count);
    if (run && !count && !this.#seen.has(run)) this.#seen.set(run, new Set(shown.map(({ tag }) => tag.id)));
    return shown.slice(-(count ?? 0)).map((entry) => entry.item as AgentInputItem);
  }

  /** Appends the items in one commit. */
  async addItems(given: AgentInputItem[], run?: object): Promise<void> {
    const items = copied(given);
    if (!items.length) return;
    const removal = this.#removals.get(this.#key);
    this.#removals.delete(this.#key);
    const unseen = await unseenTurns(this.#justCleared.splice(0), items);
    if (removal && unseen.length) {
      // Another compaction may already have replaced all that this one covers, so it gets an ID to cover.
      const ids = new Set(unseen.map(({ tag }) => tag.id));
      removal.items = [...removal.items.filter(({ id }) => !ids.has(id)), { key: "", id: randomId() }];
    }
    const shown = removal || answersEarlierCall(items) ? (await this.#list.read()).shown : [];
    const tags = await (removal ? tagsForRewrite(items, shown, removal, false) : tagsForAppend(items, shown));
    const allTags = [...tags, ...unseen.map(({ tag }): Tag => ({ ...tag, shared: true }))];
    await this.#list.space.apply(this.#list.insertion([...items, ...unseen.map(itemOf)], allTags));
    this.#noteSeen(run, tags);
    if (removal) this.#remember(removal);
  }

  /** Two nodes may pop the same item. */
  async popItem(): Promise<AgentInputItem | undefined> {
    for (;;) {
      const snapshot = await this.#list.read(1);
      const last = snapshot.shown.at(-1);
      if (!last) return undefined;
      if (!(await this.#list.commit(snapshot, this.#list.erasures(snapshot, [last])))) continue;
      this.#remember(await removalOf([last], this.#removals.get(this.#key)));
      return last.item as AgentInputItem;
    }
  }

  /** Items that another node adds concurrently remain. */
  async clearSession(): Promise<void> {
    for (;;) {
      const snapshot = await this.#list.read();
      if (!(await this.#list.commit(snapshot, [remove(this.#list.path)]))) continue;
      this.#justCleared = snapshot.shown;
      return this.#remember(await removalOf(snapshot.shown, this.#removals.get(this.#key)));
    }
  }

  /**
   * Makes all members destroy the session, with its history, attachments and search entries. Items that another node
   * adds concurrently remain.
   */
  async eraseSession(): Promise<void> {
    this.#removals.delete(this.#key);
    this.#justCleared = [];
    await this.#list.erase();
  }

  /**
   * Erases every session whose ID begins with `prefix`, such as "ada:", and returns the IDs. That includes cleared and
   * expired sessions that are still in the node's history.
   */
  static async eraseUser(space: Space, { prefix }: { prefix: string }): Promise<string[]> {
    if (typeof prefix !== "string" || !/[^\p{L}\p{N}]$/u.test(prefix)) {
      throw invalid('must end with a separator, as "user-1:" does, so that it cannot match "user-12"', "prefix");
    }
    const ids = await idsEverUsed(new OffloadingSpace(space, {}), prefix);
    for (const id of ids) await new RejoinSession(id, space).eraseSession();
    return ids;
  }

  /**
   * Replaces the conversation with a compacted form of it, in one commit. If another node concurrently summarizes at
   * least the same items, only one summary remains. Items that arrived during the run stay, after the new ones.
   */
  async replaceHistoryWithCompaction(given: AgentInputItem[], run?: object): Promise<void> {
    const items = copied(given);
    const seen = run && this.#seen.get(run);
    for (;;) {
      const snapshot = await this.#list.read();
      const gone = snapshot.shown.filter(({ tag }) => !seen || seen.has(tag.id));
      const tags = await tagsForRewrite(items, [], await removalOf(gone), true);
      const operations = [...this.#list.erasures(snapshot, gone), ...this.#list.insertion(items, tags, 0)];
      if (!(await this.#list.commit(snapshot, operations))) continue;
      this.#removals.delete(this.#key);
      return this.#noteSeen(run, tags);
    }
  }

  /** During a partition, a node checks the ID and the suffix only against the writes that it has. */
  async applyHistoryTransaction(
    { operationId, transaction }: SessionHistoryTransactionArgs,
    run?: object,
  ): Promise<void> {
    if (typeof operationId !== "string" || !operationId.trim()) throw new UserError("operationId must not be empty");
    const isAppend = transaction?.type === "append_items";
    if (!isAppend && transaction?.type !== "replace_suffix") throw new UserError("unsupported history transaction");
    const items = copied(isAppend ? transaction.items : transaction.replacement);
    const expected = isAppend ? [] : copied(transaction.expectedSuffix);
    const [name, content] = await Promise.all([digest(operationId), digest(isAppend, expected, items)]);
    const path = `${this.#list.path}/operations/register:${escape(name)}`;
    for (;;) {
      const snapshot = await this.#list.read();
      const [applied] = await this.#list.space.read(path);
      if (applied === content) return;
      if (applied) throw new UserError(`operation ${operationId} was already applied with a different transaction`);
      const before = snapshot.shown.slice(0, Math.max(snapshot.shown.length - expected.length, 0));
      const gone = snapshot.shown.slice(before.length);
      if (!same(gone.map(itemOf), expected)) throw new UserError("the session no longer ends with the expected suffix");
      const tags = await (isAppend
        ? tagsForAppend(items, before, name)
        : tagsForRewrite(items, before, await removalOf(gone), false));
      const operations = [
        assign(path, content),
        ...(isAppend ? [] : this.#list.erasures(snapshot, gone)),
        ...this.#list.insertion(items, tags),
      ];
      if (await this.#list.commit(snapshot, operations, [{ path, exists: false }])) return this.#noteSeen(run, tags);
    }
  }

  /** Replaces function calls in place, in one commit. */
  async applyHistoryMutations({ mutations }: SessionHistoryRewriteArgs): Promise<void> {
    const calls = mutations.filter((mutation) => mutation.type === "replace_function_call");
    const replacements = new Map<unknown, unknown>(calls.map((each) => [each.callId, copied([each.replacement])[0]]));
    while (replacements.size) {
      const snapshot = await this.#list.read();
      const operations = this.#replacing(snapshot, replacements);
      if (!operations.length || (await this.#list.commit(snapshot, operations))) return;
    }
  }

  /** The first call with an ID is replaced, and any others are removed. */
  #replacing({ stored, shown }: Snapshot, replacements: Map<unknown, unknown>): Operation[] {
    const callIdOf = ({ item }: Entry): unknown => field(item, "type") === "function_call" && field(item, "callId");
    return stored.toReversed().flatMap((entry) => {
      const replacement = replacements.get(callIdOf(entry));
      if (!replacement) return [];
      const isFirst = shown.find((each) => callIdOf(each) === callIdOf(entry)) === entry;
      const insertion = isFirst
        ? this.#list.insertion([replacement], [{ ...entry.tag, shared: true }], entry.index)
        : [];
      return [...this.#list.erasuresOf([entry]), ...insertion];
    });
  }

  #noteSeen(run: object | undefined, tags: Tag[]): void {
    for (const { id } of tags) if (run) this.#seen.get(run)?.add(id);
  }

  #remember(removal: Removal): void {
    this.#removals.delete(this.#key);
    if (removal.items.length) this.#removals.set(this.#key, removal);
    if (this.#removals.size > removalsMax) this.#removals.delete(this.#removals.keys().next().value!);
  }
}

function itemOf(entry: Entry): unknown {
  return entry.item;
}

/** Also rejects items that cannot be stored, before anything is changed. */
function copied(items: AgentInputItem[]): unknown[] {
  if (!Array.isArray(items)) throw new UserError("expected an array of items");
  return parse(stringify(items, ["items"])) as unknown[];
}
