// One thread of a framework adapter. The node decodes it, and everything in its answer is text.
import { ask, ifKnown } from "./api.js";
import { approvalsIn, withDecisions } from "./approvals.js";
import { h } from "./dom.js";
import { moment } from "./format.js";
import { panel } from "./panel.js";
import { linkHere, route } from "./route.js";
import { prose, valueView } from "./values.js";
import { badge, card, empty, facts, hint, link, row, some } from "./widgets.js";

/** @import {Approval} from "./approvals.js" */

const PAGE = 50;
const TEXT_BYTES = 65_536;
/** @type {Record<string, string | undefined>} */
const LOOKS = { assistant: "assistant", tool: "tool", system: "system", event: "system", summary: "system" };

/** @param {ThreadCall} call */
const callView = (call) =>
  h("div", "call", call.approval && [badge("approval", "warn"), " "], h("bdi", "name", call.name), " ", [
    prose(call.arguments),
  ]);

/** @param {Approval} approval */
const approvalView = ({ name, args, description, decisions }) =>
  h(
    "div",
    "call stack tight",
    h("div", "", badge("approval", "warn"), " ", h("bdi", "name", name)),
    facts(Object.entries(args).map(([key, value]) => [h("bdi", "", key), valueView(value, 1)])),
    description && hint(prose(description)),
    decisions.length > 0 && hint(`Decisions: ${decisions.join(", ")}`),
  );

/** @param {ThreadMessage} message @param {ThreadMessage[]} page */
function messageView(message, page) {
  const { role, name, answers, follows, time_ms, text, calls = [] } = message;
  const parent = follows && page.findLast(({ id }) => id === follows);
  const call = answers && page.flatMap((each) => each.calls ?? []).find(({ id }) => id === answers);
  return [
    follows &&
      h(
        "div",
        "cut",
        h("bdi", "", "another branch, after ", parent ? `“${parent.text.slice(0, 60)}”` : "an earlier message"),
      ),
    h(
      "article",
      `turn message ${Object.hasOwn(LOOKS, role) ? LOOKS[role] : ""}`,
      row(
        role === "unreadable" ? badge(role, "bad") : h("bdi", "name", role),
        h("bdi", "hint", name ?? (call ? call.name : answers)),
        h("span", "when", moment(time_ms)),
      ),
      text && prose(text),
      some(calls, callView),
    ),
  ];
}

/** @param {Answers["thread"]} thread */
function details({ pending, branch, branches, state }) {
  const approvals = pending.filter((call) => call.approval);
  const calls = pending.filter((call) => !call.approval);
  /** @param {Answers["thread"]["branches"][0]} each */
  const branchLine = ({ id, time_ms, abandoned }) =>
    h(
      "a",
      { class: "line", href: linkHere({ branch: id, cursor: undefined }), "aria-current": id === branch },
      h("bdi", "name", id),
      row(h("span", "hint", moment(time_ms, true)), abandoned && badge("abandoned")),
    );
  return [
    approvals.length > 0 &&
      card(
        "Pending approvals",
        approvals.map((call) => approvalsIn(call)?.map(approvalView) ?? callView(call)),
      ),
    calls.length > 0 && card("Calls without a result", calls.map(callView)),
    branches.some(({ id }) => id !== branch) && card("Branches", some(branches, branchLine, 10)),
    state.length > 0 && card("State", facts(state.map(({ name, text }) => [name, prose(text, "literal", 300)]))),
  ];
}

/** @param {string} space @param {string} path */
export function threadReader(space, path) {
  const element = h("div", "conversation");
  let drawnAt = "";

  function load() {
    const { branch, cursor } = route().params;
    return ifKnown(ask("thread", { space, path, branch, cursor, limit: PAGE, text_bytes: TEXT_BYTES }));
  }

  /** A page opens at its end, and stays there as messages arrive, unless the reader has scrolled up. */
  function scrollAfterDrawing() {
    const page = JSON.stringify([route().params.branch, route().params.cursor]);
    const isAtEnd = element.scrollHeight - element.scrollTop - element.clientHeight < 8;
    if (isAtEnd || page !== drawnAt) queueMicrotask(() => (element.scrollTop = element.scrollHeight));
    drawnAt = page;
  }

  const refresh = panel(element, load, (thread) => {
    const back = link(linkHere({ thread: undefined, branch: undefined, cursor: undefined }), "‹ All", "button narrow");
    if (!thread)
      return h("div", "", back, empty("There is no such thread", "It was removed, or has not reached this node yet."));
    const { messages, next, notes } = thread;
    scrollAfterDrawing();
    return [
      h(
        "div",
        "stack",
        h(
          "header",
          "row",
          back,
          h("h1", "", h("bdi", "", thread.thread)),
          h("bdi", "hint grow", [thread.adapter, ...thread.scope].join(" · ")),
        ),
        h(
          "div",
          "turns",
          next !== null && link(linkHere({ cursor: next }), "Earlier messages", "button more"),
          messages.map((message) => messageView(message, messages)),
          messages.length === 0 && next === null && empty("No messages"),
          route().params.cursor && link(linkHere({ cursor: undefined }), "Latest messages", "button more"),
        ),
      ),
      h(
        "aside",
        "stack",
        notes.map((note) =>
          h("p", "notice warn", prose(thread.pending.some(approvalsIn) ? withDecisions(note) : note)),
        ),
        details(thread),
      ),
    ];
  });
  return { path, element, refresh };
}
