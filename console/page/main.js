// Gets in, and shows the view that the address names.
import { homePath, me } from "./access.js";
import { ask, connection, hasToken, keepToken, poll, Refusal, urlOf } from "./api.js";
import { fill } from "./dom.js";
import { applyTheme, frame } from "./frame.js";
import { same } from "./json.js";
import { explain } from "./panel.js";
import { typedPath } from "./paths.js";
import { linkHere, route } from "./route.js";
import { empty } from "./widgets.js";

const DEFAULT_SPACE = "sessions";
const MENU_SPACES_MAX = 30;

/** @type {Map<string, () => Promise<{mount: (scope: Scope) => View}>>} */
const VIEWS = new Map(
  Object.entries({
    sessions: () => import("./sessions.js"),
    threads: () => import("./threads.js"),
    time: () => import("./time.js"),
    branches: () => import("./branches.js"),
    state: () => import("./state.js"),
    cluster: () => import("./cluster.js"),
  }),
);

/** @param {string} problem */
const signIn = async (problem) => (await import("./sign-in.js")).signIn(problem);

const ticketInAddress = () => new URLSearchParams(location.hash.slice(1)).get("ticket");

/** The first spaces, and the default one if it is open. */
async function loadMenu() {
  const first = await ask("spaces", { limit: MENU_SPACES_MAX });
  const hasMore = first.next !== null;
  const found = hasMore ? (await ask("spaces", { prefix: DEFAULT_SPACE, limit: 1 })).spaces : [];
  const spaces = [...first.spaces, ...found.filter(({ name }) => name === DEFAULT_SPACE)];
  return { spaces: [...new Set(spaces.map(({ name }) => name))], hasMore };
}

/** @param {string} node @param {SpaceMenu} menu */
function run(node, menu) {
  const { main, update } = frame(node);
  /** @type {{key: string, life: AbortController, view?: View}} */
  let shown = { key: "", life: new AbortController() };

  async function show() {
    if (!main.isConnected || ticketInAddress()) return;
    const { spaces } = menu;
    const space = route().params.space ?? (spaces.includes(DEFAULT_SPACE) ? DEFAULT_SPACE : spaces[0]);
    if (space !== route().params.space) history.replaceState(null, "", linkHere({ space }));
    update(menu);
    const { view: name, params } = route();
    const path = typedPath(params.path || homePath());
    const key = JSON.stringify([name, space, path]);
    if (key === shown.key) return shown.view?.show(params);

    shown.life.abort();
    shown = { key, life: new AbortController() };
    const { signal } = shown.life;
    const code = await VIEWS.get(name)?.();
    if (signal.aborted) return;
    if (!code) return fill(main, empty("There is no such view", "Select a view in the navigation bar."));
    if (!space && name !== "cluster") {
      return fill(main, empty("No spaces", "No space is open on this node, or your token has access to none."));
    }
    shown.view = code.mount({ space, path, signal });
    fill(main, shown.view.element);
    shown.view.show(route().params); // the node answers while the page is laid out
    main.scrollTop = 0;
    main.focus();
  }

  async function refreshMenu() {
    const before = menu;
    menu = await loadMenu().catch(() => menu);
    if (!same(before, menu)) await show();
  }

  const signedIn = new AbortController();
  poll(signedIn.signal, refreshMenu);
  addEventListener("hashchange", show);
  addEventListener("written", show);
  connection.addEventListener("unknown-token", () => [signedIn, shown.life].forEach((life) => life.abort()));
  show();
}

async function start() {
  const ticket = ticketInAddress();
  if (ticket) {
    history.replaceState(null, "", location.origin + location.pathname);
    const login = await ask("login", { ticket }).catch(() => null);
    if (login) keepToken(login.token);
  }
  if (!hasToken()) return signIn(ticket ? "This link has expired or was already used." : "");
  connection.addEventListener("unknown-token", () => signIn("This token is invalid, expired or revoked."));
  const [who, { name }, menu] = await Promise.all([ask("whoami"), ask("hello"), loadMenu()]);
  Object.assign(me, who);
  run(name, menu);
}

/** @param {unknown} error */
function startFailed(error) {
  if (error instanceof Refusal && error.status === 401) return;
  fill(document.body, explain(error));
  setTimeout(() => start().catch(startFailed), 3000);
}

applyTheme();
document.querySelector("link[rel=icon]")?.setAttribute("href", urlOf("console/logo.svg"));
addEventListener("hashchange", () => ticketInAddress() && location.reload());
start().catch(startFailed);
