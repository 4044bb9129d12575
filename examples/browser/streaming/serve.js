// An agent in Frankfurt streams an answer to a browser that reads from Virginia, until that node is killed.
//
// usage: npm install && node examples/browser/streaming/serve.js
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { startRegions, tokens } from "../regions.js";

const { origin, frankfurt, virginia } = await startRegions("streaming", "chat");
const answer = frankfurt.client.space("chat").map("answers").log("a1");
const keys = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

async function pressEnter(purpose) {
  console.log(`Press Enter to ${purpose}.`);
  if ((await keys.next()).done) process.exit();
}

/** Stands in for a model's stream of tokens. */
async function* generate(firstDay, lastDay) {
  for (let day = firstDay; day <= lastDay; day++) {
    const sentence = `Day ${day}: take the morning train 🚆 and walk along the river.\n`;
    for (const token of sentence.match(/\S+\s/g)) yield setTimeout(20, token);
  }
}

console.log(`Open ${origin}/#urls=${virginia.url},${frankfurt.url}&token=${tokens.read}&answer=a1`);
await pressEnter("begin the answer");
for await (const token of generate(1, 6)) await answer.push(token);

await pressEnter("kill the browser's node and finish the answer");
await virginia.kill();
for await (const token of generate(7, 12)) await answer.push(token);
await answer.push(null); // the end of the answer

await pressEnter("quit");
process.exit();
