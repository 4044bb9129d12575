// The view "branches": where the history forked, who was on which side, and what came of it.
import { mayRead } from "./access.js";
import { ask, follow } from "./api.js";
import { conflictView, contests, readOutcomes } from "./conflict.js";
import { h } from "./dom.js";
import { counted, duration, moment } from "./format.js";
import { lane } from "./lanes.js";
import { panel } from "./panel.js";
import { sessionOf, sessionPath } from "./paths.js";
import { placeHeader } from "./place.js";
import { linkHere, linkTo, route } from "./route.js";
import { badge, card, empty, hint, link, row, some } from "./widgets.js";
import { learnWriters, nodeOf } from "./writers.js";

const EVENTS = 2000;
const EVENTS_MAX = 100_000;

/** By time. @param {Fork} fork */
const eventsOf = (fork) =>
  fork.sides
    .flat()
    .flatMap((node) => node.events)
    .sort((a, b) => a.time_ms - b.time_ms);

/** @param {Fork} fork */
const sidesText = (fork) =>
  fork.sides
    .map((side) =>
      side
        .map((node) => nodeOf(node.events[0]))
        .sort()
        .join(", "),
    )
    .sort()
    .join(" | ");

/** @param {Fork} fork */
function verdict(fork) {
  const lost = fork.conflicts.flatMap((conflict) => conflict.writes).filter((write) => write.outcome === "lost");
  return lost.length > 0 ? badge(`${counted(lost.length, "write")} superseded`, "bad") : badge("all merged");
}

/** A link names a fork by any of its events. @param {Fork} fork @param {boolean} isChosen */
function forkLine(fork, isChosen) {
  const events = eventsOf(fork);
  return h(
    "a",
    { class: "item line", href: linkHere({ fork: events[0].event }), "aria-current": isChosen },
    row(h("bdi", "name", sidesText(fork)), h("span", "when", moment(events[0].time_ms))),
    row(verdict(fork), h("span", "hint", `${counted(events.length, "event")} over ${duration(fork.apart_ms)}`)),
  );
}

/** @param {Fork} fork @param {string} path */
function picture(fork, path) {
  const events = eventsOf(fork);
  const [begin, end] = [events[0].time_ms, events[events.length - 1].time_ms];
  const decided = contests([fork])
    .flatMap(({ writes }) => writes)
    .filter(({ outcome }) => outcome === "won" || outcome === "lost");
  const looks = new Map(decided.map((write) => [write.event, write.outcome]));
  /** @param {PastEvent} event */
  const dot = (event) => ({
    event,
    at: (event.time_ms - begin) / (end - begin || 1),
    href: linkTo("time", { path, at: event.event }),
    look: looks.get(event.event),
  });
  return h(
    "div",
    "",
    fork.sides.map((side, i) => [
      i > 0 && h("div", "cut", "concurrent"),
      h(
        "div",
        "side",
        side.map((node) => lane(nodeOf(node.events[0]), node.events.map(dot))),
      ),
    ]),
    h("div", "axis", h("span", "", moment(begin, true)), h("span", "", moment(end, true))),
  );
}

/** @param {Rival} rival */
function inConversation({ path, event }) {
  const id = sessionOf(path);
  return (
    id !== undefined && mayRead(sessionPath(id)) && link(linkTo("sessions", { id, event }), "View in the conversation")
  );
}

/** @param {Scope} scope @param {Fork} fork @param {Fields} outcomes */
function forkView(scope, fork, outcomes) {
  const decided = new Set(contests([fork]));
  const merged = fork.conflicts.filter((conflict) => !decided.has(conflict));
  return h(
    "div",
    "stack",
    card([`Diverged for at least ${duration(fork.apart_ms)}`, verdict(fork)], picture(fork, scope.path)),
    decided.size > 0 &&
      card(
        "Resolved conflicts",
        some([...decided], (one) => conflictView(scope, one, outcomes, inConversation), 20),
      ),
    merged.length > 0 &&
      h(
        "details",
        { class: "card", "data-key": "merged", open: decided.size === 0 },
        h("summary", "", `Merged at ${counted(merged.length, "path")}`),
        some(merged, (one) => conflictView(scope, one, {}, inConversation), 20),
      ),
    fork.conflicts.length === 0 && hint("The branches wrote to different paths, so there were no conflicts."),
  );
}

/** @param {Answers["branches"]} found @param {number} limit */
const caveats = ({ missing, more, looked_at }, limit) => [
  missing &&
    h("p", "notice warn", "Some writes arrived without their events. Forks and conflicts among them are not shown."),
  more &&
    h(
      "p",
      "notice warn",
      `Showing the last ${counted(looked_at, "event")}; earlier forks may be missing or incomplete. Select a narrower path`,
      looked_at === limit &&
        limit < EVENTS_MAX && [
          ", or ",
          link(linkHere({ events: String(Math.min(4 * limit, EVENTS_MAX)) }), "load more events"),
        ],
      ".",
    ),
];

/** @param {Scope} scope @returns {View} */
export function mount(scope) {
  const { space, path } = scope;
  const body = h("div", "stack");

  async function load() {
    const { params } = route();
    const limit = parseInt(params.events ?? "") || EVENTS;
    const [found, nodes] = await Promise.all([ask("branches", { space, path, limit }), learnWriters(scope)]);
    const forks = found.forks.toSorted((a, b) => Math.sign(contests([b]).length) - Math.sign(contests([a]).length));
    const chosen = params.fork
      ? forks.find((fork) => eventsOf(fork).some(({ event }) => event === params.fork))
      : forks.at(0);
    return {
      found: { ...found, forks },
      limit,
      nodes,
      chosen,
      outcomes: await readOutcomes(space, chosen ? [chosen] : []),
    };
  }

  const refresh = panel(body, load, ({ found, limit, chosen, outcomes }) => [
    caveats(found, limit),
    found.forks.length === 0
      ? empty(
          "No concurrent writes at this path",
          "Writes from the other side of an ongoing partition appear after it heals.",
        )
      : h(
          "div",
          "split",
          h(
            "div",
            "lines boxed",
            some(found.forks, (fork) => forkLine(fork, fork === chosen)),
          ),
          chosen ? forkView(scope, chosen, outcomes) : empty("Fork not found", "Select another fork."),
        ),
  ]);
  follow(scope, refresh);
  return { element: h("div", "page", placeHeader("branches", scope), body), show: refresh };
}
