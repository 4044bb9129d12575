// All that a view shows is in the address: #/<view>?space=…&path=…

export function route() {
  const [, view = "sessions", query = ""] = /^#\/(\w+)\??(.*)/.exec(location.hash) ?? [];
  return { view, params: /** @type {Params} */ (Object.fromEntries(new URLSearchParams(query))) };
}

/** In the same space, unless `params` names another. @param {string} view @param {Params} params */
export function linkTo(view, params = {}) {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries({ space: route().params.space, ...params })) {
    if (value !== undefined) query.set(name, value);
  }
  return `#/${view}?${query.toString().replaceAll("%2F", "/").replaceAll("%3A", ":")}`;
}

/** The same view with some parameters changed. @param {Params} params */
export const linkHere = (params) => linkTo(route().view, { ...route().params, ...params });

/** Goes there without a step for the back button. @param {Params} params */
export const adjust = (params) => location.replace(linkHere(params));
