// The view "state": a map's children, or one value with its editor and why it is so.
import { mayWrite } from "./access.js";
import { ask, follow, ifKnown } from "./api.js";
import { childSummary, isScalar, loadChildren } from "./children.js";
import { sizeQuery } from "./conditions.js";
import { h } from "./dom.js";
import { deleteButton, editor, offerNewChild } from "./editors.js";
import { moment } from "./format.js";
import { panel } from "./panel.js";
import { childOf, nameOf, parentOf, pathText, stepsOf } from "./paths.js";
import { placeHeader } from "./place.js";
import { adjust, linkHere, linkTo, route } from "./route.js";
import { supersededCard } from "./superseded.js";
import { elementView, placeOf, valueView } from "./values.js";
import { badge, button, card, empty, hint, link, row, some, table } from "./widgets.js";
import { byline, learnWriters } from "./writers.js";

const PAGE = 100;

/** @param {Scope} scope */
async function loadMap(scope) {
  const { space, path } = scope;
  const { prefix, after, superseded } = route().params;
  const { children, more } = await loadChildren({ space, path, prefix, after }, PAGE);
  // `why` examines the whole subtree, so it is sent unasked only if all of that is on this page.
  const isSmall = !prefix && after === undefined && !more && children.every(({ type }) => isScalar(type));
  const [why, nodes] =
    isSmall || superseded ? await Promise.all([ifKnown(ask("why", { space, path })), learnWriters(scope)]) : [];
  return {
    superseded: why === null ? [] : why?.superseded,
    nodes,
    children,
    more,
  };
}

/** @param {Scope} scope @param {string} type @param {number} from */
async function loadValue(scope, type, from) {
  const { space, path } = scope;
  const isPaged = type === "list" || type === "log" || type === "sorted_set";
  /** @type {Fields[]} */
  const paths = [isPaged ? { path, from, to: from + PAGE } : { path }];
  if (type === "bounded_counter") paths.push({ path, as: "rights" });
  const [{ results }, why, nodes] = await Promise.all([
    ask("read", { space, paths }),
    ifKnown(ask("why", { space, path })),
    learnWriters(scope),
  ]);
  const [value, rights] = results.map((result) => result?.value);
  const reasons = why?.reasons.filter(
    ({ at, count = 1 }) => !isPaged || at === undefined || (at + count > from && at < from + PAGE),
  );
  return {
    value: type === "enable_flag" ? Boolean(value) : value,
    rights,
    reasons: why?.history ? reasons : undefined,
    superseded: why?.superseded,
    nodes,
  };
}

/** @param {Scope} scope */
async function load(scope) {
  const { space } = scope;
  const last = stepsOf(scope.path).at(-1);
  const { results, token } = await ask("read", { space, paths: [{ path: nameOf(scope.path), as: "expiry" }] });
  const [found] = results;
  // A flag that is off leaves nothing.
  const type = found?.type ?? (last?.type === "enable_flag" ? last.type : undefined);
  if (!type) return null;
  const path = last ? childOf(parentOf(scope.path), type, last.name) : "/";
  const from = Math.max(parseInt(route().params.from ?? "") || 0, 0);
  const hasSize = last && !isScalar(type);
  const size = hasSize ? (await ask("read", { space, paths: [sizeQuery(path, type)] })).results[0]?.value : 0;
  const map = type === "map" ? await loadMap({ ...scope, path }) : undefined;
  const content = map ? undefined : await loadValue({ ...scope, path }, type, from);
  if (content && content.value === undefined) return null;
  return { space, path, type, from, size, token, map, expiry: found?.value, value: undefined, ...content };
}

/** @param {Awaited<ReturnType<typeof loadMap>>} map */
function mapView({ children, more }) {
  if (children.length === 0) return hint(route().params.prefix ? "No names have this prefix." : "This map is empty.");
  return [
    table(
      ["Name", "Type", "Value"],
      children.map(({ name, type, path, value }) => [
        link(linkTo("state", { path }), h("bdi", "", name || "(no name)"), "item name"),
        badge(type),
        childSummary({ type, value }),
      ]),
    ),
    row(
      route().params.after !== undefined && link(linkHere({ after: undefined }), "First page", "button"),
      more && link(linkHere({ after: children.at(-1)?.name }), "Next page", "button"),
    ),
  ];
}

