import { Conflict, connect, Forbidden, NotFound, path, RejoinError, Timeout, Unauthorized } from "rejoin";
import { expect, test } from "vitest";
import { token, waitUntil, writerToken } from "../support/node.js";
import { generator, seeds } from "../support/random.js";
import { useNode } from "../support/regions.js";

const shared = useNode();

test("large integers, bytes and unusual numbers survive", async () => {
  const space = await shared.open();
  const value = {
    integers: [2n ** 53n + 1n, -(2n ** 63n), 2n ** 64n - 1n, 10n ** 30n + 7n, Number.MAX_SAFE_INTEGER],
    doubles: [2 ** 60, 1e21, -0, 0.1, 5e-324, 1234567890123456.5, NaN, Infinity, -Infinity],
    bytes: [new Uint8Array(), Uint8Array.from({ length: 100_000 }, (_, index) => index)],
    lookalikes: ['":9007199254740993,', '\\",9007199254740993\\', '{"$bytes":"AA=="}', "\0😀\u2028"],
    nested: JSON.parse('{"__proto__": {"$bytes": "AA==", "other": 1}, "": null}'),
  };
  await space.get("value").put(value);
  expect(await space.get("value").value()).toEqual(value);
  await space.counter("count").add(2n ** 62n + 1n);
  await space.counter("count").add();
  expect(await space.counter("count").value()).toBe(2n ** 62n + 2n);
  await space.register("one").put(10n ** 30n);
  expect(await space.register("one").value()).toBe(10n ** 30n);
});

test.each(seeds(3))("random documents survive (seed %i)", async (seed) => {
  const draw = generator(seed);
  const pieces = ['"', "\\", "/", ":", "%", ",", "[", "12345678901234567", "é", "😀", "\n", "$bytes "];
  const text = () => Array.from({ length: draw(6) }, () => pieces[draw(pieces.length)]).join("");
  const makers = [
    text,
    () => BigInt(draw(2) ? 1 : -1) * (2n ** BigInt(53 + draw(40)) + BigInt(draw(9))),
    () => (draw(2000) - 999.5) * 10 ** (draw(60) - 30),
    () => Uint8Array.from({ length: draw(5) }, () => draw(256)),
    (depth) => Array.from({ length: draw(5) }, () => make(depth + 1)),
    (depth) => Object.fromEntries(Array.from({ length: draw(5) }, () => [text(), make(depth + 1)])),
  ];
  const make = (depth) => makers[draw(depth < 4 ? 6 : 4)](depth);
  const value = Array.from({ length: 300 }, () => make(0));
  const space = await shared.open();
  await space.get("value").put(value);
  expect(await space.get("value").value()).toEqual(value);
});

const cyclic = {};
cyclic.self = cyclic;

test.each([
  [{ when: new Date() }, /type Date.*value\/when/],
  [[1, undefined], /type undefined.*value\/1/],
  [{ map: new Map() }, /type Map/],
  [{ $bytes: "AA==" }, /reserved/],
  [cyclic, /contains itself/],
  ["\ud800", /surrogate/],
  [["x".repeat(17 << 20)], /16 MiB/],
])("a value that would not be read back is refused: %#", async (value, message) => {
  const space = await shared.open();
  await expect(space.get("x").put(value)).rejects.toThrow(message);
  expect(await space.value()).toEqual({});
});

test("a name may contain any characters", async () => {
  const space = await shared.open();
  const names = ["", "%2F", "a/b", "list:x", "\n\0", "ü😀"].sort();
  for (const name of names) await space.map(name).register(name).put(name);
  for (const name of names) expect(await space.map(name).get(name).value()).toBe(name);
  expect((await space.names()).sort()).toEqual(names);
  for (const name of names) expect(await space.read(path(name))).toEqual([{ [name]: name }]);
});

test("each data type is written and read", async () => {
  const space = await shared.open();
  await space.transaction((t) => {
    t.register("most", "max").put(7);
    t.register("all", "all").put("one");
    t.boundedCounter("seats").add(10);
    t.boundedCounter("seats").take(3);
    t.flag("open", "off").put(true);
    for (const tag of ["a", "b"]) t.set("tags").add(tag);
    t.set("tags").remove("a");
    t.log("audit").push("x", "y", "z");
    t.list("list").push({ n: 1 }, "b", "c", "d");
    t.list("list").insert(-1, "before d");
    t.list("list").move(1, -1);
    t.list("list").remove(1);
    t.list("list").element(0).counter("visits").add(2);
    t.text("note").put("😀 fox");
    t.text("note").splice(2, 3, "dog");
    t.text("note").append("!");
    t.text("note").mark(2, 5, "bold", true);
    for (const name of ["plan", "step", "gone"]) t.tree("tasks").add(name);
    t.tree("tasks").move("step", "plan");
    t.tree("tasks").remove("gone");
    t.tree("tasks").node("step").get("done").put(false);
  });
  expect(await space.value()).toMatchObject({
    most: 7,
    all: ["one"],
    seats: 7,
    open: true,
    tags: ["b"],
    list: [{ n: 1, visits: 2 }, "before d", "d", "b"],
    note: "😀 dog!",
  });
  expect(await space.log("audit").slice(-2)).toEqual(["y", "z"]);
  expect(await space.list("list").size()).toBe(4);
  expect((await space.list("list").pop()).results).toEqual([{ value: "b" }]);
  expect(await space.text("note").spans()).toContainEqual({ begin: 2, end: 5, marks: { bold: true } });
  expect(await space.boundedCounter("seats").rights()).toMatchObject({ bound: 0, here: 7 });
  await expect(space.boundedCounter("seats").take(8)).rejects.toMatchObject({ code: "out_of_range" });
  expect(await space.tree("tasks").value()).toEqual([
    { name: "plan", parent: "", properties: {} },
    { name: "step", parent: "plan", properties: { done: false } },
  ]);
  await space.get("tags").delete();
  await space.text("note").delete();
  expect([await space.get("tags").exists(), await space.get("note").exists()]).toEqual([false, false]);
});

