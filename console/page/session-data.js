// A session as the page needs it: its turns, each with its event and what it was concurrent with.
import { ask, ifKnown } from "./api.js";
import { same } from "./json.js";
import { turnOf } from "./values.js";
import { learnWriters } from "./writers.js";

export const TURNS_SHOWN = 200;

/**
 * @typedef {Turn & {number: number, by: PastEvent | null}} PlacedTurn
 * @typedef {NonNullable<Awaited<ReturnType<typeof loadSession>>>} Session
 */

/**
 * `why` and `read` are of two moments, so an event counts only where it has the same element.
 * @param {Reason[]} reasons @param {number} index @param {unknown} element
 */
function eventAt(reasons, index, element) {
  const reason = reasons.findLast(({ at = 0 }) => at <= index);
  const told = reason && (reason.values ?? [reason.value])[index - (reason.at ?? 0)];
  return reason && (told === null || same(told, element)) ? reason.by : null;
}

/**
 * The last turns, or those around the chosen one. Null where there is no such session.
 * @param {Scope} scope @param {Params} params
 */
export async function loadSession(scope, params) {
  const { space, path } = scope;
  const list = `${path}/list:turns`;
  const paths = [{ path, as: "workflow" }, { path: list, as: "size" }, `${path}/map:usage`, `${path}/map:preferences`];
  const [{ results }, why, branches, nodes] = await Promise.all([
    ask("read", { space, paths }),
    ifKnown(ask("why", { space, path: list })),
    ifKnown(ask("branches", { space, path })),
    learnWriters(scope),
  ]);
  const [steps, total = 0, usage = {}, preferences = {}] = results.map((result) => result?.value);
  if (!steps) return null;

  const reasons =
    why?.reasons.filter(
      (reason) => reason.at !== undefined && reason.path.split("/").length === list.split("/").length,
    ) ?? [];
  const ofEvent = reasons.find((reason) => params.event && reason.by?.event === params.event);
  const chosen = ofEvent ? (ofEvent.at ?? 0) + 1 : parseInt(params.turn ?? "") || 0;
  const from = Math.max(0, Math.min(total - TURNS_SHOWN, (chosen || total) - TURNS_SHOWN / 2));
  const part = await ask("read", { space, paths: [{ path: list, from, to: from + TURNS_SHOWN }] });
  /** @type {unknown[]} */
  const elements = part.results[0]?.value ?? [];
  const turns = elements
    .map((element, i) => ({ ...turnOf(element), number: from + i + 1, by: eventAt(reasons, from + i, element) }))
    .filter((turn, i, all) => !turn.id || all.findIndex(({ id }) => id === turn.id) === i);

  // What its writer knew: the last events up to its own, with its writes.
  const until = turns.find((turn) => turn.number === chosen)?.by?.event;
  const known = until ? await ask("history", { space, path, until, limit: 5 * TURNS_SHOWN }).catch(() => null) : null;
  return { turns, from, total, chosen, steps, usage, preferences, nodes, forks: branches?.forks, known: known?.events };
}
