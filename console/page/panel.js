// A part of the page that is drawn from answers, and again when they change.
import { mayOpen, me } from "./access.js";
import { Refusal } from "./api.js";
import { fill, h } from "./dom.js";
import { linkTo, route } from "./route.js";
import { empty, link } from "./widgets.js";

/** What the token can access instead. */
function alternatives() {
  const { view, params } = route();
  if (mayOpen(params.space ?? "")) {
    return ["Your token can access", me.paths.map((path) => [" ", link(linkTo("state", { path }), path)])];
  }
  return [
    "Your token can access these spaces: ",
    me.spaces.map((space, i) => [i > 0 && ", ", space.endsWith("*") ? space : link(linkTo(view, { space }), space)]),
  ];
}

/** @param {unknown} error */
export function explain(error) {
  if (!(error instanceof Refusal)) {
    reportError(error);
    return empty("Console error", String(error));
  }
  if (error.lacksHistory) {
    return empty(
      "This node keeps no history for this space",
      "Set ",
      h("code", "", 'history = "full"'),
      " for the space in the node's configuration, or open the console of a member that keeps it.",
    );
  }
  if (error.status === 403) return empty("Access denied", error.message, ". ", alternatives());
  if (error.status === 0) return empty("No response", "This view will load when the node is available again.");
  return empty("The request failed", error.message);
}

/**
 * Draws anew, and leaves the reader where they were: focus, scrolling, what was unfolded.
 * @param {HTMLElement} element @param {Child} content
 */
export function redraw(element, content) {
  /** @param {Element} one */
  const keyOf = (one) => one.getAttribute("data-key") ?? one.getAttribute("href") ?? one.textContent;
  const active = element.contains(document.activeElement) ? document.activeElement : null;
  const alike = () =>
    active ? [...element.querySelectorAll(active.tagName)].filter((one) => keyOf(one) === keyOf(active)) : [];
  const place = alike().findIndex((one) => one === active);
  const unfolded = new Set([...element.querySelectorAll("details[open]")].map(keyOf));
  const { scrollTop } = element;
  const unfolders = /** @type {HTMLCollectionOf<HTMLElement>} */ (element.getElementsByClassName("unfolder"));
  const pressed = [...unfolders].map((one) => one.hidden);
  const listTop = element.querySelector(".lines")?.scrollTop;
  fill(element, content);
  pressed.forEach((was, i) => was && unfolders[i]?.click());
  if (listTop) element.querySelector(".lines")?.scrollTo(0, listTop);
  for (const one of element.querySelectorAll("details")) one.open ||= unfolded.has(keyOf(one));
  const again = alike()[place];
  if (again instanceof HTMLElement) again.focus({ preventScroll: true });
  if (scrollTop) element.scrollTop = scrollTop;
}

/**
 * Gives the function that loads and draws. Of calls that overlap the last one counts. While the
 * node is away, what was drawn for this address stays.
 * @template T
 * @param {HTMLElement} element @param {() => Promise<T>} load @param {(data: T) => Child} draw
 * @param {(data: T) => unknown} accept is called for each load that counts, and returns the part that is drawn
 */
export function panel(element, load, draw, accept = (data) => data) {
  let calls = 0;
  let drawn = { address: "", data: "" };
  return async () => {
    const call = ++calls;
    const address = location.hash;
    element.ariaBusy = String(drawn.address !== address);
    try {
      const data = await load();
      if (call !== calls) return;
      const before = drawn;
      drawn = { address, data: JSON.stringify(accept(data)) };
      if (before.data !== drawn.data || before.address !== address) redraw(element, draw(data));
    } catch (error) {
      if (call !== calls) return;
      if (!(error instanceof Refusal && error.status === 0 && drawn.address === address)) {
        drawn = { address, data: "" };
        redraw(element, explain(error));
      }
    }
    element.ariaBusy = "false";
  };
}
