// The view "sessions": the list, and beside it the one that is chosen.
import { mayRead } from "./access.js";
import { follow, poll } from "./api.js";
import { fill, h } from "./dom.js";
import { hasSessions, hasThreads, kindSwitch } from "./kinds.js";
import { SESSIONS, sessionPath } from "./paths.js";
import { linkTo, route } from "./route.js";
import { sessionList } from "./session-list.js";
import { empty } from "./widgets.js";

/**
 * Links to the threads of the framework adapters, or opens them if the space has no sessions.
 * @param {string} space @param {AbortSignal} signal @param {HTMLElement} list
 */
async function offerThreads(space, signal, list) {
  const waiting = new AbortController();
  signal.addEventListener("abort", () => waiting.abort());
  async function look() {
    const [sessions, threads] = await Promise.all([hasSessions(space), hasThreads(space)]);
    if (waiting.signal.aborted || !(sessions || threads)) return;
    waiting.abort();
    if (threads && !sessions && route().params.id === undefined) location.replace(linkTo("threads"));
    else if (threads) list.prepend(kindSwitch());
  }
  await look();
  poll(waiting.signal, look);
}

/** @param {Scope} scope @returns {View} */
export function mount({ space, signal }) {
  const list = sessionList(space, signal);
  const reader = h("div", "reader");
  const element = h("div", "sessions", list.element, reader);
  /** @type {{id?: string, life: AbortController, refresh?: () => Promise<void>} | undefined} */
  let open;
  signal.addEventListener("abort", () => open?.life.abort());
  offerThreads(space, signal, list.element);
  if (mayRead(SESSIONS))
    follow({ space, path: SESSIONS, signal }, () => Promise.all([list.refresh(), open?.refresh?.()]));

  /** @param {string | undefined} id */
  async function choose(id) {
    open?.life.abort();
    open = { id, life: new AbortController() };
    if (id === undefined) {
      return fill(
        reader,
        empty(
          "Select a session",
          "Or search the conversations. Each turn shows the node that wrote it, the turns that preceded it, and its conflicts.",
        ),
      );
    }
    const scope = { space, path: sessionPath(id), signal: open.life.signal };
    const { conversation } = await import("./conversation.js");
    if (scope.signal.aborted) return;
    const session = conversation(scope, id);
    open.refresh = session.refresh;
    fill(reader, session.element);
    if (!mayRead(SESSIONS)) follow(scope, session.refresh);
    session.refresh();
  }

  return {
    element,
    show(params) {
      element.classList.toggle("reading", params.id !== undefined);
      list.show(params);
      if (open && open.id === params.id) open.refresh?.();
      else choose(params.id);
    },
  };
}
