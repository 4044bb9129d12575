// Each type as it reads, with the controls that change it by its own operations.
import { mayWrite } from "./access.js";
import { isScalar } from "./children.js";
import { stillEquals, unchangedSince } from "./conditions.js";
import { dialog, overwrite, write } from "./dialog.js";
import { fill, h } from "./dom.js";
import { integerInput, nameInput, numberInput, parentInput, textInput, valueInput } from "./inputs.js";
import { isInteger, same } from "./json.js";
import { childOf, pathText } from "./paths.js";
import { elementView, placeOf, prose, valueView } from "./values.js";
import { button, facts, field, hint, row, select, some } from "./widgets.js";

/**
 * @import {Input} from "./inputs.js"
 * @typedef {{space: string, path: string, type: string, value: any, from: number, size: number, rights?: Fields}} Cell
 */

/**
 * A button that asks for some values and writes what `ops` makes of them.
 * @param {Cell} cell @param {string} label @param {() => Input[]} ask
 * @param {(...values: any[]) => Fields[]} ops without the path
 * @param {() => Fields[]} [guard] conditions that hold while the value is as displayed
 */
function action({ space, path }, label, ask, ops, guard) {
  function open() {
    const inputs = ask();
    const conditions = guard?.() ?? [];
    const run = () =>
      overwrite(
        space,
        path,
        ops(...inputs.map((input) => input.read())).map((op) => ({ path, ...op })),
        conditions,
      );
    dialog(
      [`${label}: `, h("bdi", "", pathText(path))],
      inputs.map((input) => input.element),
      { label: label === "Edit" ? "Save" : label, run },
    );
  }
  return mayWrite(path) && button(label, open, "small");
}

/** An enable flag that is off is not stored. @param {Cell} cell */
const asDisplayed =
  ({ path, type, value }) =>
  () =>
    stillEquals(path, type === "enable_flag" && !value ? undefined : value);

/** @param {unknown} value */
export const setCounter = (value) => ({ op: isInteger(value) ? "put" : "set_float", value });

/** Shows something, and asks for nothing. @param {Child} element @returns {Input} */
const shown = (element) => ({ element, read: () => undefined });

/** @param {Child} content @param {Child[]} actions */
const entry = (content, ...actions) => h("div", "row entry", h("div", "grow", content), actions);

/** @param {Cell} cell */
function register(cell) {
  const { type, value } = cell;
  const isExtreme = type === "max_register" || type === "min_register";
  const warning =
    isExtreme && hint("This replaces the value, even if the register's merge rule would ignore the new one.");
  const ops = (/** @type {unknown} */ next) => [...(isExtreme ? [{ op: "clear" }] : []), { op: "set", value: next }];
  /** @type {unknown[]} */
  const values = type === "multi_register" ? value : [value];
  return values.map((one) =>
    entry(
      valueView(one),
      action(cell, "Edit", () => [valueInput(one), shown(warning)], ops, asDisplayed(cell)),
    ),
  );
}

/** @param {Cell} cell */
const counter = (cell) => [
  entry(
    valueView(cell.value),
    action(
      cell,
      "Add",
      () => [(cell.rights ? integerInput : numberInput)("Amount (negative to subtract)", 1)],
      (amount) => [{ op: "add", amount }],
    ),
    !cell.rights &&
      action(
        cell,
        "Set",
        () => [numberInput("Value", cell.value)],
        (value) => [setCounter(value)],
        asDisplayed(cell),
      ),
  ),
  cell.rights &&
    facts([
      ["Bound", valueView(cell.rights.bound)],
      ["Escrow rights on this node", valueView(cell.rights.here)],
    ]),
];

/** @param {Cell} cell */
const flag = (cell) =>
  entry(
    valueView(cell.value),
    action(
      cell,
      cell.value ? "Turn off" : "Turn on",
      () => [],
      () => [{ op: "flag", on: !cell.value }],
      asDisplayed(cell),
    ),
  );

/** The node writes only what differs, so marks and others' edits stay. @param {Cell} cell */
const text = (cell) =>
  entry(
    prose(cell.value),
    action(
      cell,
      "Edit",
      () => [textInput(cell.value)],
      (value) => [{ op: "put", value }],
      asDisplayed(cell),
    ),
  );

/** @param {Cell} cell */
const set = (cell) => [
  some(cell.value, (value) =>
    entry(
      valueView(value),
      action(
        cell,
        "Remove",
        () => [shown(valueView(value))],
        () => [{ op: "exclude", value }],
      ),
    ),
  ),
  row(
    action(
      cell,
      "Add",
      () => [valueInput()],
      (value) => [{ op: "include", value }],
    ),
  ),
];

/** @param {Cell} cell */
function sortedSet(cell) {
  /** @type {{member: unknown, score: unknown}[]} */
  const members = cell.value.$sorted_set;
  return [
    members.map(({ member, score }, i) =>
      entry(
        [
          h("span", "key", cell.from + i),
          " ",
          valueView(member),
          " ",
          h("span", "key", "score"),
          " ",
          valueView(score),
        ],
        action(
          cell,
          "Increment",
          () => [shown(valueView(member)), numberInput("Amount (negative to subtract)", 1)],
          (_, amount) => [{ op: "add_score", member, amount }],
        ),
        action(
          cell,
          "Remove",
          () => [shown(valueView(member))],
          () => [{ op: "remove_member", member }],
        ),
      ),
    ),
    row(
      action(
        cell,
        "Set a score",
        () => [valueInput(), numberInput("Score", 0)],
        (member, score) => [{ op: "set_score", member, score }],
      ),
    ),
  ];
}

