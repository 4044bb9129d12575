// Type-checked, never run: the recovery functions accept compiled graphs and agents.
import { HumanMessage } from "@langchain/core/messages";
import { MessagesAnnotation, StateGraph } from "@langchain/langgraph";
import { createAgent } from "langchain";
import { autoMerge, decide, recover, recovering, sendMessage, stalled } from "rejoin/langgraph";

const graph = autoMerge(new StateGraph(MessagesAnnotation).compile(), { idempotent: ["model"], leaseMs: 1000 });
const agent = autoMerge(createAgent({ model: "any" }));

for (const step of [...(await stalled(graph)), ...(await stalled(agent))]) {
  await recover(agent, { ...step.config, context: { user: "ada" } });
  await sendMessage(graph, step.config, new HumanMessage({ content: "Hi.", id: "1" }));
  console.log((await decide(graph, step.config, { repeat: true })).messages.length);
  console.log((await decide(agent, step.config, { outcomes: { call: "paid" } })).messages.length);
}

await using recovery = recovering(agent);
await recovery.stop();
