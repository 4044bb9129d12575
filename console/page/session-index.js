// Finding sessions through the space's full-text index of turns, if it has one.
import { ask, Refusal } from "./api.js";
import { sessionOf, sessionPath, SESSIONS } from "./paths.js";
import { turnOf } from "./values.js";

const INDEX = "sessions";
const DEFINITION = {
  path: "/sessions/*/turns/*",
  text: ["/content", "/tool_calls/*/name", "/tool_calls/*/arguments", "/author"],
};
const HITS = 100;
const WAIT_MS = 2000;

/** @param {string} space */
export const indexSessions = (space) => ask("create_index", { space, index: INDEX, definition: DEFINITION });

/**
 * The sessions with a turn that contains all the words, best first. Null if there is no index.
 * @param {string} space @param {string} text
 * @returns {Promise<SessionLine[] | null>}
 */
export async function findIndexed(space, text) {
  const query = { space, index: INDEX, path: SESSIONS, text, match: "all", values: false, limit: HITS };
  let hits;
  try {
    ({ hits } = await ask("search", { ...query, timeout_ms: WAIT_MS }));
  } catch (error) {
    if (!(error instanceof Refusal) || error.status === 0) throw error;
    return error.code === "not_found" ? null : []; // while it is being built, the scan has to do
  }
  /** @type {Map<string, SearchHit>} */
  const best = new Map();
  for (const hit of hits) {
    const id = sessionOf(hit.path);
    if (id !== undefined && !best.has(id)) best.set(id, hit);
  }
  const paths = [...best.keys()].flatMap((id) => {
    const path = `${sessionPath(id)}/list:turns`;
    return [
      { path, as: "size" },
      { path, from: -1 },
    ];
  });
  const { results } = await ask("read", { space, paths });
  return [...best].map(([id, { position, snippet }], i) => ({
    id,
    title: "",
    turns: results[2 * i]?.value ?? 0,
    time_ms: turnOf(results[2 * i + 1]?.value[0]).time ?? 0,
    match: { text: "", turn: position, snippet },
  }));
}