/** @param {Cell} cell @param {unknown} value @param {number} index */
function elementActions(cell, value, index) {
  const isStillThere = () => [{ path: cell.path, from: index, to: index + 1, equals: [value] }];
  /** @param {unknown} next */
  const replace = (next) => (same(next, value) ? [] : [{ op: "replace", index, value: next }]);
  return [
    action(cell, "Edit", () => [valueInput(value)], replace, isStillThere),
    action(
      cell,
      "Move",
      () => [integerInput("To index", index)],
      (to) => [{ op: "move", from: index, to }],
      isStillThere,
    ),
    action(
      cell,
      "Remove",
      () => [shown(elementView(value))],
      () => [{ op: "erase", index }],
      isStillThere,
    ),
  ];
}

/** @param {Cell} cell */
const sequence = (cell) => [
  [...cell.value].map((value, i) =>
    entry(
      [h("span", "key", placeOf(value, cell.from + i)), " ", elementView(value)],
      cell.type === "list" && elementActions(cell, value, cell.from + i),
    ),
  ),
  row(
    action(
      cell,
      "Append",
      () => [valueInput()],
      (value) => [{ op: "push", value }],
    ),
  ),
];

/** @param {Cell} cell */
function tree(cell) {
  /** @type {{name: string, parent?: string, properties?: object}[]} */
  const nodes = cell.value.$tree;
  const names = nodes.map(({ name }) => name);
  const depths = new Map();
  for (const { name, parent } of nodes) depths.set(name, (depths.get(parent) ?? -1) + 1);
  return [
    some(nodes, ({ name, properties }) =>
      entry(
        h(
          "div",
          { class: "indented", "--depth": depths.get(name) },
          h("bdi", "name", name),
          properties && valueView(properties),
        ),
        action(
          cell,
          "Edit",
          () => [valueInput(properties ?? {})],
          (json) => [{ op: "within_node", name, ops: [{ op: "import", json }] }],
          asDisplayed(cell),
        ),
        action(
          cell,
          "Move",
          () => [parentInput(names)],
          (parent) => [{ op: "move_node", name, parent }],
        ),
        action(
          cell,
          "Remove",
          () => [shown(hint(name, " and all its descendants will be removed."))],
          () => [{ op: "remove_node", name }],
        ),
      ),
    ),
    row(
      action(
        cell,
        "Add",
        () => [nameInput("Name"), parentInput(names)],
        (name, parent) => [{ op: "create_node", name, parent }],
      ),
    ),
  ];
}

/**
 * Of each type how it is shown, what is asked for a new one, and the operation that makes it.
 * @typedef {{view?: (cell: Cell) => Child, ask?: () => Input, make: (value: unknown) => Fields}} Type
 */
/** @type {Type} */
const REGISTER = { view: register, ask: valueInput, make: (value) => ({ op: "set", value }) };
/** @type {Type} */
const COUNTER = { view: counter, ask: () => numberInput("Value", 1), make: (amount) => ({ op: "add", amount }) };
/** @type {Type} */
const FLAG = { view: flag, make: () => ({ op: "flag", on: true }) };
/** @type {Type} */
const SET = { view: set, ask: valueInput, make: (value) => ({ op: "include", value }) };
const create = () => ({ op: "create" });

/** @type {Record<string, Type>} */
const TYPES = {
  register: REGISTER,
  map: { make: create },
  counter: COUNTER,
  text: { view: text, ask: textInput, make: (value) => ({ op: "put", value }) },
  list: { view: sequence, make: create },
  log: { view: sequence, make: create },
  set: SET,
  remove_wins_set: SET,
  sorted_set: { view: sortedSet, make: create },
  enable_flag: FLAG,
  disable_flag: FLAG,
  multi_register: REGISTER,
  max_register: REGISTER,
  min_register: REGISTER,
  bounded_counter: { ...COUNTER, ask: () => integerInput("Value", 1) },
  tree: { view: tree, ask: () => nameInput("First node"), make: (name) => ({ op: "create_node", name }) },
};

/** @param {Cell} cell */
export const editor = (cell) => TYPES[cell.type].view?.(cell);

/** @param {Cell} cell @param {() => string} token of the read that is displayed */
export const deleteButton = (cell, token) =>
  action(
    cell,
    "Delete",
    () => [shown(hint("This deletes the value and everything below it on all nodes."))],
    () => [{ op: "delete" }],
    isScalar(cell.type) ? asDisplayed(cell) : () => unchangedSince(cell, token()),
  );

/** @param {string} space @param {string} map */
export function offerNewChild(space, map) {
  const name = nameInput("Name");
  const type = select(
    "Type",
    Object.keys(TYPES).map((one) => [one]),
  );
  const room = h("div", "stack");
  /** @type {Input | undefined} */
  let input;
  function askForValue() {
    input = TYPES[type.value].ask?.();
    fill(room, input?.element);
  }
  function run() {
    const path = childOf(map, type.value, String(name.read()));
    const isFree = { path: childOf(map, "", String(name.read())), exists: false };
    return write(space, [{ path, ...TYPES[type.value].make(input?.read()) }], [isFree]).catch((error) => {
      throw error.code === "conflict" ? new Error("That name is already in use.") : error;
    });
  }
  type.onchange = askForValue;
  askForValue();
  dialog("New value", [name.element, field("Type", type), room], { label: "Create", run });
}
