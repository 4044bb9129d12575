import { connect } from "rejoin";
import { expect, onTestFinished, test } from "vitest";
import { token } from "../support/node.js";
import { generator, seeds } from "../support/random.js";
import { Regions, useRegions } from "../support/regions.js";

const regions = useRegions();
const next = async (stream) => (await stream.next()).value;

async function follow(ref, options) {
  const stream = await ref.follow(options);
  onTestFinished(stream.close);
  return stream;
}

test("only appended text and entries arrive, and a position is valid on another node", async () => {
  const [a, b] = await regions.spaces();
  await a.text("answer").append("Hello");
  const text = await follow(a.text("answer"));
  expect(await next(text)).toMatchObject({ value: "Hello", keep: undefined });
  await a.text("answer").append(", 🌍");
  const { value, position } = await next(text);
  expect(value).toBe(", 🌍");
  await a.text("answer").append("!");
  await regions.settle();
  expect(await next(await follow(b.text("answer"), { position }))).toMatchObject({ value: "!", keep: undefined });

  const log = await follow(a.log("tokens"));
  await a.log("tokens").push(2n ** 63n - 1n, Uint8Array.of(255), null);
  expect((await next(log)).applyTo(["before"])).toEqual(["before", 2n ** 63n - 1n, Uint8Array.of(255), null]);
  expect(await a.text("answer").value()).toBe("Hello, 🌍!"); // a position is not taken for a causal token
});

test.each(seeds(3))("the reader's text is the node's after edits anywhere (seed %i)", async (seed) => {
  const draw = generator(seed);
  const text = (await regions.spaces())[0].text("t");
  const stream = await follow(text);
  let content = "";
  for (let step = 0; step < 40; step++) {
    const length = [...content].length;
    const index = draw(3) ? length : draw(length + 1);
    await text.splice(index, Math.min(draw(3), length - index), `🌍${step}é`);
    for (const expected = await text.value(); content !== expected;) content = (await next(stream)).applyTo(content);
  }
  expect(content).toBe(await text.value());
});

test("a stream continues on another node without repeating anything", async () => {
  const own = await Regions.start();
  onTestFinished(() => own.remove());
  const [, writer] = await own.spaces({}, "s");
  const stream = await follow(connect([own.a.url, own.b.url], { token }).space("s").log("l"));
  await writer.log("l").push("one");
  expect((await next(stream)).value).toEqual(["one"]);
  await own.a.kill();
  await writer.log("l").push("two");
  expect(await next(stream)).toMatchObject({ value: ["two"], keep: undefined });
});

test("a list and a malformed position are refused", async () => {
  const [a] = await regions.spaces();
  await expect(a.list("l").follow()).rejects.toThrow("needs a log or text");
  await expect(a.log("l").follow({ position: "later" })).rejects.toThrow('"position" must be');
});
