// The head of a view that looks at one path: the way there, and a field to go elsewhere.
import { mayRead, me } from "./access.js";
import { ask } from "./api.js";
import { h } from "./dom.js";
import { asNames, stepsOf, typedPath } from "./paths.js";
import { linkTo } from "./route.js";
import { link } from "./widgets.js";

/**
 * "counter:visits" is the counter "visits", unless only a value with the whole name exists, as is usual for Redis keys.
 * @param {string} space @param {string} text
 */
async function resolve(space, text) {
  const paths = [typedPath(text), asNames(text)];
  if (paths[0] === paths[1]) return paths[0];
  /** @param {string} path */
  const exists = (path) =>
    ask("read", { space, paths: [{ path, as: "type" }] }).then(
      ({ results }) => results[0] !== null,
      () => false,
    );
  const [asTyped, asName] = await Promise.all(paths.map(exists));
  return paths[Number(asName && !asTyped)];
}

/** @param {string} view @param {Scope} scope */
export function placeHeader(view, { space, path }) {
  const input = h("input", {
    type: "search",
    placeholder: "Go to /a/path",
    "aria-label": "Go to a path",
    list: "reach",
    spellcheck: "false",
    autocapitalize: "off",
  });
  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    const target = await resolve(space, `/${input.value.trim().replace(/^\/|\/$/g, "")}`);
    if (input.isConnected) location.assign(linkTo(view, { path: target }));
  }
  const crumbs = [{ name: space, path: "/" }, ...stepsOf(path)].map((step, i) => {
    const name = [i === 0 && h("small", "", "space "), h("bdi", "", step.name)];
    return step.path !== path && mayRead(step.path)
      ? link(linkTo(view, { path: step.path }), name)
      : h("span", "", name);
  });
  return h(
    "header",
    "row",
    h("h1", "crumbs", crumbs),
    h(
      "form",
      { class: "go", onsubmit },
      input,
      h(
        "datalist",
        { id: "reach" },
        me.paths.map((value) => h("option", { value })),
      ),
    ),
  );
}
