// Writes checkpoints and the output of tasks.
import { type Checkpoint, type PendingWrite, RESUME, WRITES_IDX_MAP } from "@langchain/langgraph-checkpoint";
import type { Operation } from "../../data/ref.js";
import { assign, remove, unlessExists } from "../../operations.js";
import type { Parent } from "./cache.js";
import type { Build, Commits } from "./commits.js";
import type { Labels } from "./labels.js";
import { commandTask, type Entry, keyOf, mergeTask, partsOf, type Paths, rankAfter, type Stored } from "./layout.js";
import type { Reader } from "./reader.js";
import { rightCreation } from "./rights.js";
import type { RunState } from "./run-state.js";
import { named, type Ref } from "./values.js";

const noParent: Parent = { rank: "", versions: {}, values: {}, entries: [], parents: [], writer: "", saw: [] };

export interface NewCheckpoint {
  namespace: string;
  /** The newest comes first. */
  parents: string[];
  checkpoint: Checkpoint;
  metadata: object;
  /** The channels that have a new version. */
  changed: string[];
  /** The keys of the ends that time travel leaves. */
  left?: string[];
  /** The keys of ends that the checkpoint replaces in addition to its parents. */
  abandoned?: string[];
  /** Applies to a root checkpoint that is not a merge. */
  createsRight: boolean;
  /** The metadata of the run, which only the thread's summary keeps. */
  runMetadata?: object | undefined;
  run?: RunState | undefined;
  /** By default, nothing is written if the first parent has been deleted. */
  needsParent?: boolean;
}

export class Writer {
  constructor(
    readonly reader: Reader,
    readonly commits: Commits,
    private readonly name: string,
    private readonly labels: Labels,
  ) {}

