// The saver of release 0.2.0 shares threads and approvals with this one.
import { spawnSync } from "node:child_process";
import { connect } from "rejoin";
import { expect, test } from "vitest";
import { bundled } from "../support/bundle.js";
import { root, token } from "../support/node.js";
import { useRegions } from "../support/regions.js";
import { Shop, threadOf } from "../support/shop.js";

const release = "f1240960";
const withRelease = test.skipIf(spawnSync("git", ["cat-file", "-e", release], { cwd: root }).status !== 0);
const regions = useRegions();

/** A shop of the release on node b, and one of this version on node a. */
async function shops(options) {
  const released = await import(await bundled("support/released-saver.js", release));
  const [{ name }] = await regions.spaces();
  const old = new released.Shop(released.connect(regions.b.url, { token }).space(name));
  expect(old.graph.checkpointer.listThreads).toBeUndefined();
  return [old, new Shop(connect(regions.a.url, { token, ...options }).space(name))];
}

withRelease("each release resumes the interrupts of the other, at most once", async () => {
  const both = await shops();
  for (const [asker, answerer] of [both, both.toReversed()]) {
    const id = await asker.ask();
    await regions.settle();
    await answerer.answer(id);
    await regions.settle();
    await expect(asker.answer(id)).rejects.toMatchObject({ resumed: true });
    const next = await asker.ask();
    answerer.events.length = 0;
    await regions.settle();
    await Promise.allSettled([...both, ...both].map((shop) => shop.answer(next)));
    expect(both.flatMap((shop) => shop.events)).toEqual(["start", "yes"]);
    await regions.settle();
  }
});

withRelease("the old release overtakes an answer that has not started", async () => {
  const actions = [];
  const pausing = async (url, init) => {
    if (init.body.includes("register:run")) await actions.pop()?.();
    return fetch(url, init);
  };
  const [old, current] = await shops({ fetch: pausing });
  const id = await current.ask();
  actions.push(() => regions.settle().then(() => old.answer(id, "old")));
  await expect(current.answer(id, "new")).rejects.toMatchObject({ resumed: true });
  expect([old.events, current.events]).toEqual([["start", "old"], []]);
});

withRelease("threads of the old release are listed", async () => {
  const [old, current] = await shops();
  const saver = current.graph.checkpointer;
  const threads = async (filter) => (await saver.listThreads({ filter })).threads.map((each) => each.threadId);
  const inputs = async (config = {}) => {
    await regions.settle();
    let count = 0;
    for await (const { metadata } of saver.list(config, { filter: { source: "input" } })) count += !!metadata;
    return count;
  };
  for (const name of ["one", "two", "three"]) await old.ask(threadOf(name));
  expect([await inputs(), await threads()]).toEqual([3, ["three", "two", "one"]]);
  await current.ask({ ...threadOf("two"), metadata: { user: "ada" } });
  await regions.settle();
  await old.ask(threadOf("one"));
  await old.graph.checkpointer.deleteThread("three");
  expect([await inputs(), await threads(), await threads({ user: "ada" })]).toEqual([4, ["one", "two"], ["two"]]);
  await old.ask(threadOf("two"));
  await regions.settle();
  await saver.reindex();
  expect([await threads(), await threads({ user: "ada" })]).toEqual([["two", "one"], ["two"]]);
  await regions.settle();
  await old.graph.checkpointer.prune(["two"]);
  expect(await inputs(threadOf("two"))).toBe(0);
});
