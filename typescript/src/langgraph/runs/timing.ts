import { sleep } from "../../http/retry.js";

const pauseMsMin = 2;
const pauseMsMax = 50;

/** Returns a function that waits longer each time. */
export function pauses(signal: AbortSignal | undefined): () => Promise<void> {
  let ms = pauseMsMin;
  return async () => {
    await sleep(ms, signal);
    signal?.throwIfAborted();
    ms = Math.min(1.5 * ms, pauseMsMax);
  };
}

/**
 * Calls `work`, which must not reject, at intervals that do not keep the process alive. Returns a function that stops
 * this, and waits for a call that is under way.
 */
export function every(ms: number, work: () => Promise<void>): () => Promise<void> {
  let current: Promise<void> | undefined;
  const timer = setInterval(() => void (current ??= work().finally(() => (current = undefined))), ms);
  (timer as { unref?: () => void }).unref?.(); // a browser's timer is a number
  return async () => {
    clearInterval(timer);
    await current;
  };
}