  /** The checkpoint becomes an end in place of its parents. */
  put(thread: string, checkpoint: NewCheckpoint): Promise<void> {
    return this.commits.add(this.reader, thread, this.#preparePut(thread, checkpoint));
  }

  putWrites(
    thread: string,
    key: string,
    writes: PendingWrite[],
    task: string,
    taskPath: string,
    run?: RunState,
  ): Promise<void> {
    const prepared = Promise.all(writes.map(([, value]) => this.reader.codec.split(value))).then(
      (parts): Build =>
        async (known, nameOf) => {
          if (await run?.wasDeleted(this.reader, known)) return { operations: [] };
          const entry: Entry = { writer: run?.name ?? this.name, task, taskPath, writes: [] };
          writes.forEach(([channel], index) => {
            const position = Object.hasOwn(WRITES_IDX_MAP, channel) ? WRITES_IDX_MAP[channel]! : index;
            entry.writes.push([position, channel, named(parts[index]!, nameOf)]);
          });
          const operations = [push(known.paths, key, JSON.stringify(entry))];
          if (isRerun(entry, known.parents.get(key) ?? noParent)) operations.push(assign(known.paths.rerun(key), true));
          return { operations, committed: () => run?.lease?.noteResults(writes.map(([, value]) => value)) };
        },
    );
    return this.commits.add(this.reader, thread, prepared);
  }

  async #preparePut(thread: string, given: NewCheckpoint): Promise<Build> {
    const { namespace, parents, changed, run, needsParent = true } = given;
    const { id, channel_values: values, ...checkpoint } = given.checkpoint;
    const { codec } = this.reader;
    const split = async (name: string) => [name, await codec.split(values[name])] as const;
    const [metadata, newParts] = await Promise.all([
      codec.encode(given.metadata),
      Promise.all(changed.filter((name) => Object.hasOwn(values, name)).map(split)),
    ]);
    return async (known, nameOf) => {
      if (await run?.wasDeleted(this.reader, known)) return { operations: [] };
      const parentKey = parents.length ? keyOf(namespace, parents[0]) : "";
      if (parentKey && !known.parents.has(parentKey)) await this.reader.load(known, parentKey);
      if (parentKey && needsParent && !known.parents.has(parentKey)) return { operations: [] };
      const parent = known.parents.get(parentKey) ?? noParent;
      const refs = new Map<string, Ref>();
      // Branches give different values the same version, so a version identifies a value only along one branch.
      for (const [name, ref] of parents.length === 1 ? Object.entries(parent.values) : []) {
        const version = checkpoint.channel_versions[name];
        if (version !== undefined && version === parent.versions[name] && !changed.includes(name)) refs.set(name, ref);
      }
      // A parent that was deleted meanwhile lacks the unchanged values.
      const lacking = parentKey ? Object.keys(values).filter((name) => !refs.has(name) && !changed.includes(name)) : [];
      for (const [name, parts] of [...newParts, ...(await Promise.all(lacking.map(split)))]) {
        refs.set(name, named(parts, nameOf));
      }
      const left = (given.left ?? []).filter((key) => key !== parentKey).map((key) => partsOf(key)[1]);
      const writer = run?.name ?? this.name;
      const record: Stored = {
        namespace,
        id,
        rank: rankAfter(parent.rank, id),
        parents,
        ...(left.length > 0 && { left }),
        writer,
        saw: (run?.loaded.get(parentKey) ?? parent.entries).filter(([other]) => other !== writer),
        checkpoint,
        metadata,
        values: Object.fromEntries(refs),
      };
      // `updateState` stores a copy beside its original, so both result from the same writes.
      const isCopy = !run && "source" in given.metadata && given.metadata.source === "fork";
      const original = isCopy ? known.originalOf(record) : undefined;
      if (original) [record.writer, record.saw] = [original.writer, original.saw];
      const createsRight = given.createsRight && !namespace && parents.length < 2;
      const lease = createsRight ? run?.lease : undefined;
      lease?.noteResults(Object.values(values));
      const [right, held] = lease?.rightOf(record) ?? [[rightCreation(known.paths, id)]];
      const operations = (creation?: Operation[]) => this.#operations(thread, known.paths, record, given, creation);
      return {
        operations: operations(createsRight ? right : undefined),
        isOnce: createsRight,
        // Two nodes must not both create the right. An unguarded run fails over without it.
        fallback: createsRight && !lease ? () => operations([]) : undefined,
        committed: () => {
          known.note({ record, entries: [] });
          run?.loaded.delete(parentKey);
          run?.loaded.set(keyOf(namespace, id), []);
          if (!namespace) run?.note(known, id);
          if (lease) lease.held = held;
        },
      };
    };
  }

  #operations(thread: string, paths: Paths, record: Stored, given: NewCheckpoint, right?: Operation[]): Operation[] {
    const { abandoned = [], metadata, runMetadata } = given;
    const key = keyOf(record.namespace, record.id);
    const parents = record.parents.map((parent) => keyOf(record.namespace, parent));
    const former = [...parents, ...abandoned];
    const first = [...former.map((end) => remove(paths.end(end))), assign(paths.end(key), record.rank)];
    if (parents.length > 1) {
      const mark: Entry = { writer: this.name, task: mergeTask, taskPath: "", writes: [] };
      first.push(...parents.map((parent) => push(paths, parent, JSON.stringify(mark))));
    } else if (right) {
      first.push(...former.map((end) => remove(paths.resume(partsOf(end)[1]))), ...right);
    }
    if (!record.namespace)
      first.push(...this.labels.summarizing(thread, paths, record, { ...runMetadata, ...metadata }));
    return [
      unlessExists(paths.checkpoint(key), ...first),
      assign(paths.checkpoint(key), JSON.stringify(record)),
      this.labels.labelling(paths, record, metadata),
    ];
  }
}

export function push(paths: Paths, key: string, value: string): Operation {
  return { op: "push", path: paths.entries(key), value };
}

/** Whether a task finishes after an interrupt or error, so that another node may also have finished it. */
function isRerun({ task, writes }: Entry, checkpoint: Parent): boolean {
  if (task === commandTask || writes.every(([index]) => index < 0)) return false;
  return writes.some(([, channel]) => channel === RESUME) || checkpoint.entries.some((entry) => entry[1] === task);
}