test("a float counter adds decimals exactly", async () => {
  const space = await shared.open();
  const cost = space.floatCounter("cost");
  expect(await cost.value()).toBe(0);
  await cost.put(0.1);
  await cost.add(0.2);
  expect([await cost.value(), await space.value()]).toEqual([0.3, { cost: 0.3 }]);
  await expect(cost.add(1e18)).rejects.toMatchObject({ code: "out_of_range" });
  await cost.delete();
  expect(await cost.exists()).toBe(false);
});

test("the value of a tree can be expected", async () => {
  const space = await shared.open();
  const tree = space.tree("tasks");
  for (const [name, parent] of [["plan"], ["step", "plan"], ["review", "plan"]]) {
    const seen = await tree.value();
    const add = (t) => {
      t.tree("tasks").expect(seen);
      t.tree("tasks").add(name, parent);
    };
    await space.transaction(add);
    await tree.node("plan").get("last").put(name);
    await expect(space.transaction(add)).rejects.toMatchObject({ code: "conflict" });
  }
});

test("a sorted set orders its members by score", async () => {
  const board = (await shared.open()).sortedSet("board");
  expect([await board.value(), await board.size(), await board.score("ann")]).toEqual([[], 0, undefined]);
  await board.add("ann", 10);
  await board.add(7, -Infinity);
  await board.add("gone", 1);
  await board.remove("gone");
  expect((await board.increment("bob", 1e20)).results).toEqual([{ score: 1e20 }]);
  expect(await board.value()).toEqual([
    { member: 7, score: -Infinity },
    { member: "ann", score: 10 },
    { member: "bob", score: 1e20 },
  ]);
  expect([await board.rank("bob"), await board.rank("gone"), await board.score("ann")]).toEqual([2, undefined, 10]);
  expect(await board.slice(-1, undefined, { max: 10 })).toEqual([{ member: "ann", score: 10 }]);
  await expect(board.add("ann", NaN)).rejects.toMatchObject({ code: "invalid_argument" });
});

test("a transaction can expect the value of a sorted set", async () => {
  const space = await shared.open();
  const increment = (members) =>
    space.transaction((t) => {
      t.sortedSet("board").expect(members);
      t.sortedSet("board").increment("ann");
    });
  for (let round = 0; round < 2; round++) await increment(await space.sortedSet("board").value());
  await expect(increment([{ member: "ann", score: 1 }])).rejects.toMatchObject({ code: "conflict" });
});

test("a missing value reads as the empty value of its type, and null as null", async () => {
  const space = await shared.open();
  await space.get("nothing").put(null);
  const refs = ["get", "counter", "flag", "text", "list", "tree", "map"].map((type) => space[type]("missing"));
  expect(await Promise.all(refs.map((ref) => ref.value()))).toEqual([undefined, 0, false, "", [], [], {}]);
  expect(await space.read(space.get("nothing"), "/missing")).toEqual([null, undefined]);
});

test("a transaction writes all or nothing", async () => {
  const space = await shared.open();
  await space.get("owner").put("ada");
  const claim = (owner) => (t) => {
    t.counter("claims").add();
    t.get("owner").expect(owner);
    t.get("lock").expect(undefined);
  };
  await expect(space.transaction(claim("bob"))).rejects.toThrow(Conflict);
  expect(Conflict.prototype).toBeInstanceOf(RejoinError);
  const failing = (t) => {
    t.counter("claims").add();
    return t.get("owner").value();
  };
  await expect(space.transaction(failing)).rejects.toThrow(/only writes/);
  await space.transaction(claim("ada"));
  expect(await space.counter("claims").value()).toBe(1);
});

test("a transaction copies its values, and refuses writes after its end", async () => {
  const space = await shared.open();
  const turn = { n: 1 };
  let leaked;
  await space.transaction((t) => {
    (leaked = t).list("turns").push(turn);
    turn.n = 2;
  });
  expect(() => leaked.get("late").put(1)).toThrow(/has ended/);
  expect(await space.value()).toEqual({ turns: [{ n: 1 }] });
});

