// One session: its turns, and beside them what there is to know of the chosen one.
import { conflictView, contests, outcomeText, readOutcomes } from "./conflict.js";
import { h } from "./dom.js";
import { counted, moment } from "./format.js";
import { panel } from "./panel.js";
import { pathText, stepsOf } from "./paths.js";
import { linkHere, linkTo, route } from "./route.js";
import { areAlike, loadSession, TURNS_SHOWN } from "./session-data.js";
import { prose, turnText, valueView, writeView } from "./values.js";
import { badge, card, empty, facts, hint, link, row, some } from "./widgets.js";
import { hueOf, nodeChip, nodeOf } from "./writers.js";

/** @import {PlacedTurn, Session} from "./session-data.js" */

const HEADINGS = {
  won: "This turn won a conflict",
  lost: "This turn's write was superseded",
  merged: "This turn's write was merged with another",
  replaced: "This turn's write was replaced",
};
const ROLES = ["system", "user", "assistant", "tool"];
/** @type {Record<string, string>} */
const STEP_TONES = { done: "good", failed: "bad", running: "warn" };

/** With its event, since turns from across a cut may come to stand before it. @param {PlacedTurn} turn */
const turnLink = (turn) => linkHere({ turn: String(turn.number), event: turn.by?.event });

/** The conflicts in which a turn's event won or lost. @param {Session} session @param {PlacedTurn} turn */
const contestsOf = (session, turn) =>
  contests(session.forks ?? []).flatMap((conflict) => {
    const own = conflict.writes.find((write) => write.event === turn.by?.event);
    return own ? [{ conflict, outcome: own.outcome }] : [];
  });

/** @param {Session} session @param {PlacedTurn} turn */
function turnView(session, turn) {
  const node = turn.by && nodeOf(turn.by);
  const href = turnLink(turn);
  /** @param {Event} event */
  function onclick({ target }) {
    const isOnControl = target instanceof Element && target.closest("a, button");
    if (!isOnControl && getSelection()?.isCollapsed) location.assign(href);
  }
  return h(
    "article",
    {
      class: `turn ${ROLES.includes(turn.role) ? turn.role : ""}`,
      "aria-current": turn.number === session.chosen,
      "--hue": node ? hueOf(node) : undefined,
      onclick,
    },
    row(
      link(href, `Turn ${turn.number}`, "item"),
      h("bdi", "name", turn.role),
      h("bdi", "hint", turn.name || turn.by?.author || turn.author),
      contestsOf(session, turn).map(({ conflict, outcome }) =>
        badge(`${outcomeText(outcome)}: ${stepsOf(conflict.path).at(-1)?.name}`, outcome),
      ),
      h("span", "when", moment(turn.by?.time_ms ?? turn.time, Boolean(session.forks?.length))),
      node && nodeChip(node),
    ),
    turn.content && prose(turn.content),
    turn.calls.map((call) => h("div", "call", h("bdi", "name", call.name), " ", prose(call.arguments))),
  );
}

/** @param {Turn} turn */
const gist = (turn) => h("bdi", "gist", turnText(turn).slice(0, 200));

/** @param {PlacedTurn} turn */
const turnLine = (turn) =>
  link(
    turnLink(turn),
    [
      row(h("b", "", `Turn ${turn.number}`), h("bdi", "hint", turn.role), turn.by && nodeChip(nodeOf(turn.by))),
      gist(turn),
    ],
    "line",
  );

/** What the writer had seen, and what it had not. @param {string} path @param {Session} session @param {PlacedTurn} turn */
function causes(path, { turns, known, led }, turn) {
  if (!known || !turn.by) return null;
  const { time_ms, event: own } = turn.by;
  const events = new Set(known.map(({ event }) => event));
  /** @param {Turn} then */
  function causeLine(then) {
    const now = turns.findLast((one) => one.number < turn.number && areAlike(one, then));
    if (now) return turnLine(now);
    const head = row(h("bdi", "hint", then.role), badge("changed or removed since", "warn"));
    return link(linkTo("time", { path, at: own }), [head, gist(then)], "line");
  }
  const reach = known.length < 5 * TURNS_SHOWN ? 0 : known[known.length - 1].time_ms;
  const unseen = turns.filter(({ by }) => by && !events.has(by.event) && by.time_ms > reach && by.time_ms <= time_ms);
  return [
    led.length > 0 && card("Preceding turns", some(led, causeLine, 8)),
    unseen.length > 0 && card(`Earlier turns that ${nodeOf(turn.by)} had not received`, some(unseen, turnLine, 8)),
  ];
}

/** @typedef {(conflict: Conflict) => Child} DrawConflict */

/** @param {string} path @param {Session} session @param {PlacedTurn} turn @param {DrawConflict} drawConflict */
function aboutTurn(path, session, turn, drawConflict) {
  const { by } = turn;
  const own = contestsOf(session, turn);
  const writes =
    session.known
      ?.find(({ event }) => event === by?.event)
      ?.writes.filter((write) => !write.path.endsWith("/list:turns")) ?? [];
  return [
    card(
      [`Turn ${turn.number}`, link(linkHere({ turn: undefined, event: undefined }), "Close", "button small")],
      by
        ? facts([
            ["Node", nodeChip(nodeOf(by))],
            ["Author", by.author],
            ["Time", link(linkTo("time", { path, at: by.event }), moment(by.time_ms, true))],
            ["Note", by.note],
          ])
        : hint("The origin of this turn is unknown: its event is not in this node's history."),
      by && own.length === 0 && hint("This turn has no known conflicts."),
    ),
    own.map(({ conflict, outcome }) => card(HEADINGS[outcome], drawConflict(conflict))),
    causes(path, session, turn),
    writes.length > 0 &&
      card("Other writes in this event", facts(writes.map((write) => [pathText(write.path, path), writeView(write)]))),
  ];
}

