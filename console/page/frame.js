// What stands around every view: navigation, the space, who one is, whether the node is there.
import { me } from "./access.js";
import { ask, connection, forgetToken, Refusal } from "./api.js";
import { dialog } from "./dialog.js";
import { fill, h, spelledOut, svg } from "./dom.js";
import { keepsNumbers } from "./json.js";
import { listenToKeys, showKeys } from "./keys.js";
import { sessionOf, sessionPath, typedPath } from "./paths.js";
import { linkTo, route } from "./route.js";
import { findSpace } from "./spaces.js";
import { badge, button, facts, select } from "./widgets.js";

const THEME = "rejoin.theme";

const ICONS = {
  Sessions: "M4 5h16v11H10l-4 4v-4H4zM8 9h8M8 12h5",
  Time: "M12 4a8 8 0 1 0 .01 0M12 8v4l3 2",
  Branches: "M2 12h3c3 0 3-6 7-6s4 6 7 6h3M5 12c3 0 3 6 7 6s4-6 7-6",
  State: "M4 5h9M7 5v13h4M7 11.5h4M14 11.5h6M14 18h6",
  Cluster: "M9 3h6v5H9zM2 16h6v5H2zM16 16h6v5h-6zM10 8l-5 8M14 8l5 8M8 18.5h8",
};

/** @param {string} d */
const icon = (d) => svg("svg", { class: "icon", viewBox: "0 0 24 24", "aria-hidden": true }, svg("path", { d }));
export const logo = () => icon(ICONS.Branches);

export function applyTheme() {
  document.documentElement.style.colorScheme = localStorage.getItem(THEME) ?? "";
}

function switchTheme() {
  const other = matchMedia("(prefers-color-scheme: dark)").matches ? "light" : "dark";
  if (localStorage.getItem(THEME) === other) localStorage.removeItem(THEME);
  else localStorage.setItem(THEME, other);
  applyTheme();
}

function showToken() {
  const body = facts([
    ["Name", me.name],
    ["Permission", me.may],
    ["Spaces", me.spaces.join(", ")],
    ["Paths", me.paths.join(", ")],
  ]);
  dialog("Your token", body, { label: "Sign out", run: signOut });
}

async function signOut() {
  try {
    await ask("logout");
  } catch (error) {
    const hasEnded = error instanceof Refusal && error.status === 401;
    if (!hasEnded) throw new Error("This browser is signed out, but the node did not confirm the end of the session.");
  } finally {
    forgetToken();
  }
  location.reload();
}

/** The place that is looked at goes along to another view. @param {string} view */
function tabLink(view) {
  const { view: current, params } = route();
  const path = params.id === undefined ? params.path : sessionPath(params.id);
  if (!path || view === current || view === "cluster") return linkTo(view);
  return linkTo(view, view === "sessions" ? { id: sessionOf(typedPath(path)) } : { path });
}

/** @param {string} node */
export function frame(node) {
  const tabs = Object.entries(ICONS).map(([name, d]) => ({ name, tab: h("a", "", icon(d), name) }));
  const space = select("Space", []);
  const finder = h(
    "button",
    { class: "quiet", title: "Find a space", hidden: true, onclick: findSpace },
    icon("M10 4a6 6 0 1 0 .01 0M15 15l5 5"),
  );
  space.onchange = () => location.assign(linkTo(route().view, { space: space.value }));
  const away = h(
    "p",
    { class: "banner", role: "alert", hidden: true },
    `${node} is not responding. The data shown may be out of date. Retrying…`,
  );
  connection.addEventListener("away", () => (away.hidden = false));
  connection.addEventListener("here", () => (away.hidden = true));
  const main = h("main", { tabindex: -1 });
  fill(
    document.body,
    h(
      "header",
      "top",
      h(
        "span",
        "brand",
        logo(),
        h("b", "wide", "Rejoin"),
        h("bdi", { title: "The node that serves this console" }, node),
      ),
      h(
        "nav",
        { "aria-label": "Views" },
        tabs.map(({ tab }) => tab),
      ),
      me.may === "read" && badge("read-only", "warn"),
      h("label", "space", h("span", "hint wide", "Space"), space),
      finder,
      h(
        "button",
        { class: "quiet", title: "Switch between light and dark theme", onclick: switchTheme },
        icon("M20 14A8 8 0 1 1 10 4a7 7 0 0 0 10 10"),
      ),
      button("Shortcuts", showKeys, "quiet wide"),
      h(
        "button",
        { class: "quiet", title: "Your token", onclick: showToken },
        icon("M12 4a4 4 0 1 0 .01 0M4 21c1-8 15-8 16 0"),
      ),
    ),
    away,
    !keepsNumbers &&
      h("p", "banner", "This browser rounds large numbers, so editing is disabled. Use a newer browser to edit."),
    main,
    h("div", { class: "toasts", role: "status" }),
  );
  listenToKeys();

  /** @param {SpaceMenu} menu */
  function update({ spaces, hasMore }) {
    const { view, params } = route();
    const names = new Set(hasMore && params.space ? [...spaces, params.space] : spaces);
    fill(
      space,
      [...names].map((value) => h("option", { value }, spelledOut(value))),
    );
    finder.hidden = !hasMore;
    space.value = params.space ?? "";
    for (const { name, tab } of tabs) {
      tab.href = tabLink(name.toLowerCase());
      tab.ariaCurrent = name.toLowerCase() === (view === "threads" ? "sessions" : view) ? "page" : null;
      if (tab.ariaCurrent) document.title = spelledOut(`${params.id ?? name} · ${node} · Rejoin`);
    }
  }
  return { main, update };
}
