// What is wrong with a node or its peers, and what to do about it (docs/how-to/operating.md, "Health").
import { ask } from "./api.js";
import { dialog } from "./dialog.js";
import { h } from "./dom.js";
import { button, hint } from "./widgets.js";

/** @type {[RegExp, string][]} */
const ADVICE = [
  [
    /^writes to the store/,
    "Free up disk space or repair the disk. Do not restart: writes that are only in memory would be lost.",
  ],
  [/^a write to the store/, "The disk is not responding. Check this machine's storage."],
  [/^the store was damaged/, "Keep the quarantined store until the cause is known, and check the disk."],
  [/^the state diverged/, "The nodes repair this themselves. Afterwards, review the held writes."],
  [/^no peer is reachable/, "Check the network and this node's address. It continues to serve reads and writes."],
  [/^no connection to/, "Correct [keys] on this node or the peer, and reload the configuration."],
  [
    /^refused a connection/,
    "If that node belongs to the cluster, correct [keys] and reload. Otherwise, block it from this port.",
  ],
  [/^cannot verify keys/, "Fix the reported cause, such as a limit on open files."],
  [/^no reachable peer/, "Check that the peers replicate this space and that their disks are healthy."],
  [/^the network thread/, "The process is stuck or starved of CPU. Restart it if this persists."],
  [
    /memory_max/,
    "Reads continue, and peers keep the writes that this node rejects. Raising memory_max requires a restart.",
  ],
  [/for another protocol version/, "Upgrade the nodes that run the older release. Both sides keep their writes."],
  [/^connected devices/, "The device list gives the reason for each device that is behind."],
  [/^garbage collection and expiry/, "Deleted and expired data accumulates until that member returns or is removed."],
  [/belongs to another cluster/, "Otherwise, correct the peer address that connects the two clusters."],
  [/is read-only on this device/, "These writes stay on this device until then."],
  [/clock/, "Correct the time on that node: timestamps decide last-writer-wins conflicts."],
];

/** @param {string} tone @param {string} what @param {string} advice @param {Child} [remedy] */
const alarm = (tone, what, advice, remedy) =>
  h("div", `notice alarm row ${tone}`, h("div", "grow", h("b", "", what), h("p", "", advice)), remedy);

/** @param {string} sentence */
const adviceFor = (sentence) =>
  ADVICE.find(([pattern]) => pattern.test(sentence))?.[1] ?? "See the node's log for details.";

/** @param {import("./cluster.js").Member} member */
function memberAlarm({ name, state, trouble, tone }) {
  if (state === "link disabled") {
    const restore = () =>
      dialog("Restore the link", hint(`This node and ${name} will sync the writes that they made in the meantime.`), {
        label: "Restore",
        run: () => ask("link", { peer: name, up: true }),
      });
    return alarm(
      "warn",
      `The link to ${name} was disabled manually`,
      "Restore it when the test is over.",
      button("Restore…", restore),
    );
  }
  if (trouble) return alarm("warn", `${name}: ${trouble}`, "Check that node's configuration and log.");
  if (tone !== "bad") return null;
  const remove = () =>
    dialog(
      `Remove ${name}`,
      hint("The cluster will stop waiting for this member. Remove it only if it is permanently gone."),
      {
        label: "Remove",
        run: () => ask("remove_member", { member: name }),
      },
    );
  return alarm(
    "warn",
    `${name} is unreachable`,
    "Check that it is running and reachable; it will catch up automatically. If it is permanently gone, remove it.",
    button("Remove…", remove),
  );
}

/** @param {Answers["health"]} health @param {import("./cluster.js").Member[]} members */
export const alarms = ({ reasons, remarks }, members) => [
  reasons.map((reason) => alarm("bad", reason, adviceFor(reason))),
  members.map(memberAlarm),
  remarks.map((remark) => alarm("warn", remark, adviceFor(remark))),
];
