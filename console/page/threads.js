// The view "threads": the threads of the framework adapters, and beside them the chosen one.
import { mayRead } from "./access.js";
import { ask, follow, poll } from "./api.js";
import { fill, h } from "./dom.js";
import { count, counted, moment } from "./format.js";
import { hasSessions, kindSwitch } from "./kinds.js";
import { explain, redraw } from "./panel.js";
import { adjust, linkHere, route } from "./route.js";
import { threadReader } from "./thread.js";
import { badge, button, empty, row, select } from "./widgets.js";

const PAGE = 30;
const LIVE_LINES_MAX = 300;

/** @param {ThreadLine} line */
const lineView = ({ path, thread, adapter, scope, time_ms, preview, branches, approvals }) =>
  h(
    "a",
    {
      class: "item line",
      href: linkHere({ thread: path, branch: undefined, cursor: undefined }),
      "data-key": path,
      "aria-current": path === route().params.thread,
    },
    row(h("bdi", "name", thread), h("span", "when", moment(time_ms))),
    row(
      h("bdi", "hint", [adapter, ...scope].join(" · ")),
      branches > 1 && badge(`${count(branches)} branches`),
      approvals > 0 && badge("awaits approval", "warn"),
    ),
    h("bdi", "gist", preview),
  );

/** @param {string} space @param {AbortSignal} signal */
function threadList(space, signal) {
  const prefix = h("input", { type: "search", placeholder: "ID begins with", "aria-label": "Thread ID" });
  const pending = select("Approvals", [
    ["", "All threads"],
    ["1", "Awaiting approval"],
  ]);
  const oninput = () => adjust({ prefix: prefix.value || undefined, pending: pending.value || undefined });
  const progress = h("p", { class: "hint progress", role: "status" });
  const lines = h("div", "lines");
  const element = h("div", "list", h("div", { class: "filters", role: "search", oninput }, prefix, pending));
  element.append(progress, lines);

  /** @typedef {{found: ThreadLine[], next?: string | null, error?: unknown, isRunning?: boolean}} Listing */
  /** @type {Listing} */
  let shown = { found: [] };
  let latest = shown;
  let filter = "";
  let wanted = PAGE;

  function ending() {
    if (shown.error) return explain(shown.error);
    if (shown.isRunning) return null;
    if (shown.next !== null) return button("Show more", () => extend(shown, shown.found.length + PAGE), "more");
    if (shown.found.length > 0) return null;
    if (prefix.value || pending.value) return empty("No thread matches");
    return empty("No threads yet", "Threads appear here when a framework adapter stores them.");
  }

  function draw() {
    const found = counted(shown.found.length, "thread");
    fill(progress, shown.isRunning ? "Searching…" : shown.next === null ? found : `${found} so far`);
    redraw(lines, [shown.found.map(lineView), ending()]);
  }

  /** A page of the node may be empty. @param {Listing} listing @param {number} least */
  async function extend(listing, least) {
    const fields = { space, prefix: prefix.value, pending: Boolean(pending.value) };
    const isCurrent = () => listing === latest && !signal.aborted;
    latest = listing;
    wanted = least;
    listing.isRunning = true;
    try {
      while (isCurrent() && listing.next !== null && listing.found.length < least) {
        if (listing === shown) draw();
        const page = await ask("threads", { ...fields, limit: least - listing.found.length, cursor: listing.next });
        listing.found.push(...page.threads);
        listing.next = page.next;
      }
    } catch (error) {
      listing.error = error;
    }
    listing.isRunning = false;
    if (!isCurrent() || (listing.error && listing !== shown)) return;
    shown = listing;
    draw();
  }

  return {
    element,
    /** @param {Params} params */
    show(params) {
      const asked = JSON.stringify([params.prefix, params.pending]);
      if (asked === filter) return draw();
      filter = asked;
      if (document.activeElement !== prefix) prefix.value = params.prefix ?? "";
      pending.value = params.pending ?? "";
      extend((shown = { found: [] }), PAGE);
    },
    async refresh() {
      if (!latest.isRunning && wanted <= LIVE_LINES_MAX) await extend({ found: [] }, wanted);
    },
  };
}

/** @param {Scope} scope @returns {View} */
export function mount({ space, signal }) {
  const list = threadList(space, signal);
  const reader = h("div", "reader");
  const element = h("div", "sessions", list.element, reader);
  /** @type {ReturnType<typeof threadReader> | undefined} */
  let open;
  const refresh = () => Promise.all([list.refresh(), open?.refresh()]);
  // A thread has parts in several places, and a limited token may watch no path above them all.
  if (mayRead("/")) follow({ space, path: "/", signal }, refresh);
  else poll(signal, refresh);
  hasSessions(space).then((has) => has && list.element.prepend(kindSwitch()));

  return {
    element,
    show(params) {
      const path = params.thread;
      element.classList.toggle("reading", path !== undefined);
      list.show(params);
      if (path === undefined) {
        open = undefined;
        return fill(reader, empty("Select a thread", "It shows messages, tool calls, branches and pending approvals."));
      }
      if (open?.path !== path) fill(reader, (open = threadReader(space, path)).element);
      open?.refresh();
    },
  };
}
