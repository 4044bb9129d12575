// Edited and regenerated turns, and messages that are sent during a run.
import { AIMessage, HumanMessage, RemoveMessage, SystemMessage, ToolMessage } from "@langchain/core/messages";
import { Command, END, REMOVE_ALL_MESSAGES, START, StateGraph } from "@langchain/langgraph";
import { AsyncLocalStorage } from "node:async_hooks";
import { merge } from "rejoin/langgraph";
import { describe, expect, test } from "vitest";
import { assistant, compileBoth, expectValid, say, State, texts, thread } from "../support/graphs.js";
import { generator, seeds } from "../support/random.js";
import { useRegions } from "../support/regions.js";

const regions = useRegions();

const configOf = async (graph) => (await graph.checkpointer.ends(thread))[0];
const prompts = ({ messages }) => messages.filter(({ type }) => type === "human").map(({ content }) => content);

/** Says the text, and returns the config from which it can be edited. */
async function before(graph, text, options) {
  const config = await configOf(graph);
  await say(graph, text, options);
  return config;
}

/** Merges, and checks that all channels have exactly these turns. */
async function expectTurns(graph, turns) {
  await merge(graph, thread);
  const { values } = await graph.getState(thread);
  expect(texts(values)).toEqual(turns.flatMap((text) => [text, `re ${text}`]));
  expect(values).toMatchObject({ turns: turns.length, topics: turns });
}

describe.each(["sync", "exit"])("with durability %s", (durability) => {
  test("an edit replaces all known branches that follow it", async () => {
    const [a, b] = await compileBoth(regions, assistant());
    await say(a, "0");
    const start = await before(a, "900");
    await regions.partition();
    await say(a, "a");
    await say(b, "b");
    await regions.heal();
    await say(a, "90", { ...start, durability });
    await expectTurns(a, ["0", "90"]);
  });

  test.each([[["b", "90"]], [["90", "b"]]])("an edit keeps the concurrent turns %j", async (turns) => {
    const [a, b] = await compileBoth(regions, assistant());
    await say(a, "0");
    const start = await before(a, "900", { durability });
    await regions.partition();
    for (const text of turns) await (text === "b" ? say(b, text) : say(a, text, { ...start, durability }));
    await regions.heal();
    await expectTurns(a, ["0", ...turns]);
  });
});

test.each([false, true])("an edit keeps a branch that forked before it (merged: %s)", async (isMerged) => {
  const [a, b] = await compileBoth(regions, assistant());
  await regions.partition();
  await say(a, "a");
  await say(b, "b");
  const start = await before(b, "900");
  await regions.heal();
  if (isMerged) await merge(b, thread);
  await say(b, "90", start);
  await expectTurns(b, ["a", "b", "90"]);
});

test.each([
  ["keeps the first in effect", ["0", "b", "last"]],
  ["returns to the original", ["0", "900", "b", "last"]],
])("a later edit %s", async (_, turns) => {
  const [a, b] = await compileBoth(regions, assistant());
  await say(a, "0");
  const start = await before(a, "900");
  await regions.partition();
  await say(b, "b");
  const original = await configOf(a);
  await say(a, "90", start);
  await say(a, "last", turns.includes("900") ? original : start);
  await regions.heal();
  await expectTurns(a, turns);
});

test("a regenerated answer replaces the old one on all branches", async () => {
  const [a, b] = await compileBoth(regions, assistant());
  await say(a, "0");
  await regions.partition();
  await say(b, "b");
  await a.invoke(null, (await a.getState(thread)).parentConfig);
  await regions.heal();
  await expectTurns(a, ["0", "b"]);
});

test.each([false, true])("a replaced interrupt is not resumed, or reported (approved: %s)", async (isApproved) => {
  const payments = [];
  const [a, b] = await compileBoth(regions, assistant(payments), { resumeOnce: false });
  await say(a, "0");
  const start = await configOf(a);
  const answer = new Command({ resume: { [(await say(a, "pay 900")).__interrupt__[0].id]: "paid" } });
  await regions.partition();
  await (isApproved ? b.invoke(answer, thread) : b.updateState(thread, {}, "model"));
  await say(a, "90", start);
  await regions.heal();
  const lost = (await merge(a, thread)).unjoined.find(({ channel }) => channel === "messages");
  expect(lost && texts({ messages: lost.value }).at(-1)).toBe(isApproved ? "done paid" : undefined);
  await a.invoke(answer, thread);
  await expectTurns(a, ["0", "90"]);
  expect(payments).toHaveLength(+isApproved);
});

test("a concurrent summary of an edited message is undone", async () => {
  const [a, b] = await compileBoth(regions, assistant());
  await say(a, "0");
  const start = await before(a, "900");
  await regions.partition();
  const summary = [new RemoveMessage({ id: REMOVE_ALL_MESSAGES }), new SystemMessage("summary")];
  await b.updateState(thread, { messages: summary });
  await say(b, "b");
  await say(a, "90", start);
  await regions.heal();
  await expectTurns(a, ["0", "b", "90"]);
});

