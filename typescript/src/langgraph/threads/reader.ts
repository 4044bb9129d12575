// Reads checkpoints and their ancestors. A checkpoint that lacks a value is hidden: its thread was deleted while
// another node wrote it.
import {
  type BaseCheckpointSaver,
  type CheckpointMetadata,
  type CheckpointPendingWrite,
  type CheckpointTuple,
  maxChannelVersion,
  TASKS,
} from "@langchain/langgraph-checkpoint";
import { readMany } from "../../operations.js";
import type { Space } from "../../space.js";
import type { Cache, Known, Stamp } from "./cache.js";
import {
  configOf,
  deltaRefs,
  keyOf,
  newestFirst,
  parseEntries,
  parseRecord,
  Paths,
  pendingWrites,
  refsIn,
  type Step,
  type Write,
} from "./layout.js";
import { type Codec, namesIn, type Ref } from "./values.js";

const ancestorsPerRead = 128;

/** A checkpoint whose values are all `known`. */
export interface Found extends Step {
  known: Known;
  /** The keys of the ends of its namespace, newest first. */
  ends: string[];
}

/** The ends of all namespaces, the keys of the reruns, and the newest end of the root graph. */
export interface Survey {
  ends: string[];
  reruns: string[];
  found: Found | undefined;
}

export type DeltaHistories = Awaited<ReturnType<BaseCheckpointSaver["getDeltaChannelHistory"]>>;

export class Reader {
  constructor(
    readonly space: Space,
    readonly codec: Codec,
    readonly cache: Cache,
  ) {}

