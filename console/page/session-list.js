// Searching and listing sessions. The node searches a part at a time, and finds appear as they come.
import { mayRead, mayWrite, me } from "./access.js";
import { ask, ifKnown, Refusal } from "./api.js";
import { fill, h } from "./dom.js";
import { count, counted, moment } from "./format.js";
import { explain, redraw } from "./panel.js";
import { SESSIONS, sessionOf } from "./paths.js";
import { adjust, linkHere, route } from "./route.js";
import { findIndexed, indexSessions } from "./session-index.js";
import { button, empty, link, select } from "./widgets.js";

const PAGE = 30;

class Search {
  /** @type {Map<string, SessionLine>} */
  found = new Map();
  /** Null at the end. @type {string | null | undefined} */
  cursor;
  /** @type {unknown} */
  error;
  lookedAt = 0;
  running = false;
  hasHistory = true;
  lacksIndex = false;

  /** @param {string} space @param {Params} params */
  constructor(space, { q, tool, step, hours }) {
    this.key = JSON.stringify([q, tool, step, hours]);
    this.narrows = Boolean(q || tool || step || hours);
    const since_ms = Number(hours) ? Math.round(Date.now() - Number(hours) * 3600e3) : 0;
    this.fields = { space, path: SESSIONS, text: q?.trim(), tool, step, since_ms, limit: PAGE };
  }

  /** The index has only the words of turns. The scan that follows adds ids and parts of words. */
  async addIndexed() {
    const { space, text, tool, step, since_ms } = this.fields;
    if (!text || tool || step) return;
    const lines = await findIndexed(space, text);
    this.lacksIndex = lines === null;
    for (const line of lines ?? []) if (line.time_ms >= since_ms) this.found.set(line.id, line);
  }

  /** Puts those in front that were written last; without a history, that were made last. */
  async addRecent() {
    const recent = this.hasHistory && (await ifKnown(ask("sessions", { ...this.fields, recent: true })));
    this.hasHistory = Boolean(recent);
    const { sessions } = recent || (await ask("sessions", this.fields));
    const before = this.found;
    this.found = new Map(sessions.map((line) => [line.id, line]));
    for (const [id, line] of before) if (!this.found.has(id)) this.found.set(id, line);
  }

  async addNext() {
    try {
      const part = await ask("sessions", { ...this.fields, cursor: this.cursor });
      for (const line of part.sessions) if (!this.found.get(line.id)?.match?.snippet) this.found.set(line.id, line);
      this.cursor = part.next;
      this.lookedAt += part.looked_at;
    } catch (error) {
      if (!(error instanceof Refusal && error.code === "expired")) throw error;
      this.cursor = undefined;
      this.lookedAt = 0;
    }
  }

  progress() {
    if (this.running) return `Searching… ${count(this.lookedAt)} scanned`;
    const found = counted(this.found.size, "session");
    if (this.cursor !== null) return `${found} so far`;
    return this.narrows ? `${found} of ${count(this.lookedAt)}` : found;
  }
}

/** @param {string} text @param {string} sought */
function marked(text, sought) {
  const at = sought ? text.toLowerCase().indexOf(sought.toLowerCase()) : -1;
  const end = at + sought.length;
  return at < 0 ? text : [text.slice(0, at), h("mark", "", text.slice(at, end)), text.slice(end)];
}

/** @param {SessionLine} line */
const linkToFind = ({ id, match }) =>
  linkHere({ id, turn: match?.turn === undefined ? undefined : String(match.turn + 1), event: undefined });

/** @param {SessionLine} line @param {Params} params */
function lineView(line, params) {
  const { id, title, turns, time_ms, match } = line;
  const snippet = match?.snippet?.map((part) => (part.match ? h("mark", "", part.text) : part.text));
  return h(
    "a",
    {
      class: "item line",
      href: linkToFind(line),
      "data-key": id,
      "aria-current": id === params.id,
    },
    h(
      "div",
      "row",
      h("bdi", "name", id),
      h("span", "when", counted(turns, "turn"), moment(time_ms) && ` · ${moment(time_ms)}`),
    ),
    h("bdi", "gist", snippet ?? marked(match?.text ?? title, params.q?.trim() ?? "")),
  );
}

