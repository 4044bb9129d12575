// Lists the node's spaces, one page at a time. Listing wakes none of them.
import { ask } from "./api.js";
import { dialog } from "./dialog.js";
import { h } from "./dom.js";
import { count } from "./format.js";
import { panel } from "./panel.js";
import { linkTo, route } from "./route.js";
import { badge, hint, link, row, table } from "./widgets.js";

const ROWS_PER_PAGE = 20;

/** @param {{dormant: boolean}} space */
const stateBadge = ({ dormant }) => (dormant ? badge("dormant") : badge("awake", "good"));

/**
 * A table of spaces with filters and page buttons.
 * @template {"spaces" | "status"} C
 * @param {C} command @param {string[]} heads @param {(space: Answers[C]["spaces"][number]) => Child[]} cells
 */
function spaceList(command, heads, cells) {
  const prefix = h("input", {
    type: "search",
    placeholder: "Start of a name",
    "aria-label": "Filter spaces by name",
    autocapitalize: "off",
    spellcheck: "false",
  });
  const awake = h("input", { type: "checkbox" });
  /** The `after` of each page up to the current one. */
  let cursors = [""];

  /** @param {string[]} target */
  function turnTo(target) {
    cursors = target;
    refresh();
  }
  /** @param {string} label @param {string[] | false} target */
  const pageButton = (label, target) =>
    h(
      "button",
      { type: "button", class: "small", "aria-disabled": !target, onclick: () => target && turnTo(target) },
      label,
    );

  async function load() {
    const trail = cursors;
    const request = { prefix: prefix.value, after: trail.at(-1), limit: ROWS_PER_PAGE, awake: awake.checked };
    const { spaces, next, totals } = await ask(command, request);
    // Links between peers change at every poll, and would redraw the table.
    return { spaces: spaces.map((space) => ({ ...space, peers: [] })), next, totals, trail };
  }

  const body = h("div", "stack");
  const refresh = panel(body, load, ({ spaces, next, totals, trail }) => [
    spaces.length > 0 ? table(heads, spaces.map(cells)) : hint("No space matches."),
    row(
      h("p", "hint grow", totals && `${count(totals.awake)} awake, ${count(totals.dormant)} dormant`),
      (next !== null || trail.length > 1) && [
        pageButton("Previous", trail.length > 1 && trail.slice(0, -1)),
        h("span", "hint", `Page ${count(trail.length)}`),
        pageButton("Next", next !== null && [...trail, next]),
      ],
    ),
  ]);
  prefix.oninput = awake.onchange = () => turnTo([""]);
  return { filters: [prefix, h("label", "row", awake, "Awake only")], body, refresh };
}

/** For the cluster view. */
export function spacesCard() {
  const heads = ["Space", "State", "Storage", "Cells", "Tombstones", "Hash"];
  const { filters, body, refresh } = spaceList("status", heads, (space) => [
    link(linkTo("state", { space: space.name }), space.name, "item name"),
    stateBadge(space),
    space.durable ? "on disk" : "in memory",
    count(space.cells),
    count(space.touches),
    h("code", "", space.hash.slice(0, 8)),
  ]);
  return { element: h("section", "card spaces", row(h("h2", "grow", "Spaces"), filters), body), refresh };
}

/** Lets the user open any space in the current view. */
export function findSpace() {
  const close = () => document.querySelector("dialog")?.close();
  const { filters, body, refresh } = spaceList("spaces", ["Space", "State"], (space) => [
    h("a", { href: linkTo(route().view, { space: space.name }), class: "name", onclick: close }, space.name),
    stateBadge(space),
  ]);
  dialog("Find a space", [row(filters), body]);
  refresh();
}
