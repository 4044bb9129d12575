// The values that lost to a concurrent write. The state keeps them, so they need no history.
import { h } from "./dom.js";
import { moment } from "./format.js";
import { pathText, stepsOf } from "./paths.js";
import { valueView } from "./values.js";
import { badge, card, hint, row, some } from "./widgets.js";
import { byline, nodeChip } from "./writers.js";

/** @param {Superseded} lost @param {string} above */
function entry({ path, json, by, node, time_ms }, above) {
  const steps = stepsOf(path);
  return h(
    "div",
    "entry stack tight",
    h(
      "div",
      "",
      steps.length > stepsOf(above).length ? h("bdi", "key", pathText(path, above)) : badge(steps.at(-1)?.type),
      " ",
      valueView(json),
    ),
    by ? byline(by, above) : row(node && nodeChip(node), !!time_ms && h("span", "when", moment(time_ms, true))),
  );
}

/** @param {Superseded[]} values @param {string} path */
export const supersededCard = (values, path) =>
  card(
    "Superseded values",
    hint(
      values.length > 0
        ? "These values lost to a concurrent write. Each is listed until the next write to its name."
        : "No value at or below this path is superseded.",
    ),
    some(values, (lost) => entry(lost, path), 20),
  );
