// Questions in front of the page. All editing happens here, where live changes cannot disturb it.
import { ask, Refusal } from "./api.js";
import { currentValueView } from "./conditions.js";
import { fill, h } from "./dom.js";
import { button, toast } from "./widgets.js";

class ValueChanged extends Error {
  /** @param {Child} current */
  constructor(current) {
    super("The value has changed since it was displayed, so nothing was written. Close this dialog to start again.");
    this.current = current;
  }
}

/** @param {unknown} error */
function complaint(error) {
  if (error instanceof Refusal && (error.status === 0 || error.code === "timeout")) {
    return "The node did not confirm the change. It may have been applied; check before you retry.";
  }
  return error instanceof Error ? error.message : String(error);
}

/**
 * Stays open, and says why, when the action throws.
 * @param {Child} title @param {Child} body
 * @param {{label: string, run: () => Promise<unknown>}} [action]
 */
export function dialog(title, body, action) {
  const problem = h("p", { class: "notice bad", role: "alert" });
  const detail = h("div", { hidden: true });
  const confirm = h("button", "primary", action?.label);
  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    if (!action || confirm.ariaDisabled) return;
    confirm.ariaDisabled = "true";
    try {
      await action.run();
      element.close();
      toast("Done");
      dispatchEvent(new Event("written"));
    } catch (error) {
      fill(problem, complaint(error));
      detail.hidden = !(error instanceof ValueChanged);
      if (error instanceof ValueChanged) fill(detail, error.current);
    }
    confirm.ariaDisabled = null;
  }
  const cancel = button(action ? "Cancel" : "Close", () => element.close());
  const form = h(
    "form",
    { class: "stack", onsubmit },
    h("h2", { id: "question" }, title),
    body,
    problem,
    detail,
    h("div", "row end", cancel, action && confirm),
  );
  form.addEventListener("keydown", (event) => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) form.requestSubmit();
  });
  const element = h("dialog", { "aria-labelledby": "question" }, form);
  element.onclose = () => element.remove();
  document.body.append(element);
  element.showModal();
}

/**
 * One durable event, if the conditions hold. They concern what this node has shown, so they need no ownership.
 * @param {string} space @param {Fields[]} ops @param {Fields[]} conditions
 */
export function write(space, ops, conditions = [], note = "in the console") {
  const guard = conditions.length > 0 ? { if: conditions, exclusive: "local" } : {};
  return ask("apply", { space, ops, ...guard, note, wait: { durable: true } });
}

/**
 * Writes if the conditions on a displayed value hold. Otherwise the dialog shows the new value.
 * @param {string} space @param {string} path @param {Fields[]} ops @param {Fields[]} conditions @param {string} [note]
 */
export async function overwrite(space, path, ops, conditions, note) {
  try {
    await write(space, ops, conditions, note);
  } catch (error) {
    if (!(error instanceof Refusal && error.code === "conflict")) throw error;
    dispatchEvent(new Event("written")); // refreshes the view behind the dialog
    throw new ValueChanged(await currentValueView(space, path).catch(() => null));
  }
}
