// Asking the node, and hearing of its changes.
import { parse } from "./json.js";

// A proxy may serve the page under a sub-path, with or without a trailing slash.
const PREFIX = location.pathname.replace(/\/+$/, "");
/** @param {string} path relative to the node's root */
export const urlOf = (path) => `${location.origin}${PREFIX}/${path}`;

// Several nodes may share an origin, and each has its own tokens.
const TOKEN = `rejoin.token${PREFIX}`;
const PATIENCE_MS = 30_000;
const RETRY_MS = 1000;

/** Says "here", "away" and "unknown-token". */
export const connection = new EventTarget();

export class Refusal extends Error {
  /** @param {number} status 0: no answer @param {{code: string, message: string}} error */
  constructor(status, error) {
    super(error.message);
    this.status = status;
    this.code = error.code;
    this.lacksHistory = error.message.startsWith("the space keeps no history");
  }
}

export const hasToken = () => localStorage.getItem(TOKEN) !== null;
/** @param {string} token */
export const keepToken = (token) => localStorage.setItem(TOKEN, token);
export const forgetToken = () => localStorage.removeItem(TOKEN);

/** @returns {Record<string, string>} */
const authorization = () => (hasToken() ? { Authorization: `Bearer ${localStorage.getItem(TOKEN)}` } : {});

/**
 * False for the error of a node that is shutting down, and for the JSON of a proxy that has lost it.
 * @param {{code?: unknown, message?: unknown} | undefined} error
 */
const isFromRunningNode = (error) =>
  typeof error?.code === "string" &&
  typeof error.message === "string" &&
  !(error.code === "closed" && /^the node (has )?stop/.test(error.message));

function reportUnavailable() {
  connection.dispatchEvent(new Event("away"));
  return new Refusal(0, { code: "closed", message: "The node is not responding." });
}

/**
 * @template {keyof Answers} C
 * @param {C} command @param {Fields} fields
 * @returns {Promise<Answers[C]>}
 */
export async function ask(command, fields = {}) {
  let response, answer;
  try {
    response = await fetch(urlOf(`v1/${command}`), {
      method: "POST",
      // The node cannot compare Origin with Host if a proxy has rewritten the latter.
      headers: { ...authorization(), "Content-Type": "application/json", "Rejoin-Same-Origin": "1" },
      body: JSON.stringify(fields),
      signal: AbortSignal.timeout(PATIENCE_MS),
    });
    answer = parse(await response.text());
  } catch {
    throw reportUnavailable();
  }
  if (!answer?.ok && !isFromRunningNode(answer?.error)) throw reportUnavailable();
  connection.dispatchEvent(new Event(response.status === 401 ? "unknown-token" : "here"));
  if (!answer.ok) throw new Refusal(response.status, answer.error);
  return answer;
}

/**
 * Null where no history is kept, or nothing is there.
 * @template T
 * @param {Promise<T>} answer
 */
export const ifKnown = (answer) =>
  answer.catch((error) => {
    if (error instanceof Refusal && (error.lacksHistory || error.code === "not_found")) return null;
    throw error;
  });

/** @param {number} ms */
export const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * One call at a time, with rests that keep a busy space from keeping the node busy.
 * @param {() => Promise<unknown>} refresh @param {AbortSignal} signal
 */
function paced(refresh, signal) {
  let running = false;
  let due = false;
  return async () => {
    due = true;
    if (running) return;
    running = true;
    while (due) {
      await pause(250);
      if (signal.aborted) return;
      due = false;
      const began = performance.now();
      await refresh();
      await pause(Math.min(3 * (performance.now() - began), 10_000));
    }
    running = false;
  };
}

/** For what cannot be watched. @param {AbortSignal} signal @param {() => Promise<unknown>} refresh */
export async function poll(signal, refresh) {
  const due = paced(refresh, signal);
  while (!signal.aborted) {
    await pause(2 * RETRY_MS);
    if (!document.hidden) due();
  }
}

/** @param {Scope} scope @param {() => void} changed */
async function listen({ space, path, signal }, changed) {
  const query = `space=${encodeURIComponent(space)}&path=${encodeURIComponent(path)}&values=false`;
  const response = await fetch(urlOf(`v1/watch?${query}`), { headers: authorization(), signal, cache: "no-store" });
  if (!response.ok || !response.body) return void (await pause(10 * RETRY_MS));
  changed(); // before the stream began
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    if (part.value.includes("{")) changed(); // heartbeats have none
  }
}

/**
 * Calls `refresh` after changes at a path, and now and then while there is no stream. A hidden tab
 * lets its stream go: a browser has six connections to a node for all its tabs.
 * @param {Scope} scope @param {() => Promise<unknown>} refresh
 */
export async function follow(scope, refresh) {
  const changed = paced(refresh, scope.signal);
  await pause(RETRY_MS / 2); // who only passes through needs none
  while (!scope.signal.aborted) {
    if (!document.hidden) {
      const stream = new AbortController();
      const { signal } = stream;
      document.addEventListener("visibilitychange", () => stream.abort(), { signal });
      scope.signal.addEventListener("abort", () => stream.abort(), { signal });
      await listen({ ...scope, signal }, changed).then(changed, changed);
      stream.abort();
    }
    await pause(RETRY_MS);
  }
}
