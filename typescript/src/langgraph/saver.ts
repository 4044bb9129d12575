import type { RunnableConfig } from "@langchain/core/runnables";
import {
  BaseCheckpointSaver,
  type ChannelVersions,
  type Checkpoint,
  type CheckpointListOptions,
  type CheckpointMetadata,
  type CheckpointTuple,
  ERROR,
  type PendingWrite,
  RESUME,
  type SerializerProtocol,
} from "@langchain/langgraph-checkpoint";
import { checkedMs, invalid, NotFound } from "../errors.js";
import { randomId } from "../json.js";
import { OffloadingSpace, type OffloadOptions } from "../offloading.js";
import { remove } from "../operations.js";
import type { Space } from "../space.js";
import { unmerged } from "./merge/report.js";
import { mergeWithoutGraph } from "./merge/stand-in.js";
import { checkPrefix } from "./store/erasing.js";
import type { RejoinStore } from "./store/store.js";
import { Cache } from "./threads/cache.js";
import { Catalog } from "./threads/catalog.js";
import { Commits } from "./threads/commits.js";
import { repairedEnds } from "./threads/ends.js";
import { checkOwner, eraseThread, threadsOf } from "./threads/erasing.js";
import { Labels } from "./threads/labels.js";
import {
  configOf,
  configurableOf,
  type Entry,
  keyOf,
  partsOf,
  Paths,
  placeOf,
  rootCheckpoint,
} from "./threads/layout.js";
import { listCheckpoints, threadIds } from "./threads/listing.js";
import { createRights } from "./threads/paused.js";
import { prune } from "./threads/pruning.js";
import { type DeltaHistories, Reader } from "./threads/reader.js";
import { Right } from "./threads/rights.js";
import { attachRun, runOf } from "./threads/run-state.js";
import { ByThread } from "./threads/scopes.js";
import { listThreads, type ListThreadsOptions, type ThreadPage } from "./threads/summaries.js";
import { abandonedBy, type Travel } from "./threads/travel.js";
import { Codec } from "./threads/values.js";
import { Writer } from "./threads/writer.js";

export interface SaverOptions extends OffloadOptions {
  serde?: SerializerProtocol;
  /** A thread expires this long after its last write. */
  ttlMs?: number;
  /**
   * The metadata keys that are also stored as plain text, for listings. The default is all of them, or none with a
   * custom `serde`, which may encrypt.
   */
  indexedMetadata?: string[];
}

export interface EraseUserOptions {
  /** The metadata key that names a thread's user. The default is `user_id`. */
  key?: string;
  store?: RejoinStore;
  /** The user's namespaces in the `store`. */
  namespaces?: string[][];
}

const replayKey = "__pregel_replay_state"; // in the config of a subgraph whose parent has travelled in time

/**
 * Stores LangGraph threads in a space. A write is as durable as the space's `wait` specifies. Concurrent runs of one
 * thread leave it with several `ends`, which `merge` joins.
 */
export class RejoinSaver extends BaseCheckpointSaver {
  /** For the merge. It is not part of the public interface. */
  readonly writer: Writer;
  readonly #reader: Reader;
  /**
   * For the calls that span threads. They use the space's own causal tokens, and so need their own cache. It is not
   * part of the public interface.
   */
  readonly catalog: Catalog;
  // Time travel leaves a branch on purpose; a run that another has overtaken does not. `put` gets the same arguments
  // in both cases, but only the traveller has asked for an old checkpoint by its ID. A run is identified by its signal.
  readonly #travels = new WeakMap<object, Travel>();

