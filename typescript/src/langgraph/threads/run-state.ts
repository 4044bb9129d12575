// What the saver remembers of one run. It travels in the run's config.
import type { RunnableConfig } from "@langchain/core/runnables";
import { randomId } from "../../json.js";
import type { Gate } from "../runs/gate.js";
import type { Lease } from "../runs/lease.js";
import type { Known } from "./cache.js";
import { configurableOf } from "./layout.js";
import type { Found, Reader } from "./reader.js";

export const runKey = "__rejoin_run";

export class RunState {
  /** The root checkpoint that the run follows, whatever is replicated later. Empty if the thread had none. */
  pinned: string | undefined;
  /** The pinned checkpoint, until LangGraph has asked for it. */
  found: Found | undefined;
  gate: Gate | undefined;
  /** False if `autoMerge` has prepared the run, or its config names a checkpoint. */
  needsMerge = true;
  /** The root checkpoint that the run has loaded or written last. */
  last: string | undefined;
  /** The writer of the run's checkpoints and entries. Overlapping runs may share a saver. */
  readonly name: string = randomId().slice(0, 8);
  /** By checkpoint key, the writer and task of the entries that the run has received. */
  readonly loaded: Map<string, [string, string][]> = new Map();
  #born: string | undefined;
  #wasDeleted = false;

  constructor(
    readonly thread: string,
    readonly lease?: Lease | undefined,
  ) {}

  note(known: Known, id: string): void {
    [this.last, this.#born] = [id, known.isBorn ? String(known.stamp.born) : undefined];
  }

  /** Whether the thread was deleted during the run. Its next checkpoint would restore it. */
  async wasDeleted(reader: Reader, known: Known): Promise<boolean> {
    if (!this.last || this.#wasDeleted || String(known.stamp.born) === this.#born) return this.#wasDeleted;
    // A full node and a concurrent first write change the stamp too.
    this.#wasDeleted = !(await reader.find(this.thread, "", this.last));
    this.#born = String(known.stamp.born);
    if (this.#wasDeleted) {
      const problem = "was deleted or has expired; the rest of its run is not stored";
      console.warn(`rejoin: thread ${JSON.stringify(this.thread)} ${problem}`);
    }
    return this.#wasDeleted;
  }

  /** LangGraph's debug output contains the config. */
  toJSON(): undefined {
    return undefined;
  }
}

export function runOf(config: RunnableConfig, thread: string): RunState | undefined {
  const run = configurableOf(config)[runKey];
  return run instanceof RunState && run.thread === thread ? run : undefined;
}

/** LangGraph loads a run's checkpoint with a config from which it derives all later ones. Only a run has `control`. */
export function attachRun(config: RunnableConfig, thread: string): RunState | undefined {
  if (!runOf(config, thread) && "control" in config) configurableOf(config)[runKey] = new RunState(thread);
  return runOf(config, thread);
}