/** Answers a message that starts with "look" after two tool calls, each of which awaits `meanwhile`. */
function researcher(meanwhile) {
  const outsideOfRun = AsyncLocalStorage.snapshot();
  const model = ({ messages }) => {
    const turn = messages.slice(messages.findLastIndex(({ type }) => type === "human"));
    const { content } = turn[0];
    const id = `${content} ${turn.length}`;
    if (content.startsWith("look") && turn.length < 5) {
      return { messages: [new AIMessage({ content: "call", tool_calls: [{ id, name: "look", args: {} }] })] };
    }
    return { messages: [new AIMessage(`re ${content}`)], turns: 1, topics: [content] };
  };
  const tools = async ({ messages }) => {
    await outsideOfRun(meanwhile);
    return { messages: [new ToolMessage({ content: "seen", tool_call_id: messages.at(-1).tool_calls[0].id })] };
  };
  return new StateGraph(State)
    .addNode({ model, tools })
    .addEdge(START, "model")
    .addConditionalEdges("model", ({ messages }) => (messages.at(-1).tool_calls?.length ? "tools" : END))
    .addEdge("tools", "model");
}

const turnOf = (text) => [text, ...(text.startsWith("look") ? ["call", "seen", "call", "seen"] : []), `re ${text}`];

test.each([[[["a"], []]], [[[], ["a"]]], [[["a"], ["b"]]], [[["a", "b"], []]]])(
  "messages %j that are sent during tool calls follow that turn",
  async (batches) => {
    const rest = [...batches];
    const meanwhile = async () => {
      for (const text of rest.shift()) await say(graph, text);
    };
    const [graph] = await compileBoth(regions, researcher(meanwhile));
    await say(graph, "look", { durability: "sync" });
    expect(texts(await say(graph, "end"))).toEqual(["look", ...batches.flat(), "end"].flatMap(turnOf));
  },
);

test.each(seeds(4))("random edits and overlapping runs keep the other turns whole (seed %i)", async (seed) => {
  const draw = generator(seed);
  const overlaps = [];
  const graphs = await compileBoth(
    regions,
    researcher(() => overlaps.pop()?.()),
  );
  const [said, edited, optional] = [[], new Set(), new Set()];
  const known = [new Set(), new Set()];
  const firstCheckpoints = new Map();
  const authors = new Map();

  async function turn(side, kind, durability, start) {
    const text = `${kind} ${said.length}`;
    said.push(text);
    known[side].add(text);
    authors.set(text, side);
    const messages = [new HumanMessage({ content: text, id: text })];
    expectValid(await graphs[side].invoke({ messages }, { ...thread, ...start, durability }));
    const { checkpointer } = graphs[side];
    for await (const tuple of checkpointer.list(thread)) {
      const { messages = [], __start__: input } = tuple.checkpoint.channel_values;
      if ([...messages, ...(input?.messages ?? [])].some(({ id }) => id === text)) firstCheckpoints.set(text, tuple);
    }
  }

  async function replace(side, durability) {
    const shown = async (config) => prompts({ messages: [], ...(await graphs[side].getState(config)).values });
    const text = (await shown(thread)).at(-1 - draw(3));
    const { config, parentConfig, metadata } = firstCheckpoints.get(text) ?? {};
    if (!parentConfig) return;
    const earlier = await shown(parentConfig);
    for (const other of known[side]) {
      // It may descend from the same checkpoint, or be in the middle of its run there.
      const start = firstCheckpoints.get(other).parentConfig;
      const context = start ? await shown(start) : [];
      const mayFollow = earlier.every((each) => optional.has(each) || context.includes(each));
      if (other !== text && (earlier.includes(other) ? other.startsWith("look") : mayFollow)) optional.add(other);
    }
    if (metadata.source === "input" && authors.get(text) === side && draw(2)) {
      await graphs[side].invoke(null, { ...config, durability });
    } else {
      edited.add(text);
      optional.add(text);
      await turn(side, "edit", durability, parentConfig);
    }
  }

  for (let round = 0; round < 3; round++) {
    await regions.partition();
    for (let step = 0; step < 4; step++) {
      const [side, action, durability] = [draw(2), draw(4), ["sync", "async", "exit"][draw(3)]];
      if (action === 0) {
        await replace(side, durability);
      } else if (action === 1) {
        overlaps.push(...[0, 1].map(() => (draw(2) ? () => turn(side, "say", durability) : undefined)));
        await turn(side, "look", "sync");
      } else {
        await turn(side, "say", durability);
      }
    }
    await regions.heal();
    for (const text of said) for (const each of known) each.add(text);
  }
  const end = await say(graphs[0], "end");
  expectValid(end);
  const [shown, lines] = [prompts(end), texts(end)];
  expect(shown).toEqual([...new Set(shown)].filter((text) => !edited.has(text)));
  expect(end.topics.toSorted()).toEqual(shown.filter((text) => lines.includes(`re ${text}`)).sort());
  for (const text of said.filter((each) => !optional.has(each))) {
    expect(lines.slice(lines.indexOf(text)).slice(0, turnOf(text).length)).toEqual(turnOf(text));
  }
});
