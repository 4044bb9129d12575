/// <reference lib="esnext.disposable" preserve="true" />
// Continues stalled idempotent steps in the background.
import { settingsOf } from "../auto-merge.js";
import { every } from "../runs/timing.js";
import { recover, type Recoverable, type RunConfig } from "./continuing.js";
import { type Stalled, stalled } from "./stalled.js";

const runsMax = 8;
const looksPerLease = 3;

export interface Recovering extends AsyncDisposable {
  /** Starts no further run, and waits for those that have begun. */
  stop(): Promise<void>;
}

/**
 * Calls `recover`, with `config`, for each stalled step until it is stopped. Any number of workers can do this. It does
 * not keep the process alive between its runs.
 */
export function recovering(graph: Recoverable, config: RunConfig = {}): Recovering {
  const queue = new Map<string, Stalled>();
  const runs = new Map<string, Promise<void>>();
  let isStopped = false;

  function startRuns(): void {
    for (const [thread, step] of queue) {
      if (isStopped || runs.size >= runsMax) return;
      queue.delete(thread);
      const configurable = { ...config.configurable, ...step.config.configurable };
      const problem = `thread ${JSON.stringify(thread)}: could not continue the stalled step`;
      const run = recover(graph, { ...config, configurable }).catch(warning(problem));
      runs.set(
        thread,
        run.then(() => {
          runs.delete(thread);
          startRuns();
        }),
      );
    }
  }

  const stopLooking = every(settingsOf(graph).leaseMs / looksPerLease, async () => {
    for (const step of (await stalled(graph).catch(warning("could not list the stalled steps"))) ?? []) {
      if (!step.needsDecision && !runs.has(step.threadId)) queue.set(step.threadId, step);
    }
    startRuns();
  });

  async function stop(): Promise<void> {
    isStopped = true;
    await Promise.all([stopLooking(), ...runs.values()]);
  }

  return { stop, [Symbol.asyncDispose]: stop };
}

function warning(problem: string): (error: unknown) => undefined {
  return (error) => void console.warn(`rejoin: ${problem}: ${String(error)}`);
}
