// One moment of a path: its event, what that changed or what differs from another, how all stood.
import { mayWrite } from "./access.js";
import { ask, ifKnown } from "./api.js";
import { h } from "./dom.js";
import { moment } from "./format.js";
import { panel } from "./panel.js";
import { pathText, sessionOf } from "./paths.js";
import { linkHere, route } from "./route.js";
import { offerUndo } from "./undo.js";
import { changeView, valueView, writeView } from "./values.js";
import { button, card, facts, hint, link, row, some } from "./widgets.js";
import { byline, nodeOf } from "./writers.js";

/** @param {string} pointer of JSON */
const pointerText = (pointer) =>
  pointer
    .split("/")
    .slice(1)
    .map((name) => name.replaceAll("~1", "/").replaceAll("~0", "~"))
    .join(" / ");

/** @param {Scope} scope @param {boolean} isSmall */
async function load({ space, path }, isSmall) {
  const { at, from, whole } = route().params;
  /** @param {string | undefined} until */
  const eventOf = async (until) =>
    until
      ? (await ask("history", { space, path, until, limit: 1 })).events.find(({ event }) => event === until)
      : undefined;
  const replays = isSmall || Boolean(whole || from) || sessionOf(path) !== undefined;
  const [event, pinned] = await Promise.all([eventOf(at), eventOf(from)]);
  const since = from && from !== at ? from : event && `before:${at}`;
  const [diff, state] = await Promise.all([
    replays && since ? ask("diff", { space, path, from: since, to: at ?? "now" }) : null,
    replays ? ifKnown(ask("at", { space, path, version: at ?? "now" })) : null,
  ]);
  return { at, from, event, pinned, replays, differences: diff?.differences, json: state?.json };
}

/** @param {Scope} scope @param {Awaited<ReturnType<typeof load>>} data */
function draw({ space, path }, { at, from, event, pinned, replays, differences, json }) {
  const compares = from && from !== at;
  return [
    card(
      event ? "Event" : (at ?? "Now"),
      event
        ? [byline(event, path), h("code", "hint", event.event)]
        : hint("Move the slider, or choose an event, to go back."),
      row(
        from
          ? link(linkHere({ from: undefined }), "Stop comparing", "button")
          : at && link(linkHere({ from: at }), "Compare from here", "button"),
        event &&
          (mayWrite(path)
            ? button("Undo…", () => offerUndo(space, event.event))
            : hint("Undoing needs a token that may write.")),
        from && !compares && hint("Now choose the other moment."),
      ),
    ),
    differences &&
      card(
        compares
          ? `Difference from ${pinned ? `what ${nodeOf(pinned)} saw at ${moment(pinned.time_ms, true)}` : from}`
          : "What it changed",
        event &&
          pinned &&
          nodeOf(event) !== nodeOf(pinned) &&
          hint(`These are two nodes' views: a − may be something that ${nodeOf(event)} had not heard yet.`),
        differences.length === 0 && hint("Nothing reads differently."),
        some(differences, (change) => changeView(pointerText(change.path) || pathText(path, path), change)),
      ),
    !differences &&
      event &&
      card(
        "What it wrote",
        some(event.writes, (write) => facts([[pathText(write.path, path), writeView(write)]])),
      ),
    card(
      event ? `As ${nodeOf(event)} saw it then` : "How it reads",
      replays
        ? h("div", "snapshot", valueView(json))
        : row(
            hint("Much was written here, and replaying it may take long."),
            link(linkHere({ whole: "1" }), "Replay it", "button"),
          ),
    ),
  ];
}

/** @param {Scope} scope */
export function momentPanel(scope) {
  const element = h("div", "stack");
  let isSmall = false;
  const refresh = panel(
    element,
    () => load(scope, isSmall),
    (data) => draw(scope, data),
  );
  return {
    element,
    /** @param {boolean} small whether so little was written here that it is replayed unasked */
    show(small) {
      isSmall = small;
      return refresh();
    },
  };
}
