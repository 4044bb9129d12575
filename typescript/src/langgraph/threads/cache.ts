// Remembers the values that the cluster has for a thread, so that they are neither fetched nor sent again.
//
// This knowledge is valid while the thread's stamp stays the same. Every read compares the stamp, and every write has
// it as a condition. A stamp has two parts: `born`, which is removed with the thread, and `trimmed`, which changes when
// checkpoints or values are removed. A node at its memory limit accepts only removals, so it removes the stamp instead.
import { randomId } from "../../json.js";
import { keyOf, Paths, type Step, type Stored } from "./layout.js";
import type { Cell, Ref } from "./values.js";

/** Begins `born` if the thread has labels, and sorts after any other beginning. */
export const labelled = "~";
const charactersMax = 32 << 20;
const threadsMax = 1024;
const parentsMax = 16;
const overheadPerCell = 150;

export type Stamp = { born?: string[]; trimmed?: string[] };

/** The parts of a checkpoint that its child or its copy needs. */
export interface Parent extends Pick<Stored, "parents" | "writer" | "saw"> {
  rank: string;
  versions: Record<string, number | string>;
  values: Record<string, Ref>;
  /** The writer and task of each entry. */
  entries: [string, string][];
}

/** The knowledge about one thread under one stamp. */
export class Known {
  readonly paths: Paths;
  readonly stamp: Stamp;
  readonly cells: Map<string, Cell> = new Map();
  readonly names: Map<Cell, string> = new Map();
  /** The names that need not be sent. Values that were read without a stamp may be gone, and do not count. */
  readonly stored: Set<string> = new Set();
  readonly parents: Map<string, Parent> = new Map();
  isBorn: boolean;
  lastKey = "";
  wasWritten = false;
  wasWarnedAbout = false;
  characters = 0;

  constructor(thread: string, stamp: Stamp = {}) {
    this.paths = new Paths(thread);
    this.isBorn = stamp.born !== undefined;
    this.stamp = { born: stamp.born ?? [labelled + randomId()], trimmed: stamp.trimmed };
  }

  add(name: string, cell: Cell): string {
    if (!this.cells.has(name)) this.characters += cell.length + overheadPerCell;
    this.cells.set(name, cell);
    this.names.set(cell, name);
    return name;
  }

  note({ record, entries }: Step): void {
    const key = keyOf(record.namespace, record.id);
    if (!record.namespace) this.lastKey = key;
    this.parents.delete(key);
    this.parents.set(key, {
      rank: record.rank,
      versions: { ...record.checkpoint.channel_versions },
      values: this.isBorn ? record.values : {},
      entries: entries.map((entry) => [entry.writer, entry.task]),
      parents: record.parents,
      writer: record.writer,
      saw: record.saw,
    });
    if (this.parents.size > parentsMax) this.parents.delete(this.parents.keys().next().value!);
  }

  /** The most recently read checkpoint with the same parents and channel versions. */
  originalOf(copy: Stored): Parent | undefined {
    const wanted = JSON.stringify([copy.parents, copy.checkpoint.channel_versions]);
    return [...this.parents.values()]
      .reverse()
      .find((each) => JSON.stringify([each.parents, each.versions]) === wanted);
  }
}

/** Evicts the least recently read threads. */
export class Cache {
  readonly #threads = new Map<string, Known>();
  #uses = 0;

  get(thread: string): Known | undefined {
    if (++this.#uses % 16 === 0) this.#shrink();
    return this.#threads.get(thread);
  }

  /** Returns what is known now that this stamp has been read. */
  under(thread: string, stamp: Stamp | undefined): Known {
    let known = this.get(thread);
    if (!known || JSON.stringify(known.stamp) !== JSON.stringify(stamp)) known = new Known(thread, stamp);
    this.#threads.delete(thread);
    this.#threads.set(thread, known);
    return known;
  }

  #shrink(): void {
    let total = 0;
    for (const known of this.#threads.values()) total += known.characters;
    for (const [thread, known] of this.#threads) {
      // The last thread stays whatever its size, or each of its steps would store all values again.
      if (this.#threads.size === 1 || (total <= charactersMax && this.#threads.size <= threadsMax)) break;
      this.#threads.delete(thread);
      total -= known.characters;
    }
  }
}
