// The view "cluster": the members as this node knows them, its devices, and its own health.
import { me } from "./access.js";
import { alarms } from "./alarms.js";
import { ask, pause } from "./api.js";
import { deviceCard } from "./devices.js";
import { h, spelledOut, svg } from "./dom.js";
import { count, counted, duration, moment, size } from "./format.js";
import { panel, redraw } from "./panel.js";
import { spacesCard } from "./spaces.js";
import { badge, card, empty, facts, hint, row, table } from "./widgets.js";
import { giveColours, hueOf, nodeChip } from "./writers.js";

const LOOK_EVERY_MS = 1500;
/** A poll is followed by a pause of at least this many times its duration. */
const REST_FACTOR = 10;
const REST_MAX_MS = 10_000;
const DRAWN_MAX = 12;
/** The lag is summed over at most this many spaces. */
const SPACES_POLLED_MAX = 200;
/** @type {Record<string, string>} */
const TONES = {
  connected: "good",
  alive: "good",
  suspected: "warn",
  "link disabled": "bad",
  unreachable: "bad",
  dead: "bad",
};
/** As the table of members says it. @type {Record<string, string>} */
const CHANGES = { heard: "connected", silent: "unreachable" };

/** @typedef {ReturnType<typeof othersOf>[number]} Member */

/** @param {Answers["status"]} status @param {Answers["members"]["all_members"]} members */
function othersOf(status, members) {
  const peers = status.spaces.flatMap((space) => space.peers);
  const names = [...new Set([...peers, ...members].map(({ name }) => name))].filter((name) => name !== status.name);
  return names.sort().map((name) => {
    const links = peers.filter((peer) => peer.name === name);
    const peer = links.at(0);
    const member = members.find((one) => one.name === name);
    const heard = peer && (peer.alive ? "connected" : "unreachable");
    const state = status.links_down.includes(name) ? "link disabled" : (heard ?? member?.life ?? "unknown");
    const lag = links.reduce((sum, one) => sum + (one.carries ? one.lag : 0), 0);
    return { name, state, tone: TONES[state] ?? "", lag, peer, trouble: peer?.trouble, region: member?.region };
  });
}

/** This node in the middle, and its links. @param {string} self @param {Member[]} others */
function picture(self, others) {
  const around = others
    .filter(({ peer }) => peer)
    .slice(0, DRAWN_MAX)
    .map((member, i, all) => {
      const angle = Math.PI * (1 + (2 * i) / all.length);
      return { ...member, x: 150 * Math.cos(angle), y: 85 * Math.sin(angle) };
    });
  /** @param {{name: string, x: number, y: number}} node */
  const circle = ({ name, x, y }) => [
    svg("circle", { cx: x, cy: y, r: name === self ? 18 : 13, "--hue": hueOf(name) }),
    svg("text", { x, y: y + 36 }, spelledOut(name).slice(0, 16)),
  ];
  const viewBox = around.length > 2 ? "-210 -110 420 240" : "-210 -45 420 105";
  return svg(
    "svg",
    { class: "links", viewBox, role: "img", "aria-label": "This node's links" },
    around.map(({ x, y, tone, lag }) => [
      svg("line", { x2: x, y2: y, class: tone }),
      lag > 0 && svg("text", { x: x / 2, y: y / 2 - 8 }, `${count(lag)} behind`),
    ]),
    [...around, { name: self, x: 0, y: 0 }].map(circle),
  );
}

/** @param {Peer} peer */
function lastHeard({ idle, silent_ms }) {
  if (idle) return "idle";
  return silent_ms === null ? "never" : `${duration(silent_ms)} ago`;
}

/** @param {string} title @param {string} figure @param {string} words */
const tile = (title, figure, words, isBad = false) =>
  h("div", "card tile", hint(title), h("b", isBad ? "bad" : "", figure), hint(words));

/** With all spaces if they are few, or else with some awake ones. */
async function loadStatus() {
  const first = await ask("status", { limit: SPACES_POLLED_MAX });
  if (first.next === null) return first;
  const { spaces } = await ask("status", { limit: SPACES_POLLED_MAX, awake: true });
  return spaces.length > 0 ? { ...first, spaces } : first;
}