  constructor(space: Space, { serde, ttlMs, indexedMetadata, ...options }: SaverOptions = {}) {
    super(serde);
    const codec = new Codec(this.serde, !serde);
    const labels = new Labels(indexedMetadata ?? (serde ? [] : undefined));
    this.#reader = new Reader(new ByThread(space, options), codec, new Cache());
    this.catalog = new Catalog(new Reader(new OffloadingSpace(space, options), codec, new Cache()), labels);
    const commits = new Commits(ttlMs === undefined ? undefined : checkedMs(ttlMs, "ttlMs", 1));
    this.writer = new Writer(this.#reader, commits, randomId().slice(0, 8), labels);
  }

  /**
   * Returns the checkpoint that the config names, or else the newest end of its thread. For a run, it first merges the
   * branches, or throws `UnmergedBranches`.
   */
  async getTuple(config: RunnableConfig): Promise<CheckpointTuple | undefined> {
    if (configurableOf(config).thread_id === undefined) return undefined;
    const [thread, namespace, id] = placeOf(config);
    const state = namespace ? undefined : attachRun(config, thread);
    const run = id ? undefined : state;
    if (run?.pinned === "") return undefined;
    let found = run?.found ?? (await this.#reader.find(thread, namespace, id ?? run?.pinned));
    if (run) run.found = undefined;
    if (state && id) state.needsMerge = false;
    if (found && found.ends.length > 1 && !id && needsMerge(config) && (await this.ends(config)).length > 1) {
      if (namespace) throw unmerged(thread, "they are in a subgraph");
      found = await mergeWithoutGraph(this, thread);
    }
    if (!found) return undefined;
    const { record, ends, known } = found;
    if (state && !state.last) state.note(known, record.id);
    // A run loads its root checkpoint once, and that of a subgraph for each attempt.
    const [key, loaded] = [keyOf(namespace, record.id), runOf(config, thread)?.loaded];
    const seen = found.entries.map(({ writer, task }): [string, string] => [writer, task]);
    if (namespace || !loaded?.has(key)) loaded?.set(key, seen);
    if (id) {
      if (!ends.includes(key)) this.#travels.set(config.signal ?? known, { thread, key, rank: record.rank, ends });
    } else if (!namespace) {
      if (ends.length < 2) known.wasWarnedAbout = false;
      else if (!known.wasWarnedAbout) known.wasWarnedAbout = await this.#warnOfBranches(thread);
    }
    const entries = runOf(config, thread)?.gate ? found.entries.map(withoutFailedAnswers) : found.entries;
    return this.#reader.tupleOf(configurableOf(config).thread_id, { record, entries }, known);
  }

  /** Lists the newest first, and each checkpoint before its parent whatever the clocks were. */
  list(config: RunnableConfig, options: CheckpointListOptions = {}): AsyncGenerator<CheckpointTuple> {
    const { thread_id } = configurableOf(config);
    if (thread_id === undefined || thread_id === null) return listCheckpoints(this.catalog, config, options);
    const { space, codec, cache } = this.#reader;
    const reader = new Reader(space.scoped(String(thread_id)), codec, cache);
    return listCheckpoints(new Catalog(reader, this.catalog.labels), config, options);
  }

  async put(
    config: RunnableConfig,
    checkpoint: Checkpoint,
    metadata: CheckpointMetadata,
    newVersions: ChannelVersions,
  ): Promise<RunnableConfig> {
    const [thread, namespace, parent] = placeOf(config);
    const travel = this.#travels.get(config.signal ?? this.#reader.cache.get(thread) ?? this);
    let [left, abandoned]: string[][] = [[], []];
    if (namespace && configurableOf(config)[replayKey]) {
      left = abandoned = (await this.#reader.endKeys(thread, keyOf(namespace))).slice(0, 1);
    } else if (travel?.thread === thread && travel.key === keyOf(namespace, parent)) {
      [left, abandoned] = [travel.ends, await abandonedBy(this.#reader, travel)];
    }
    const run = runOf(config, thread);
    const write = () =>
      this.writer.put(thread, {
        namespace,
        parents: parent && parent !== checkpoint.id ? [parent] : [],
        checkpoint,
        metadata,
        changed: Object.keys(newVersions),
        left,
        abandoned,
        createsRight: !!run, // also without `autoMerge`, so that a run with it can continue
        runMetadata: config.metadata,
        run,
        needsParent: false,
      });
    const gate = run?.gate;
    if (gate) gate.hasCheckpoint ||= !namespace;
    await (gate ? gate.pass(() => gate.afterHeld(write)) : write());
    return configOf(configurableOf(config).thread_id, namespace, checkpoint.id);
  }

  async putWrites(config: RunnableConfig, writes: PendingWrite[], taskId: string, taskPath = ""): Promise<void> {
    const [thread, namespace, id] = placeOf(config);
    if (!id) throw invalid("putWrites requires a config with a checkpoint_id");
    const [run, copies] = [runOf(config, thread), [...writes]];
    const write = () => this.writer.putWrites(thread, keyOf(namespace, id), copies, taskId, taskPath, run);
    await (run?.gate ? run.gate.afterHeld(write) : write());
  }

  /** A run of the thread that is still active stores nothing more. */
  async deleteThread(threadId: string): Promise<void> {
    const thread = String(threadId);
    await this.#reader.space.apply([remove(new Paths(thread).thread)], { idempotent: true });
    this.#reader.cache.under(thread, undefined);
  }

  /** Deletes the thread, and makes all members destroy its history and attachments. */
  eraseThread(threadId: string): Promise<void> {
    return eraseThread(this.#reader, String(threadId));
  }

  /** Erases the threads whose metadata `key` is `userId`, and namespaces of a store. Returns the threads' IDs. */
  async eraseUser(userId: string | number, options: EraseUserOptions = {}): Promise<string[]> {
    const { key = "user_id", store, namespaces = [] } = options;
    checkOwner(key, userId);
    if (!this.catalog.labels.mayIndex(key)) {
      throw invalid(
        `with a custom serializer, threads record ${JSON.stringify(key)} only if it is listed`,
        "indexedMetadata",
      );
    }
    if (!store !== !namespaces.length) {
      throw invalid('pass both or neither, as in { store, namespaces: [["users", userId]] }', "namespaces");
    }
    namespaces.forEach(checkPrefix);
    for (const prefix of namespaces) await store!.erase(prefix);
    const threads = await threadsOf(this.catalog.reader, key, userId);
    for (const thread of threads) await this.eraseThread(thread);
    return threads;
  }

  override async getDeltaChannelHistory(options: {
    config: RunnableConfig;
    channels: string[];
  }): Promise<DeltaHistories> {
    return this.#reader.deltaHistory(...placeOf(options.config), options.channels);
  }

  /** The last checkpoint of each branch of the thread, newest first. */
  async ends(config: RunnableConfig): Promise<RunnableConfig[]> {
    const [thread, namespace] = placeOf(config);
    return (await repairedEnds(this.#reader, thread, namespace)).map((key) => configOf(thread, ...partsOf(key)));
  }

  /**
   * Creates the right to resume each paused thread that never had one, and returns their IDs. It is safe to repeat on
   * any node. Requires `may = "operate"`, and throws `Timeout` while a member is unreachable.
   */
  async createRights(): Promise<string[]> {
    return createRights(this.catalog.reader.space, await this.threads());
  }

  /** The IDs of all threads, sorted. */
  threads(): Promise<string[]> {
    return threadIds(this.#reader);
  }

  /** Returns a page of the threads with this metadata, the most recently written first. */
  listThreads(options: ListThreadsOptions = {}): Promise<ThreadPage> {
    return listThreads(this.catalog, options);
  }

  /** Updates the listings after writes by release 0.2.0, or a change of `indexedMetadata`. */
  async reindex(): Promise<void> {
    await new Catalog(this.#reader, this.catalog.labels).repair(await this.threads());
  }

  /**
   * Keeps only the latest checkpoint, paused subgraph calls and unmerged branches. Requires `may = "operate"`, and
   * throws `Timeout` while a peer is unreachable.
   */
  async prune(threadIds: string[]): Promise<void> {
    if (!Array.isArray(threadIds)) throw invalid("expected an array of thread IDs");
    await prune(this.#reader, threadIds.map(String));
  }

  /**
   * Gives the client's node a new right to resume the thread, overriding `resumeOnce`. If another node has resumed
   * the thread, or does so before it receives this write, the interrupt is resumed twice.
   */
  async takeOver(config: RunnableConfig): Promise<void> {
    const [thread] = placeOf(config);
    const found = await this.#reader.find(thread, "", rootCheckpoint(config));
    if (!found) throw new NotFound("not_found", "cannot take over: no such thread or checkpoint", thread);
    const { known, record } = found;
    const renewal = new Right(this.#reader.space, thread, record.id).renewal();
    await this.#reader.space.apply([...renewal, ...this.writer.commits.expiry(known)], { wait: "durable" });
  }

  async #warnOfBranches(thread: string): Promise<boolean> {
    const { length } = await repairedEnds(this.#reader, thread, "");
    if (length < 2) return false;
    const problem = `has ${length} branches, and only the newest is visible`;
    console.warn(`rejoin: thread ${JSON.stringify(thread)} ${problem}; join them with autoMerge or merge`);
    return true;
  }
}

/** Whether a run that `autoMerge` has not prepared is loading the state that it begins with. */
function needsMerge(config: RunnableConfig): boolean {
  const [thread, namespace] = placeOf(config);
  const run = runOf(config, thread);
  if (run) return run.needsMerge && (!!namespace || !run.last);
  // An agent with middleware reads the state with its run's config, and passes it on as input.
  return !namespace && config.metadata?.ls_integration === "langchain_create_agent";
}

/**
 * A guarded run gets its answers from its right. If it also loaded those of a failed attempt, LangGraph would give the
 * same answer to the task's next interrupt.
 */
function withoutFailedAnswers(entry: Entry): Entry {
  if (!entry.writes.some(([, channel]) => channel === ERROR)) return entry;
  return { ...entry, writes: entry.writes.filter(([, channel]) => channel !== RESUME) };
}
