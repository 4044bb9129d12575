// A space can have sessions, threads of the framework adapters, or both. They share a tab.
import { mayRead, me } from "./access.js";
import { ask } from "./api.js";
import { h } from "./dom.js";
import { SESSIONS, sessionOf } from "./paths.js";
import { linkTo, route } from "./route.js";

/** False if the node does not answer; the view's own requests report that. @param {string} space */
export async function hasSessions(space) {
  if (!mayRead(SESSIONS)) return me.paths.some((path) => sessionOf(path) !== undefined);
  const answer = await ask("sessions", { space, limit: 1 }).catch(() => null);
  return Boolean(answer?.sessions.length);
}

/** @param {string} space */
export async function hasThreads(space) {
  const answer = await ask("threads", { space, limit: 1 }).catch(() => null);
  return Boolean(answer?.threads.length || answer?.next);
}

export const kindSwitch = () =>
  h(
    "nav",
    { class: "kinds", "aria-label": "Kinds of conversation" },
    Object.entries({ sessions: "Sessions", threads: "Framework threads" }).map(([view, label]) =>
      h("a", { href: linkTo(view), class: "button", "aria-current": route().view === view }, label),
    ),
  );
