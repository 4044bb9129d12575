// Events as dots on a line for each node. For the eye and the mouse: lists have the same links.
import { h } from "./dom.js";
import { moment } from "./format.js";
import { hueOf, nodeChip } from "./writers.js";

const PLAIN_DOTS_MAX = 200;

/**
 * @param {string} node
 * @param {{event: PastEvent, at: number, href: string, look?: string}[]} dots `at` from 0 to 1
 */
export function lane(node, dots) {
  const every = Math.ceil(dots.length / PLAIN_DOTS_MAX);
  return h(
    "div",
    { class: "lane", "--hue": hueOf(node) },
    nodeChip(node),
    h(
      "div",
      { class: "track", "aria-hidden": true },
      dots
        .filter((dot, i) => dot.look || i % every === 0)
        .map(({ event, at, href, look = "" }) =>
          h("a", {
            class: `dot ${look}`,
            href,
            tabindex: -1,
            "--at": at,
            title: `${moment(event.time_ms, true)} ${event.author} ${look}`,
          }),
        ),
    ),
  );
}
