// The view "time": a slider over the events at a path. Its last stop is now.
import { ask, follow } from "./api.js";
import { fill, h } from "./dom.js";
import { moment } from "./format.js";
import { lane } from "./lanes.js";
import { momentPanel } from "./moment.js";
import { panel } from "./panel.js";
import { pathText } from "./paths.js";
import { placeHeader } from "./place.js";
import { adjust, linkHere, route } from "./route.js";
import { turnOf, turnText } from "./values.js";
import { badge, empty, hint, link, row } from "./widgets.js";
import { learnWriters, nodeChip, nodeOf } from "./writers.js";

const EVENTS = 200;

/** @typedef {Answers["history"]["events"]} Events */

/** The events that stand undone. @param {Events} events the oldest first */
function undoneOf(events) {
  const undone = new Set();
  for (const { undoes, redoes } of events) {
    if (undoes) undone.add(undoes);
    if (redoes) undone.delete(redoes);
  }
  return undone;
}

/** @param {Events[number]} event @param {string} path @param {boolean} isUndone */
function eventLine(event, path, isUndone) {
  const turn = event.writes.find((write) => write.path.endsWith("/list:turns"))?.values?.[0];
  const gist = turn
    ? turnText(turnOf(turn))
    : [...new Set(event.writes.slice(0, 8).map((write) => pathText(write.path, path)))].join(", ");
  return h(
    "a",
    { class: "item line", href: linkHere({ at: event.event }), "aria-current": event.event === route().params.at },
    row(
      nodeChip(nodeOf(event)),
      h("bdi", "", event.author),
      isUndone && badge("undone", "warn"),
      h("span", "when", moment(event.time_ms, true)),
    ),
    h("bdi", "gist", gist.slice(0, 200)),
  );
}

/** @param {Events} events @param {Params} params */
function lanesOf(events, { at, from }) {
  const looks = new Map([
    [from, "pinned"],
    [at, "chosen"],
  ]);
  const dots = events.map((event, i) => ({
    event,
    at: i / events.length,
    href: linkHere({ at: event.event }),
    look: looks.get(event.event),
  }));
  return [...new Set(events.map(nodeOf))].sort().map((node) =>
    lane(
      node,
      dots.filter(({ event }) => nodeOf(event) === node),
    ),
  );
}

function timeline() {
  /** @type {Events} */
  let events = [];
  let sliding = 0;
  const lanes = h("div");
  const begin = h("span");
  const slider = h("input", { type: "range", class: "item", min: 0, "aria-label": "Point in time" });
  slider.oninput = () => {
    const at = events[slider.valueAsNumber]?.event;
    fill(lanes, lanesOf(events, { ...route().params, at }));
    clearTimeout(sliding);
    sliding = setTimeout(() => {
      sliding = 0;
      if (slider.isConnected) adjust({ at });
    }, 60);
  };
  const element = h(
    "div",
    { class: "card timeline", hidden: true },
    lanes,
    slider,
    h("div", "axis", begin, h("span", "", "now")),
  );

  /** @param {Events} all the oldest first */
  function show(all) {
    if (sliding) return;
    const { params } = route();
    events = all;
    element.hidden = events.length === 0;
    const at = events.findIndex(({ event }) => event === params.at);
    slider.max = String(events.length);
    slider.valueAsNumber = params.at ? Math.max(at, 0) : events.length;
    slider.ariaValueText = params.at ? `event ${at + 1} of ${events.length}` : "now";
    fill(lanes, lanesOf(events, params));
    fill(begin, moment(events[0]?.time_ms));
  }
  return { element, show };
}

/** @param {Scope} scope @returns {View} */
export function mount(scope) {
  const { space, path } = scope;
  const line = timeline();
  const list = h("div", "lines boxed");
  const detail = momentPanel(scope);
  // On a narrow screen it stands above the list.
  list.onclick = ({ target }) => {
    if (target instanceof Element && target.closest(".item")) line.element.scrollIntoView({ block: "nearest" });
  };

  async function load() {
    const limit = parseInt(route().params.events ?? "") || EVENTS;
    const [past, nodes] = await Promise.all([ask("history", { space, path, limit }), learnWriters(scope)]);
    const events = past.events.toReversed().sort((a, b) => a.time_ms - b.time_ms);
    if (events.length > 0)
      await detail.show(
        events.length < limit && !past.begins_ms && events.flatMap(({ writes }) => writes).length < 5000,
      );
    return { events, begins: past.begins_ms, limit, nodes };
  }

  const refresh = panel(list, load, ({ events, begins, limit }) => {
    line.show(events);
    const undone = undoneOf(events);
    return [
      events.length === 0
        ? empty("No events at this path")
        : h(
            "a",
            { class: "item line name", href: linkHere({ at: undefined }), "aria-current": !route().params.at },
            "Now",
          ),
      events.toReversed().map((event) => eventLine(event, path, undone.has(event.event))),
      events.length === limit
        ? link(linkHere({ events: String(2 * limit) }), "Older events", "button more")
        : !!begins && h("div", "line", hint(`This node's history begins at ${moment(begins)}.`)),
    ];
  });
  follow(scope, refresh);
  return {
    element: h("div", "page", placeHeader("time", scope), line.element, h("div", "split time", list, detail.element)),
    show: refresh,
  };
}