async function load() {
  const [status, health, members] = await Promise.all([loadStatus(), ask("health"), ask("members")]);
  const asked = Date.now();
  const { time_ms } = await ask("hello");
  const others = othersOf(status, members.all_members);
  giveColours([status.name, ...others.map(({ name }) => name)]);
  return { status, health, others, changes: members.changes, skew: Math.max(asked - time_ms, time_ms - Date.now(), 0) };
}

/** @param {Awaited<ReturnType<typeof load>>} data */
function tiles({ status, others, skew }) {
  const { storage, traffic, wrong_clocks } = status;
  const there = others.filter(({ tone }) => tone === "good").length;
  return h(
    "div",
    "tiles",
    tile(
      "Nodes",
      `${there + 1} of ${others.length + 1}`,
      "reachable",
      others.some(({ tone }) => tone === "bad"),
    ),
    tile(
      "Lag",
      counted(Math.max(0, ...others.map(({ lag }) => lag)), "write"),
      `on the member furthest behind${status.next === null ? "" : `, in ${counted(status.spaces.length, "sampled space")}`}`,
    ),
    tile(
      "Disk",
      size(storage.file_bytes),
      status.storage_error
        ? "writes are failing"
        : `${duration(storage.writing_ms / (storage.commits || 1))} per commit`,
      Boolean(status.storage_error),
    ),
    tile(
      "Clocks",
      wrong_clocks.length > 0 ? `${wrong_clocks.length} skewed` : "in sync",
      skew < 1000 ? "this node matches your browser" : `this node differs from your browser by ${duration(skew)}`,
      wrong_clocks.length > 0,
    ),
    tile("Sent", size(traffic.bytes_sent), `${size(traffic.bytes_received)} received`),
  );
}

/** @param {Awaited<ReturnType<typeof load>>} data */
function overview(data) {
  const { status, health, others } = data;
  return [
    row(
      h("h1", "", "Cluster ", h("bdi", "", status.cluster)),
      health.healthy ? badge("this node is healthy", "good") : badge("this node is unhealthy", "bad"),
    ),
    alarms(health, others),
    tiles(data),
  ];
}

/** @param {Awaited<ReturnType<typeof load>>} data */
function details({ status, others, changes }) {
  return [
    h(
      "div",
      "halves",
      card(
        "Members",
        table(
          ["Node", "State", "Last seen", "Lag"],
          [
            [nodeChip(status.name), badge("this node"), "", ""],
            ...others.map(({ name, region, state, tone, peer, lag }) => [
              row(nodeChip(name), region),
              badge(state, tone),
              peer ? lastHeard(peer) : "no link",
              peer && counted(lag, "write"),
            ]),
          ],
        ),
      ),
      card("Peer links", picture(status.name, others)),
      card(
        "This node",
        facts([
          ["Version", status.version],
          ["Listen address", status.listen],
          ["Directory", status.directory],
        ]),
      ),
      card(
        "Membership changes",
        changes.length > 0
          ? facts(changes.map(({ time_ms, name, what }) => [moment(time_ms), `${name}: ${CHANGES[what] ?? what}`]))
          : hint("No changes since this node started."),
      ),
    ),
  ];
}

/** @param {() => Promise<unknown>} refresh @param {AbortSignal} signal */
async function poll(refresh, signal) {
  await pause(LOOK_EVERY_MS);
  while (!signal.aborted) {
    const began = performance.now();
    if (!document.hidden) await refresh();
    await pause(Math.min(Math.max(LOOK_EVERY_MS, REST_FACTOR * (performance.now() - began)), REST_MAX_MS));
  }
}

/** @param {Scope} scope @returns {View} */
export function mount({ signal }) {
  if (me.may !== "operate") {
    return {
      element: empty(
        "This view is for operators",
        `Your token has the ${me.may} permission. This view requires operate.`,
      ),
      show() {},
    };
  }
  const [above, below] = [h("div", "stack"), h("div", "stack")];
  const devices = deviceCard();
  const spaces = spacesCard();
  const refresh = panel(above, load, (data) => {
    redraw(below, details(data));
    return overview(data);
  });
  poll(refresh, signal);
  poll(devices.refresh, signal);
  poll(spaces.refresh, signal);
  spaces.refresh();
  let shownAt = "";
  return {
    element: h("div", "page", above, devices.element, below, spaces.element),
    show(params) {
      // A new URL only filters or sorts the devices, and a hub's status is expensive.
      if (!shownAt || shownAt === location.hash) refresh();
      shownAt = location.hash;
      devices.show(params);
    },
  };
}