/** @param {Session} session @param {DrawConflict} drawConflict */
function aboutSession({ forks, usage, preferences, steps }, drawConflict) {
  /** @param {string} title @param {object} values @param {(value: any) => Child} view */
  const listed = (title, values, view) =>
    Object.keys(values).length > 0 &&
    card(title, facts(Object.entries(values).map(([name, value]) => [name, view(value)])));
  const lost = contests(forks ?? []);
  return [
    hint(
      forks
        ? "Select a turn to see its origin and the turns that preceded it."
        : "This node keeps no history for this space, so it cannot show where turns were written.",
    ),
    lost.length > 0 && card("Conflicts", some(lost, drawConflict, 5)),
    listed("Preferences", preferences, valueView),
    listed("Usage", usage, valueView),
    listed("Steps", steps, ({ status }) => badge(status, STEP_TONES[status])),
  ];
}

/** @param {Session} session */
function turnsView(session) {
  const { from, total, turns, forks = [] } = session;
  const places = new Map(
    forks.flatMap((fork) =>
      fork.sides.flatMap((side) => side.flatMap(({ events }) => events.map(({ event }) => [event, { fork, side }]))),
    ),
  );
  /** Where one side's turns end and another's begin. @param {PlacedTurn[]} neighbours */
  function seam(...neighbours) {
    const [above, below] = neighbours.map(({ by }) => by && places.get(by.event));
    return (
      above &&
      below &&
      above.fork === below.fork &&
      above.side !== below.side &&
      h("div", "cut", "concurrently, on another branch")
    );
  }
  /** @param {number} number @param {string} words */
  const further = (number, words) => link(linkHere({ turn: String(number), event: undefined }), words, "button more");
  return h(
    "div",
    "turns",
    from > 0 && further(from, "Earlier turns"),
    turns.map((turn, i) => [i > 0 && seam(turns[i - 1], turn), turnView(session, turn)]),
    total === 0 && empty("No turns yet"),
    from + TURNS_SHOWN < total && further(from + TURNS_SHOWN + 1, "Later turns"),
  );
}

/** @param {Scope} scope @param {string} id */
export function conversation(scope, id) {
  const { path } = scope;
  const element = h("div", "conversation");
  let scrolledTo = -1;

  async function load() {
    const session = await loadSession(scope, route().params);
    return { session, outcomes: await readOutcomes(scope.space, session?.forks ?? []) };
  }

  /** Brings a turn that was just chosen into sight; who reads at the end stays there. @param {number} chosen */
  function scrollAfterDrawing(chosen) {
    const isAtEnd = element.scrollTop > 0 && element.scrollHeight - element.scrollTop - element.clientHeight < 8;
    const asideTop = element.querySelector("aside")?.scrollTop ?? 0;
    queueMicrotask(() => {
      const turn = element.querySelector(chosen ? ".turn[aria-current]" : ".turn");
      if (chosen !== scrolledTo) {
        if (chosen) turn?.scrollIntoView({ block: "nearest" });
        if (!document.activeElement?.matches("input")) turn?.querySelector("a")?.focus({ preventScroll: true });
      } else {
        element.querySelector("aside")?.scrollTo(0, asideTop);
        if (isAtEnd) element.scrollTop = element.scrollHeight;
      }
      scrolledTo = chosen;
    });
  }

  const refresh = panel(element, load, ({ session, outcomes }) => {
    const back = link(linkHere({ id: undefined, turn: undefined, event: undefined }), "‹ All", "button narrow");
    if (!session)
      return h("div", "", back, empty("There is no such session", "It was removed, or has not reached this node yet."));
    /** @param {Rival} write */
    const source = (write) =>
      session.turns
        .filter((turn) => turn.by?.event === write.event)
        .slice(-1)
        .map((turn) => link(turnLink(turn), [`Turn ${turn.number}: `, h("bdi", "", turnText(turn).slice(0, 120))]));
    /** @type {DrawConflict} */
    const drawConflict = (conflict) => conflictView(scope, conflict, outcomes, source);
    const turn = session.turns.find(({ number }) => number === session.chosen);
    const { event } = route().params;
    scrollAfterDrawing(session.chosen);
    return [
      h(
        "div",
        "stack",
        h(
          "header",
          "row",
          back,
          h("h1", "", h("bdi", "", id)),
          h("span", "hint grow", counted(session.total, "turn")),
          link(linkTo("time", { path }), "History", "button wide"),
          !!session.forks?.length &&
            link(linkTo("branches", { path }), counted(session.forks.length, "fork"), "button wide"),
        ),
        event &&
          !session.chosen &&
          h(
            "p",
            "notice warn",
            "No turn belongs to that event: it added none, or its turn was undone, edited or removed. ",
            link(linkTo("time", { path, at: event }), "View the event"),
          ),
        turnsView(session),
      ),
      h(
        "aside",
        `stack ${turn ? "of-turn" : ""}`,
        turn ? aboutTurn(path, session, turn, drawConflict) : aboutSession(session, drawConflict),
      ),
    ];
  });
  return { element, refresh };
}