/** @param {Superseded[] | undefined} values undefined if they were not requested @param {string} path */
function supersededInMap(values, path) {
  if (!values) return row(link(linkHere({ superseded: "1" }), "Find superseded values", "button small"));
  return (values.length > 0 || route().params.superseded) && supersededCard(values, path);
}

/** @param {Reason} reason @param {string} path */
function reasonView(reason, path) {
  const isBelow = stepsOf(reason.path).length > stepsOf(path).length;
  const type = stepsOf(reason.path).at(-1)?.type ?? "";
  const hasValue = type.endsWith("register") || (reason.value !== null && type !== "element");
  return h(
    "div",
    "entry stack tight",
    h(
      "div",
      "",
      h("bdi", "key", isBelow ? pathText(reason.path, path) : placeOf(reason.value, reason.at)),
      " ",
      hasValue && elementView(reason.value),
      reason.values && h("span", "hint", ` and ${reason.values.length - 1} more`),
    ),
    byline(reason.by, path),
    reason.overwrote?.map((former) =>
      h(
        "div",
        "nested",
        h("div", "", h("span", "hint", "overwrote "), "value" in former && valueView(former.value)),
        byline(former.by, path),
      ),
    ),
  );
}

/** @param {Reason[] | undefined} reasons @param {string} path @param {string} type */
function whyView(reasons, path, type) {
  if (!reasons) return hint("This node has no history for this value.");
  return [
    type.endsWith("register") &&
      reasons.length > 1 &&
      h(
        "p",
        "notice warn",
        "These values were written concurrently. ",
        link(linkTo("branches", { path }), "View the conflict"),
      ),
    some(reasons, (reason) => reasonView(reason, path), 20),
  ];
}

/** @param {Scope} scope @returns {View} */
export function mount(scope) {
  const body = h("div", "stack");
  const prefix = h("input", {
    type: "search",
    placeholder: "Filter by name prefix…",
    "aria-label": "Filter by name prefix",
    hidden: true,
  });
  prefix.onchange = () => adjust({ prefix: prefix.value || undefined, after: undefined });

  // It changes with every write to the space, which must not redraw the view.
  let token = "";

  const refresh = panel(
    body,
    () => load(scope),
    (cell) => {
      prefix.hidden = !cell?.map;
      const adder = mayWrite(scope.path) && button("New value", () => offerNewChild(scope.space, scope.path), "small");
      if (!cell) {
        const mayBeMap = ["", "map"].includes(stepsOf(scope.path).at(-1)?.type ?? "");
        return empty(
          "No value at this path",
          link(linkTo("time", { path: scope.path }), "The history"),
          " shows any earlier values. ",
          mayBeMap && adder,
        );
      }
      const { path, type, from } = cell;
      const head = [
        row(type, !!cell.expiry && badge(`expires ${moment(cell.expiry)}`, "warn")),
        row(cell.map && adder, path !== "/" && deleteButton(cell, () => token)),
      ];
      if (cell.map) return [card(head, mapView(cell.map)), supersededInMap(cell.map.superseded, path)];
      return h(
        "div",
        "halves",
        card(
          head,
          editor(cell),
          row(
            from > 0 && link(linkHere({ from: String(Math.max(from - PAGE, 0)) }), "Previous page", "button"),
            from + PAGE < cell.size && link(linkHere({ from: String(from + PAGE) }), "Next page", "button"),
          ),
        ),
        h(
          "div",
          "stack",
          !!cell.superseded?.length && supersededCard(cell.superseded, path),
          card("Provenance", whyView(cell.reasons, path, type)),
        ),
      );
    },
    (cell) => {
      token = cell?.token ?? "";
      return { ...cell, token: undefined };
    },
  );
  follow(scope, refresh);
  return {
    element: h("div", "page", placeHeader("state", scope), prefix, body),
    show(params) {
      prefix.value = params.prefix ?? "";
      refresh();
    },
  };
}
