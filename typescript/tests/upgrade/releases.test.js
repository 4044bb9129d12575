// Opens what the package and the node of each release wrote (tests/upgrade/README.md).
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, renameSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "@langchain/langgraph";
import { connect } from "rejoin";
import { merge } from "rejoin/langgraph";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { Node, root, token } from "../support/node.js";
import { Agents, texts, thread } from "./agents.js";

const data = join(root, "tests/upgrade/data");
const archives = readdirSync(data).filter((name) => !name.startsWith("0.1."));

/** The variables that make libfaketime start the clock a minute after `seconds` since 1970. */
function clockAfter(seconds) {
  const offset = seconds + 60 - Math.floor(Date.now() / 1000);
  return {
    LD_PRELOAD: "/usr/$LIB/faketime/libfaketimeMT.so.1",
    FAKETIME: offset < 0 ? String(offset) : `+${offset}`,
    FAKETIME_DONT_FAKE_MONOTONIC: "1",
  };
}

describe.each(archives)("%s", (archive) => {
  let node, agents, recorded;

  beforeEach(async () => {
    const folder = mkdtempSync(join(tmpdir(), "rejoin-"));
    execFileSync("tar", ["-xf", join(data, archive), "-C", folder, "--no-same-owner", "-m", "typescript"]);
    renameSync(join(folder, "typescript/a"), join(folder, "state"));
    const expected = JSON.parse(readFileSync(join(folder, "typescript/expected.json"), "utf8"));
    recorded = expected.read;
    node = await Node.start("a", { folder, variables: clockAfter(expected.time) });
    agents = await Agents.open(connect(node.url, { token }));
  });
  afterEach(() => node.remove());

  test("the adapters read and continue what the release stored", async () => {
    expect(await agents.read()).toEqual(recorded.contents);
    await agents.addTurn("third");
    const said = ["first", "second", "third"];
    const found = await agents.read();
    expect(found.threads.chat.messages).toEqual(said.flatMap((text) => [text, "ok"]));
    expect((await merge(agents.graph, thread("chat"))).unjoined).toEqual([]);
    expect(found.session.map((item) => item.content.trim())).toEqual(said);
    expect([Object.keys(found.store).sort(), found.files]).toEqual([said, said]);
  });

  test("an interrupt of the release is resumed at most once", async () => {
    const answer = (name, id) => agents.graph.invoke(new Command({ resume: { [id]: "new" } }), thread(name));
    const [[pending]] = recorded.contents.threads.paused.interrupts;
    expect(texts((await answer("paused", pending)).messages)).toEqual(["pay", "ok"]);
    await expect(answer("paused", pending)).rejects.toMatchObject({ resumed: true });
    await expect(answer("paid", recorded.approval)).rejects.toMatchObject({ resumed: true });
    expect(agents.payments).toEqual(["new"]);
  });

  test("the threads of the release are listed", async () => {
    const { saver } = agents;
    const threads = async (filter) => (await saver.listThreads({ filter })).threads.map((each) => each.threadId);
    const inputs = [];
    for await (const { config } of saver.list({}, { filter: { source: "input" } })) {
      inputs.push(config.configurable.thread_id);
    }
    expect(inputs.sort()).toEqual(["chat", "chat", "one", "one", "paid", "paused", "two"]);
    const all = ["one", "pruned", "two", "paid", "paused", "chat"];
    expect(await threads()).toEqual(all);
    await agents.say("two", "hi", { user: "bob" });
    await saver.reindex();
    expect([(await threads()).sort(), await threads({ user: "bob" })]).toEqual([all.sort(), ["two"]]);
  });
});
