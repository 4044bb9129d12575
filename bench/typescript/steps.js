// The time of LangGraph.js steps with Rejoin's saver and with the Postgres saver. Run it with bench/typescript/run.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { AIMessage, HumanMessage } from "@langchain/core/messages";
import { Annotation, MessagesAnnotation, START, StateGraph } from "@langchain/langgraph";
import { PostgresSaver } from "@langchain/langgraph-checkpoint-postgres";
import { connect } from "../../typescript/src/index.ts";
import { autoMerge, RejoinSaver } from "../../typescript/src/langgraph/index.ts";
import { Node, token } from "../../typescript/tests/support/node.js";
import { startPostgres } from "./postgres.js";

const nodeCount = 10;
const text = () => randomBytes(1000).toString("hex");

const counter = new StateGraph(Annotation.Root({ count: Annotation({ reducer: (a, b) => a + b, default: () => 0 }) }))
  .addSequence(Array.from({ length: nodeCount }, (_, index) => [`n${index}`, () => ({ count: 1 })]))
  .addEdge(START, "n0");
const chat = new StateGraph(MessagesAnnotation)
  .addNode("model", () => ({ messages: [new AIMessage(text())] }))
  .addEdge(START, "model");

/** Runs each graph `rounds` times, taking turns, and prints the medians of the last `measured` rounds. */
async function race(title, builder, { rounds, measured, steps = 1 }, run) {
  const graphs = [autoMerge(builder.compile({ checkpointer: rejoin })), builder.compile({ checkpointer: postgres })];
  const times = [[], []];
  for (let round = 1; round <= rounds; round++) {
    for (const side of round % 2 ? [0, 1] : [1, 0]) {
      const start = performance.now();
      await run(graphs[side], { configurable: { thread_id: title } }, round);
      times[side].push((performance.now() - start) / steps);
    }
  }
  const [ours, theirs] = times.map((all) => all.slice(-measured).sort((a, b) => a - b)[measured >> 1]);
  const figures = `Rejoin ${ours.toFixed(2)} ms, Postgres ${theirs.toFixed(2)} ms (${(ours / theirs).toFixed(2)})`;
  console.log(`${title.padEnd(46)} ${figures}`);
}

const node = await Node.start("bench");
const server = await startPostgres();
const rejoin = new RejoinSaver(await connect(node.url, { token }).open("threads"));
const postgres = PostgresSaver.fromConnString(server.url);
try {
  await postgres.setup();
  for (const durability of ["sync", "async"]) {
    const size = { rounds: 200, measured: 100, steps: nodeCount };
    await race(`step of a counter, durability ${durability}`, counter, size, async (graph, config, round) => {
      assert.equal((await graph.invoke({ count: 0 }, { ...config, durability })).count, nodeCount * round);
    });
  }
  for (const rounds of [20, 100]) {
    await race(
      `chat turn ${rounds}, messages of 2 kB`,
      chat,
      { rounds, measured: 15 },
      async (graph, config, round) => {
        assert.equal((await graph.invoke({ messages: [new HumanMessage(text())] }, config)).messages.length, 2 * round);
      },
    );
  }
} finally {
  await postgres.end();
  server.stop();
  await node.remove();
}
