// Concurrent writes at one place: which rule decided, what was superseded, and choosing otherwise.
import { mayWrite } from "./access.js";
import { ask } from "./api.js";
import { dialog, write } from "./dialog.js";
import { h } from "./dom.js";
import { same, tryParse } from "./json.js";
import { cellOf, parentOf, pathText, stepsOf } from "./paths.js";
import { linkTo } from "./route.js";
import { changeView, valueView, writeView } from "./values.js";
import { badge, button, hint, link, row, some } from "./widgets.js";
import { byline } from "./writers.js";

/** @type {Record<string, string>} */
const RULES = {
  later: "last writer wins, by timestamp",
  greatest: "the maximum wins",
  least: "the minimum wins",
  all_values: "all concurrent values are kept",
  add_wins: "add (or enable) wins",
  remove_wins: "remove (or disable) wins",
  write_survives: "a removal affects only the writes that it observed",
  element_removed: "removing an element discards concurrent writes inside it",
  sum: "all increments count; a reset cancels only those that it observed",
  sequence: "all insertions are kept; for moves and marks, the last writer wins",
  tree: "the last move wins unless it creates a cycle; a removal wins",
};
const ORDER = ["won", "lost", "merged", "replaced"];

/** Avoids the API's word "lost", which suggests data loss. @param {Rival["outcome"]} outcome */
export const outcomeText = (outcome) => (outcome === "lost" ? "superseded" : outcome);

/** Those with something to choose. @param {Fork[]} forks */
export const contests = (forks) =>
  forks
    .flatMap((fork) => fork.conflicts)
    .filter(({ rule, writes }) => rule === "all_values" || writes.some(({ outcome }) => outcome === "lost"));

/** What these places read now, by path. @param {string} space @param {Fork[]} forks @returns {Promise<Fields>} */
export async function readOutcomes(space, forks) {
  const paths = [...new Set(contests(forks).map(({ path }) => cellOf(path)))];
  if (paths.length === 0) return {};
  const { results } = await ask("read", { space, paths });
  return Object.fromEntries(paths.map((path, i) => [path, results[i]?.value]));
}

/** The element of a set that a path ends in; undefined where JSON cannot say it. @param {string} path */
function elementOf(path) {
  const [, kind, text] = path.slice(path.lastIndexOf("/")).split(":");
  if (text === undefined) return stepsOf(path).at(-1)?.name;
  if (kind === "bytes") return { $bytes: btoa(text.replace(/../g, (hex) => String.fromCharCode(parseInt(hex, 16)))) };
  return kind === "null" ? null : tryParse(kind === "real" && /^-?\d+$/.test(text) ? `${text}.0` : text);
}

/**
 * What makes a place read as one of its writes would have it; null where no operation names it.
 * @param {string} place @param {Rival} rival @param {unknown} now
 * @returns {{ops: Fields[], after: unknown} | null}
 */
function choiceOf(place, rival, now) {
  const path = cellOf(place);
  const type = stepsOf(path).at(-1)?.type ?? "";
  const { value } = rival;
  const puts = rival.write === "put";
  if (type === "sorted_set" && path !== place) return null;
  if (type.endsWith("set") && path === parentOf(place)) {
    const element = elementOf(place);
    if (element === undefined) return null;
    const all = Array.isArray(now) ? now : [];
    const others = all.filter((one) => !same(one, element));
    const adds = puts && value !== false;
    if (adds === others.length < all.length) return { ops: [], after: now };
    return {
      ops: [{ op: adds ? "include" : "exclude", path, value: element }],
      after: adds ? [...all, element] : others,
    };
  }
  if (type === "counter" && puts) return { ops: [{ op: "put", path, value }], after: value };
  if (path !== place) return null;
  if (rival.write.startsWith("remove")) return { ops: [{ op: "remove", path }], after: undefined };
  if (type.endsWith("flag")) return { ops: [{ op: "flag", path, on: value !== false }], after: value !== false };
  if (!type.endsWith("register")) return null;
  // One that keeps the greatest, or the least, takes any value only when it is empty.
  const clear = type === "max_register" || type === "min_register" ? [{ op: "clear", path }] : [];
  return { ops: [...clear, { op: "set", path, value }], after: type === "multi_register" ? [value] : value };
}

/** @param {string} space @param {string} place @param {Rival} rival @param {unknown} now */
function chooser(space, place, rival, now) {
  const path = cellOf(place);
  const choice = choiceOf(place, rival, now);
  if (choice && same(choice.after, now)) return h("span", "hint", "current value");
  if (!mayWrite(path)) return null;
  if (!choice) return rival.outcome === "lost" && link(linkTo("state", { path }), "Edit manually", "button small");
  const unchanged = now === undefined ? { path, exists: false } : { path, equals: now };
  const confirm = () =>
    dialog(
      "Choose this outcome",
      [
        changeView(pathText(path), { path, before: now, after: choice.after }),
        hint("This is a new write that replicates to all nodes. The earlier writes stay in the history."),
      ],
      { label: "Choose", run: () => write(space, choice.ops, [unchanged], `chooses ${rival.event}`) },
    );
  return button("Choose this", confirm, "small");
}

/**
 * @param {Scope} scope @param {Conflict} conflict @param {Fields} outcomes of readOutcomes()
 * @param {(rival: Rival) => Child} source where a write comes from
 */
export function conflictView(scope, { path, rule, writes }, outcomes, source) {
  const cell = cellOf(path);
  const now = outcomes[cell];
  const rivals = writes.toSorted((a, b) => ORDER.indexOf(a.outcome) - ORDER.indexOf(b.outcome));
  const hasMovedOn =
    cell in outcomes && cell === path && rivals[0].outcome === "won" && rule === "later" && !same(now, rivals[0].value);
  return h(
    "div",
    "conflict",
    row(
      link(linkTo("state", { path: cell }), h("bdi", "", pathText(path, scope.path)), "item name"),
      h("span", "hint", `Rule: ${RULES[rule] ?? rule}.`),
    ),
    h(
      "div",
      "rivals",
      some(
        rivals,
        (rival) =>
          h(
            "div",
            `rival ${rival.outcome}`,
            row(
              badge(outcomeText(rival.outcome), rival.outcome),
              h("div", "grow", writeView(rival)),
              cell in outcomes && chooser(scope.space, path, rival, now),
            ),
            byline(rival, cell),
            source(rival),
          ),
        6,
      ),
    ),
    hasMovedOn && h("div", "hint", "Overwritten since. Current value: ", valueView(now)),
  );
}
