// The head of a view that looks at one path: the way there, and a field to go elsewhere.
import { mayRead, me } from "./access.js";
import { h } from "./dom.js";
import { stepsOf } from "./paths.js";
import { linkTo } from "./route.js";
import { link } from "./widgets.js";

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
  function onsubmit(event) {
    event.preventDefault();
    location.assign(linkTo(view, { path: `/${input.value.trim().replace(/^\/|\/$/g, "")}` }));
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
