// A hub's devices: which are behind, since when, and why. The node filters and sorts them.
import { ask } from "./api.js";
import { h } from "./dom.js";
import { count, counted, duration, moment } from "./format.js";
import { panel } from "./panel.js";
import { adjust, linkHere, route } from "./route.js";
import { badge, hint, row, table } from "./widgets.js";

const FIRST_ROWS = 25;
const ROWS_MAX = 100_000;
/** A more recent change shows only its time, so that the table is not redrawn at every poll. */
const AGE_SHOWN_FROM_MS = 120e3;

/** In the node's order. `why` is shown if the node reports no reason. */
const STATES = [
  { state: "behind", tone: "warn", why: "" },
  { state: "offline", tone: "bad", why: "it is not connected to any hub" },
  { state: "invited", tone: "", why: "it has never connected" },
  { state: "revoked", tone: "", why: "" },
  { state: "elsewhere", tone: "", why: "its hub reports whether it is behind" },
  { state: "synced", tone: "good", why: "" },
];
/** @type {{title: string, sort?: string}[]} */
const COLUMNS = [
  { title: "Device", sort: "name" },
  { title: "State", sort: "state" },
  { title: "Since", sort: "since" },
  { title: "Lag", sort: "lag" },
  { title: "Hub" },
  { title: "Reason" },
];

/** The request that the URL specifies. Invalid parameters get their defaults. @param {Params} params */
function requestOf({ names = "", state, sort, rows }) {
  const pattern = names.trim();
  return {
    names: pattern.includes("*") ? pattern : `*${pattern}*`,
    state: STATES.find((one) => one.state === state)?.state,
    sort: COLUMNS.find((column) => column.sort === sort)?.sort ?? "state",
    limit: /^[1-9]\d*$/.test(rows ?? "") ? Math.min(Number(rows), ROWS_MAX) : FIRST_ROWS,
  };
}

async function load() {
  const request = requestOf(route().params);
  const [{ summary, matching, devices }, { time_ms }] = await Promise.all([ask("devices", request), ask("hello")]);
  /** @param {number | null} ms */
  const ageOf = (ms) => (ms === null || time_ms - ms < AGE_SHOWN_FROM_MS ? "" : duration(time_ms - ms));
  const lines = devices.map(({ since_ms, reported_ms, ...device }) => {
    return { ...device, since: moment(since_ms), age: ageOf(since_ms), reportAge: ageOf(reported_ms) };
  });
  const total = Object.values(summary).reduce((sum, number) => sum + number, 0);
  return { request, summary, total, matching, lines };
}

/** @typedef {Awaited<ReturnType<typeof load>>} Listing */

/** @param {Listing} listing */
function stateFilters({ request, summary, total }) {
  /** @param {string | undefined} state @param {number} number @param {string} tone */
  const filter = (state, number, tone) =>
    h(
      "a",
      { class: "boxed", href: linkHere({ state, rows: undefined }), "aria-current": state === request.state },
      h("b", number > 0 ? tone : "", count(number)),
      " ",
      h("span", "hint", state ?? "in total"),
    );
  return h(
    "nav",
    { class: "states", "aria-label": "Devices by state" },
    filter(undefined, total, ""),
    STATES.map(({ state, tone }) => filter(state, summary[state] ?? 0, tone)),
  );
}

/** @param {Listing["lines"][number]} line */
function cells({ name, state, since, age, lag, hub, reason, reportAge, held }) {
  const look = STATES.find((one) => one.state === state);
  const notes = [reason || look?.why, reportAge && `last report ${reportAge} ago`, held && counted(held, "held write")];
  return [
    h("bdi", "name", name),
    badge(state, look?.tone),
    [since, age && h("span", "hint", ` (${age})`)],
    (state === "behind" || lag > 0) && counted(lag, "write"),
    hub && h("bdi", "", hub),
    notes.filter(Boolean).join("; "),
  ];
}

/** @param {Listing} listing */
function deviceTable({ request, matching, lines }) {
  if (lines.length === 0) return hint("No device matches.");
  const heads = COLUMNS.map(({ title, sort }) =>
    sort
      ? h("a", { href: linkHere({ sort }), title: `Sort by ${sort}`, "aria-current": sort === request.sort }, title)
      : title,
  );
  const more = { class: "button small", href: linkHere({ rows: String(4 * request.limit) }), "data-key": "more" };
  return [
    table(heads, lines.map(cells)),
    row(
      h("p", "hint grow", `${count(lines.length)} of ${counted(matching, "matching device")}`),
      lines.length < matching && h("a", more, "Show more"),
    ),
  ];
}

/** The card stays hidden on a node without devices. */
export function deviceCard() {
  const names = h("input", {
    type: "search",
    placeholder: "Name, or a pattern with *",
    "aria-label": "Filter devices by name",
    autocapitalize: "off",
  });
  names.oninput = () => adjust({ names: names.value || undefined, rows: undefined });
  const body = h("div", "stack");
  const element = h("section", { class: "card devices", hidden: true }, row(h("h2", "grow", "Devices"), names), body);
  const refresh = panel(body, load, (listing) => {
    element.hidden = listing.total === 0;
    return !element.hidden && [stateFilters(listing), deviceTable(listing)];
  });
  /** @param {Params} params */
  function show(params) {
    if (document.activeElement !== names) names.value = params.names ?? "";
    return refresh();
  }
  return { element, show, refresh };
}