function filterControls() {
  const controls = {
    q: h("input", {
      type: "search",
      placeholder: "Search answers, tools, authors, ids",
      "aria-label": "Search sessions",
    }),
    hours: select("Last turn", [
      ["", "Any time"],
      ["1", "Last hour"],
      ["24", "Last day"],
      ["168", "Last week"],
    ]),
    step: select("Step status", [["", "Any step"], ["failed"], ["running"], ["pending"], ["done"]]),
    tool: h("input", { placeholder: "Tool", "aria-label": "Tool name" }),
  };
  return Object.entries(controls);
}

/** For a token that may not list them. */
function reachableSessions() {
  const ids = [...new Set(me.paths.flatMap((path) => sessionOf(path) ?? []))];
  return [
    ids.map((id) => link(linkHere({ id, turn: undefined, event: undefined }), id, "item line")),
    empty("Your token cannot list sessions", `It can access ${me.paths.join(", ")}.`),
  ];
}

/** @param {string} space @param {AbortSignal} signal */
export function sessionList(space, signal) {
  const controls = filterControls();
  const progress = h("p", { class: "hint progress", role: "status" });
  const lines = h("div", "lines");
  const filled = () => Object.fromEntries(controls.map(([name, one]) => [name, one.value || undefined]));
  let typing = 0;
  let opensFirst = false;
  function oninput() {
    opensFirst = false;
    clearTimeout(typing);
    typing = setTimeout(() => {
      typing = 0;
      if (!signal.aborted) adjust(filled());
    }, 150);
  }
  /** @param {Event} event */
  function onkeydown(event) {
    if (!(event instanceof KeyboardEvent) || event.key !== "Enter" || event.isComposing) return;
    opensFirst = event.target instanceof HTMLInputElement;
    openFirstFind();
  }
  /** Enter may come before the search has begun. */
  function openFirstFind() {
    const isOfTheFields = search.key === new Search(space, filled()).key;
    const [first] = search.found.values();
    if (!opensFirst || !isOfTheFields || !first) return;
    opensFirst = false;
    location.assign(linkToFind(first));
  }
  const filters = h(
    "div",
    { class: "filters", role: "search", oninput, onkeydown },
    controls.map(([, one]) => one),
  );
  const element = h("div", "list", mayRead(SESSIONS) && [filters, progress], lines);
  let search = new Search(space, {});
  let wanted = 0;

  function ending() {
    if (search.error) return explain(search.error);
    if (search.running) return null;
    if (search.cursor !== null) return button("Show more", () => run(search.found.size + PAGE), "more");
    if (search.found.size > 0) return null;
    if (search.narrows) return empty("No session matches", "Try fewer words: the search matches them as one phrase.");
    return empty("No sessions yet", "Conversations appear here when an agent or a framework adapter stores them.");
  }

  async function createIndex() {
    await indexSessions(space);
    search = new Search(space, route().params);
    await run(PAGE);
  }

  function indexOffer() {
    const refused = (/** @type {unknown} */ error) => {
      search.error = error;
      draw();
    };
    return search.lacksIndex && mayWrite("/") && button("Index sessions", () => createIndex().catch(refused), "more");
  }

  function draw() {
    const { params } = route();
    fill(progress, search.progress());
    redraw(lines, [[...search.found.values()].map((line) => lineView(line, params)), ending(), indexOffer()]);
    if (opensFirst) openFirstFind();
  }

  /** @param {number} least how many to find */
  async function run(least, quietly = false) {
    const own = search;
    const isCurrent = () => own === search && !signal.aborted;
    wanted = least;
    own.running = true;
    try {
      if (own.found.size === 0) await own.addIndexed();
      if (own.found.size === 0) await own.addRecent();
      while (isCurrent() && own.cursor !== null && own.found.size < least) {
        if (!quietly) draw();
        await own.addNext();
      }
    } catch (error) {
      own.error = error;
    }
    own.running = false;
    if (isCurrent() && !(quietly && own.error)) draw();
  }

  return {
    element,
    /** @param {Params} params */
    show(params) {
      if (!mayRead(SESSIONS)) return fill(lines, reachableSessions());
      for (const [name, one] of controls) if (!typing) one.value = params[name] ?? "";
      const asked = new Search(space, params);
      if (wanted && asked.key === search.key) return draw();
      search = asked;
      run(PAGE);
    },
    /** A search is not made again at every change; it takes up the sessions that were written. */
    async refresh() {
      if (search.running) return;
      if (search.narrows && !search.error) return search.addRecent().then(draw, () => {});
      search = new Search(space, route().params);
      await run(wanted, true);
    },
  };
}