test("the refusal of an operation is final, although its status is 503", async () => {
  const space = await shared.open({}, { retryForMs: Infinity });
  const claim = (worker) => ({ op: "claim", session: "s", step: "book", worker, for_ms: 600_000 });
  await space.apply([{ op: "plan", session: "s", step: "book" }, claim("ada")]);
  await expect(space.apply([claim("bob")])).rejects.toMatchObject({ code: "busy" });
  await space.apply([{ op: "complete", session: "s", step: "book", worker: "ada", attempt: 1, value: null }]);
  await expect(space.apply([claim("bob")])).rejects.toMatchObject({ code: "closed" });
});

test("defaults are written once", async () => {
  const space = await shared.open();
  for (let round = 0; round < 2; round++) await space.transaction((t) => t.list("l").push(1), { defaults: true });
  expect(await space.list("l").value()).toEqual([1]);
});

test("a value expires", async () => {
  const space = await shared.open();
  const ref = space.get("code");
  await ref.put("1234");
  await ref.expire(new Date("2100-01-01"));
  expect(await ref.expiry()).toEqual(new Date("2100-01-01"));
  await ref.persist();
  expect(await ref.expiry()).toBeUndefined();
  await ref.expire(1);
  await waitUntil(async () => !(await ref.exists()));
});

test("the history shows, compares and undoes writes", async () => {
  const space = await shared.open({ history: "full", note: "from a test" });
  const seat = space.register("seat");
  const first = await seat.put("aisle");
  const second = await seat.put("window");
  expect(await seat.history()).toMatchObject([
    { event: second.event, author: "operator", note: "from a test" },
    { event: first.event },
  ]);
  expect(await seat.at(first)).toBe("aisle");
  expect(await seat.diff(first)).toMatchObject([{ before: "aisle", after: "window" }]);
  expect(await seat.why()).toMatchObject([{ value: "window", by: { event: second.event } }]);
  await seat.undo();
  expect(await seat.value()).toBe("aisle");
  await seat.redo();
  expect(await seat.value()).toBe("window");
  await space.revert(await space.counter("n").add(5));
  expect(await space.counter("n").value()).toBe(0);
  await seat.erase();
  expect(await seat.exists()).toBe(false);
});

test("a watch reports changes until it is closed or aborted", async () => {
  const space = await shared.open();
  await space.map("doc").get("a").put(1);
  const controller = new AbortController();
  const plain = await space.map("doc").watch();
  const whole = await space.map("doc").watch({ initial: true, signal: controller.signal });
  expect((await whole.next()).value).toMatchObject({ names: ["doc"], value: { a: 1 } });
  await space
    .map("doc")
    .get("b/c")
    .put(2n ** 60n);
  expect((await plain.next()).value).toMatchObject({ names: ["doc", "b/c"], value: 2n ** 60n, removed: false });
  await space.map("doc").get("a").delete();
  expect((await plain.next()).value).toMatchObject({ names: ["doc", "a"], removed: true });
  const large = "é😀".repeat(500_000);
  await space.map("doc").get("large").put(large);
  expect((await plain.next()).value.value === large).toBe(true);
  const waiting = plain.next();
  plain.close();
  controller.abort();
  expect([(await waiting).done, (await whole.next()).done]).toEqual([true, true]);
});

test("a wait that times out reports that the write is committed", async () => {
  const space = await shared.open();
  const error = await space.transaction((t) => t.counter("n").add(), { wait: 1, timeoutMs: 10 }).catch((e) => e);
  expect(error).toBeInstanceOf(Timeout);
  expect(error.message).toMatch(/committed/);
  expect(await space.counter("n").value()).toBe(1);
  const receipt = await space.counter("n").add();
  await receipt.wait("durable");
  await expect(receipt.wait(1, 10)).rejects.toThrow(Timeout);
});

test("tokens and spaces that a node does not accept are reported", async () => {
  const { url } = shared.node;
  const { name } = await shared.open();
  await expect(connect(url, { token: "wrong" }).space(name).get("x").put(1)).rejects.toThrow(Unauthorized);
  const writer = connect(`${url}/`, { token: `${writerToken}\r\n`, retryForMs: Infinity });
  await (await writer.open(name)).get("x").put(1);
  await expect(writer.open("other")).rejects.toThrow(NotFound);
  await expect(writer.call("status", {})).rejects.toThrow(Forbidden);
  await expect(connect(`${url}/wrong`, { token }).call("hello", {})).rejects.toThrow(/commands are under/);
});

test.each([
  ["", { token }, /REJOIN_URL/],
  ["127.0.0.1:7080", { token }, /expected a URL/],
  ["http://ada:secret@127.0.0.1:7080", { token }, /^(?!.*secret).*credentials/],
  ["http://127.0.0.1:7080", { token: "" }, /REJOIN_TOKEN/],
  ["http://127.0.0.1:7080", { token: "Bearer secret" }, /^(?!.*secret).*contains a space/],
  ["http://127.0.0.1:7080", { token, retryForMs: NaN }, /retryForMs/],
])("connect refuses bad settings: %#", (url, options, message) => {
  expect(() => connect(url, options)).toThrow(message);
});