  /** Without an ID, finds the newest end. That takes one request if this saver wrote it. */
  async find(thread: string, namespace: string, id?: string): Promise<Found | undefined> {
    if (id) return (await this.#at(thread, namespace, keyOf(namespace, id))).found;
    return (await this.#newest(thread, namespace, keyOf(namespace))).found;
  }

  survey(thread: string): Promise<Survey> {
    return this.#newest(thread, "", "");
  }

  /** Returns the keys of the ends, newest first. They may include hidden checkpoints. */
  async endKeys(thread: string, prefix: string): Promise<string[]> {
    const [ranks] = await this.space.read({ path: new Paths(thread).ends, prefix });
    return newestFirst(ranks as Record<string, string> | undefined);
  }

  async refresh(thread: string): Promise<Known> {
    const [stamp] = await this.space.read(new Paths(thread).stamp);
    return this.cache.under(thread, stamp as Stamp | undefined);
  }

  /** Reads one checkpoint, without regard to the stamp. */
  async load(known: Known, key: string): Promise<void> {
    const [text, log] = await this.space.read(known.paths.checkpoint(key), known.paths.entries(key));
    if (!text) return;
    const step = { record: parseRecord(text as string), entries: parseEntries(log as string[] | undefined) };
    if (await this.fetch(known, refsIn(step))) known.note(step);
  }

  /** Reads all checkpoints whose keys start with `prefix`, but not their values. */
  async steps(thread: string, prefix: string): Promise<[Known, Map<string, Step>]> {
    const paths = new Paths(thread);
    const queries = [paths.stamp, { path: paths.checkpoints, prefix }, { path: paths.writes, prefix }];
    const [stamp, texts = {}, logs = {}] = (await this.space.read(...queries)) as [
      Stamp?,
      Record<string, string>?,
      Record<string, string[]>?,
    ];
    const steps = new Map<string, Step>();
    for (const [key, text] of Object.entries(texts)) {
      steps.set(key, { record: parseRecord(text), entries: parseEntries(logs[key]) });
    }
    return [this.cache.under(thread, stamp), steps];
  }

  /** Makes known what the refs need. Returns false if some of it is gone. */
  async fetch(known: Known, refs: Ref[]): Promise<boolean> {
    const gone = new Set<string>();
    for (;;) {
      const names = [...namesIn(refs, known.cells).keys()].filter((name) => !known.cells.has(name) && !gone.has(name));
      if (!names.length) return !gone.size;
      const paths = names.map((name) => known.paths.value(name));
      const cells = await readMany(this.space, paths);
      names.forEach((name, index) => {
        const cell = cells[index] as string | undefined;
        if (cell === undefined) return gone.add(name);
        known.add(name, cell);
        if (known.isBorn) known.stored.add(name);
      });
    }
  }

  async tupleOf(thread: unknown, { record, entries }: Step, known: Known): Promise<CheckpointTuple> {
    const { namespace, id, parents } = record;
    const join = async ([name, ref]: [string, Ref]) => [name, await this.codec.join(ref, known.cells)] as const;
    const [values, metadata, writes] = await Promise.all([
      Promise.all(Object.entries(record.values).map(join)),
      this.codec.decode(record.metadata),
      this.#decodeWrites(pendingWrites(entries), known),
    ]);
    const tuple = {
      config: configOf(thread, namespace, id),
      checkpoint: { ...record.checkpoint, id, channel_values: Object.fromEntries(values) },
      metadata: metadata as CheckpointMetadata,
      parentConfig: parents.length ? configOf(thread, namespace, parents[0]) : undefined,
      pendingWrites: writes,
    };
    if (tuple.checkpoint.v < 4 && parents.length) await this.#addSends(tuple, keyOf(namespace, parents[0]), known);
    return tuple;
  }

  async deltaHistory(
    thread: string,
    namespace: string,
    id: string | undefined,
    channels: string[],
  ): Promise<DeltaHistories> {
    const histories: DeltaHistories = Object.fromEntries(channels.map((name) => [name, { writes: [] }]));
    const found = channels.length ? await this.find(thread, namespace, id) : undefined;
    if (!found) return histories;
    const { known, record } = found;
    const steps = new Map<string, Step>();
    let refs = deltaRefs(record, channels, steps);
    while (refs.missing && (await this.#addAncestors(known.paths, namespace, refs.missing, steps))) {
      refs = deltaRefs(record, channels, steps);
    }
    if (!(await this.fetch(known, [...refs.seeds.values(), ...refs.writes.map((write) => write.value)]))) {
      return histories;
    }
    for (const [name, seed] of refs.seeds) histories[name]!.seed = await this.codec.join(seed, known.cells);
    for (const write of await this.#decodeWrites(refs.writes, known)) histories[write[1]]!.writes.push(write);
    return histories;
  }

  async #newest(thread: string, namespace: string, prefix: string): Promise<Survey> {
    const guess = (!namespace && this.cache.get(thread)?.lastKey) || keyOf(namespace);
    const survey = await this.#at(thread, namespace, guess, prefix, true);
    for (const key of survey.ends.filter((end) => end.startsWith(keyOf(namespace)))) {
      survey.found ??= (await this.#at(thread, namespace, key)).found;
    }
    return survey;
  }

  async #at(thread: string, namespace: string, key: string, prefix = keyOf(namespace), onlyNewest = false) {
    const paths = new Paths(thread);
    const [stamp, ranks, text, log, reruns = []] = (await this.space.read(
      paths.stamp,
      { path: paths.ends, prefix },
      paths.checkpoint(key),
      paths.entries(key),
      ...(prefix ? [] : [{ path: paths.reruns, as: "names" } as const]),
    )) as [Stamp?, Record<string, string>?, string?, string[]?, string[]?];
    const known = this.cache.under(thread, stamp);
    const survey: Survey = { ends: newestFirst(ranks), reruns, found: undefined };
    const ends = survey.ends.filter((end) => end.startsWith(keyOf(namespace)));
    if (!text || (onlyNewest && ends[0] !== key)) return survey;
    const step = { record: parseRecord(text), entries: parseEntries(log) };
    if (!(await this.fetch(known, refsIn(step)))) return survey;
    known.note(step);
    return { ...survey, found: { ...step, known, ends } };
  }

  /** Reads a checkpoint with those whose IDs precede it, which are usually its ancestors. */
  async #addAncestors(paths: Paths, namespace: string, id: string, steps: Map<string, Step>): Promise<boolean> {
    const page = { prefix: keyOf(namespace), before: `${keyOf(namespace, id)} `, from: -ancestorsPerRead };
    const [texts = {}] = (await this.space.read({ path: paths.checkpoints, ...page })) as [Record<string, string>?];
    const logPaths = Object.keys(texts).map((key) => paths.entries(key));
    const logs = (await readMany(this.space, logPaths)) as (string[] | undefined)[];
    Object.values(texts).forEach((text, index) => {
      const record = parseRecord(text);
      steps.set(record.id, { record, entries: parseEntries(logs[index]) });
    });
    return steps.has(id);
  }

  #decodeWrites(writes: Write[], known: Known): Promise<CheckpointPendingWrite[]> {
    return Promise.all(
      writes.map(async ({ task, channel, value }): Promise<CheckpointPendingWrite> => {
        return [task, channel, await this.codec.join(value, known.cells)];
      }),
    );
  }

  /** Before format 4, a checkpoint's sends were the writes of its parent. */
  async #addSends({ checkpoint }: CheckpointTuple, parentKey: string, known: Known): Promise<void> {
    const [log] = await this.space.read(known.paths.entries(parentKey));
    const sends = pendingWrites(parseEntries(log as string[] | undefined)).filter((write) => write.channel === TASKS);
    const refs = sends.map((write) => write.value);
    if (!sends.length || !(await this.fetch(known, refs))) return;
    const versions = Object.values(checkpoint.channel_versions);
    checkpoint.channel_values[TASKS] = (await this.#decodeWrites(sends, known)).map((write) => write[2]);
    checkpoint.channel_versions[TASKS] = versions.length ? maxChannelVersion(...versions) : 1;
  }
}
