// Group commit: the writes of a thread that are ready at the same time share one request and one fsync.
import type { Operation } from "../../data/ref.js";
import { Conflict, OutcomeUnknown } from "../../errors.js";
import { randomId } from "../../json.js";
import { assign, batches, unlessExists } from "../../operations.js";
import type { Known } from "./cache.js";
import type { Reader } from "./reader.js";
import type { Cell } from "./values.js";

const batchBytes = 1 << 19; // other clients wait while the node works on a request, and nginx accepts 1 MiB

/** Applying the operations twice must be harmless, unless `isOnce` is set. */
export interface Change {
  operations: Operation[];
  isOnce?: boolean;
  /** Operations that are harmless to repeat, for the case that the outcome of the others is unknown. */
  fallback?: (() => Operation[]) | undefined;
  committed?: () => void;
}

/** May be called again, if the stamp has changed. `nameOf` adds a value to the commit if the cluster lacks it. */
export type Build = (known: Known, nameOf: (cell: Cell) => string) => Change | Promise<Change>;

interface Job {
  build: Promise<Build | undefined>;
  resolve: () => void;
  reject: (error: unknown) => void;
}

const nextTurn =
  (globalThis as { setImmediate?: (callback: () => void) => void }).setImmediate ??
  ((callback) => setTimeout(callback));

export class Commits {
  readonly #queues = new Map<string, Job[]>();

  constructor(private readonly ttlMs: number | undefined) {}

  /** Changes are applied in the order of these calls. */
  add(reader: Reader, thread: string, build: Promise<Build>): Promise<void> {
    return new Promise((resolve, reject) => {
      const job: Job = { build: build.catch((error: Error) => void reject(error)), resolve, reject };
      if (this.#queues.get(thread)?.push(job)) return;
      this.#queues.set(thread, [job]);
      nextTurn(() => void this.#drain(reader, thread));
    });
  }

  /** Renews the thread's TTL. Without a TTL, the first write clears any earlier one. */
  expiry(known: Known): Operation[] {
    const path = known.paths.thread;
    if (this.ttlMs) return [{ op: "expire", path, in_ms: this.ttlMs }];
    const isPermanent = { path, as: "expiry", equals: null } as const;
    return known.wasWritten ? [] : [{ op: "when", if: [isPermanent], ops: [], else: [{ op: "persist", path }] }];
  }

  async #drain(reader: Reader, thread: string): Promise<void> {
    const queue = this.#queues.get(thread)!;
    const jobs = queue.splice(0);
    try {
      const builds = (await Promise.all(jobs.map((job) => job.build))).filter((build) => build !== undefined);
      let known = reader.cache.get(thread) ?? (await reader.refresh(thread));
      while (builds.length && !(await this.#commit(reader, known, builds))) known = await reader.refresh(thread);
      for (const job of jobs) job.resolve();
    } catch (error) {
      for (const job of jobs) job.reject(error);
    }
    if (queue.length) nextTurn(() => void this.#drain(reader, thread));
    else this.#queues.delete(thread);
  }

  /** Writes the values, in several commits if they are large, and then the changes. False if the stamp differs. */
  async #commit({ space }: Reader, known: Known, builds: Build[]): Promise<boolean> {
    const { paths } = known;
    const unsent = new Map<string, Cell>();
    const nameOf = (cell: Cell): string => {
      const name = known.names.get(cell) ?? known.add(randomId(), cell);
      if (!known.stored.has(name)) unsent.set(name, cell);
      return name;
    };
    const changes: Change[] = [];
    for (const build of builds) changes.push(await build(known, nameOf));
    if (!changes.some((change) => change.operations.length)) return true;
    const groups = unsent.size ? batches(unsent, batchBytes, ([, cell]) => cell.length + 200) : [[]];
    for (const group of groups) {
      const last = group === groups.at(-1) ? changes : undefined;
      const born = `${paths.stamp}/multi_register:born`;
      const send = (own: Operation[], idempotent: boolean) => {
        const operations = [
          ...group.map(([name, cell]) => assign(paths.value(name), cell)),
          ...own,
          ...(known.isBorn ? [] : [unlessExists(born, assign(born, known.stamp.born![0]!))]),
          ...this.expiry(known),
        ];
        const conditions = known.isBorn ? [{ path: paths.stamp, equals: known.stamp }] : [];
        return space.apply(operations, { if: conditions, wait: last ? undefined : "applied", idempotent });
      };
      try {
        const own = last?.flatMap((change) => change.operations) ?? [];
        await send(own, !last?.some((change) => change.isOnce)).catch((error: unknown) => {
          if (!(error instanceof OutcomeUnknown) || last?.some((each) => each.isOnce && !each.fallback)) throw error;
          if (!last?.some((change) => change.fallback)) throw error;
          const repeatable = last.flatMap((change) => change.fallback?.() ?? change.operations);
          return send(repeatable, true);
        });
      } catch (error) {
        if (error instanceof Conflict) return false;
        throw error;
      }
      known.isBorn = known.wasWritten = true;
    }
    for (const name of unsent.keys()) known.stored.add(name);
    for (const change of changes) change.committed?.();
    return true;
  }
}
