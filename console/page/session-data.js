// A session as the page needs it: its turns, each with its event and what it was concurrent with.
import { ask, ifKnown } from "./api.js";
import { same } from "./json.js";
import { turnOf, turnText } from "./values.js";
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
 * A link's event counts before its number, which turns from across a cut may have changed. 0: none.
 * @param {Params} params @param {Reason[] | null} reasons null without a history
 */
function chosenNumber({ turn, event }, reasons) {
  const number = parseInt(turn ?? "") || 0;
  if (!event || !reasons) return number;
  const own = reasons.filter(({ by }) => by?.event === event);
  if (own.length === 0) return reasons.every(({ by }) => by) ? 0 : number;
  return own.some(({ at = 0, count = 1 }) => at < number && number <= at + count) ? number : (own[0].at ?? 0) + 1;
}

/** @param {Turn} one @param {Turn} other */
export const areAlike = (one, other) =>
  one.role === other.role && one.time === other.time && turnText(one) === turnText(other);

/**
 * The turns before this one as its writer saw them, back to the last question.
 * @param {string} space @param {string} list @param {Turn} turn @param {string} event its own
 */
async function turnsBehind(space, list, turn, event) {
  const { json } = await ask("at", { space, path: list, version: event });
  const then = Array.isArray(json) ? json.map(turnOf) : [];
  const place = then.findLastIndex((one) => areAlike(one, turn));
  const before = then.slice(0, Math.max(place, 0)).slice(-TURNS_SHOWN / 2);
  return before.slice(before.findLastIndex(({ role }) => role === "user"));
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
  const chosen = chosenNumber(params, why && reasons);
  const from = Math.max(0, Math.min(total - TURNS_SHOWN, (chosen || total) - TURNS_SHOWN / 2));
  const part = await ask("read", { space, paths: [{ path: list, from, to: from + TURNS_SHOWN }] });
  /** @type {unknown[]} */
  const elements = part.results[0]?.value ?? [];
  const turns = elements
    .map((element, i) => ({ ...turnOf(element), number: from + i + 1, by: eventAt(reasons, from + i, element) }))
    .filter((turn, i, all) => !turn.id || all.findIndex(({ id }) => id === turn.id) === i);

  // What its writer knew: the last events up to its own, with its writes.
  const turn = turns.find(({ number }) => number === chosen);
  const until = turn?.by?.event;
  const [past, led] = await Promise.all([
    until ? ask("history", { space, path, until, limit: 5 * TURNS_SHOWN }).catch(() => null) : null,
    until ? turnsBehind(space, list, turn, until).catch(() => []) : [],
  ]);
  const known = past?.events;
  return { turns, from, total, chosen, steps, usage, preferences, nodes, forks: branches?.forks, known, led };
}
