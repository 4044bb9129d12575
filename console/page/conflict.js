// Concurrent writes at one place: which rule decided, what was superseded, and choosing otherwise.
import { mayWrite } from "./access.js";
import { ask } from "./api.js";
import { stillEquals } from "./conditions.js";
import { dialog, overwrite } from "./dialog.js";
import { h } from "./dom.js";
import { setCounter } from "./editors.js";
import { same, tryParse } from "./json.js";
import { cellOf, nameOf, parentOf, pathText, stepsOf } from "./paths.js";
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
  element_removed: "the removal of an element wins; concurrent writes inside it become held writes",
  sum: "all increments count; a reset cancels only those that it observed",
  sequence: "all insertions are kept; for moves and marks, the last writer wins",
  tree: "the last move wins unless it creates a cycle; a removal wins",
  type: "a name has one value, and a fixed order of types decides",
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
  const { results } = await ask("read", { space, paths: paths.map(nameOf) });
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
  if (type === "counter" && puts) return { ops: [{ path, ...setCounter(value) }], after: value };
  if (path !== place) return null;
  if (type === "list" && Array.isArray(value)) return { ops: [{ op: "put", path, value }], after: value };
  if (rival.write.startsWith("remove")) return { ops: [{ op: "remove", path }], after: undefined };
  if (type.endsWith("flag")) return { ops: [{ op: "flag", path, on: value !== false }], after: value !== false };
  if (!type.endsWith("register")) return null;
  // One that keeps the greatest, or the least, takes any value only when it is empty.
  const clear = type === "max_register" || type === "min_register" ? [{ op: "clear", path }] : [];
  return { ops: [...clear, { op: "set", path, value }], after: type === "multi_register" ? [value] : value };
}

/**
 * The same among values of different types. The write must contain its whole value.
 * @param {string} place @param {Rival} rival @param {unknown} now
 */
function choiceOfType(place, rival, now) {
  const path = cellOf(rival.path);
  const isWhole = rival.write === "put" && stepsOf(rival.path).at(-1)?.type !== "element";
  const choice = isWhole && stepsOf(path).length === stepsOf(place).length ? choiceOf(rival.path, rival, now) : null;
  return choice && { ...choice, ops: [{ op: "delete", path }, ...choice.ops] };
}

/** The type that a write gave a name, and its path below the name. @param {string} place @param {Rival} rival */
function typeView(place, { path }) {
  const depth = stepsOf(place).length;
  const steps = stepsOf(cellOf(path));
  return [
    badge(stepsOf(path)[depth - 1].type),
    " ",
    steps.length > depth && [h("bdi", "key", pathText(path, place)), " "],
  ];
}

/** @param {string} space @param {Conflict} conflict @param {Rival} rival @param {unknown} now */
function chooser(space, { path: place, rule }, rival, now) {
  const path = cellOf(place);
  const choice = (rule === "type" ? choiceOfType : choiceOf)(place, rival, now);
  if (choice && same(choice.after, now)) return h("span", "hint", "current value");
  if (!mayWrite(path)) return null;
  if (!choice) return rival.outcome === "lost" && link(linkTo("state", { path }), "Edit manually", "button small");
  const confirm = () =>
    dialog(
      "Choose this outcome",
      [
        changeView(pathText(path), { path, before: now, after: choice.after }),
        hint("This is a new write that replicates to all nodes. The earlier writes stay in the history."),
      ],
      {
        label: "Choose",
        run: () => overwrite(space, path, choice.ops, stillEquals(path, now), `chooses ${rival.event}`),
      },
    );
  return button("Choose this", confirm, "small");
}

/**
 * @param {Scope} scope @param {Conflict} conflict @param {Fields} outcomes of readOutcomes()
 * @param {(rival: Rival) => Child} source where a write comes from
 */
export function conflictView(scope, conflict, outcomes, source) {
  const { path, rule, writes } = conflict;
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
              h("div", "grow", rule === "type" && typeView(path, rival), writeView(rival)),
              cell in outcomes && chooser(scope.space, conflict, rival, now),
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
