// Starts two nodes and serves a page for each. Pressing Enter partitions the nodes or reconnects them.
//
// usage: npm install && node examples/browser/serve.js
import { createInterface } from "node:readline";
import { startRegions, tokens } from "./regions.js";

const { origin, frankfurt, virginia } = await startRegions(".", "shopping");

console.log("Open each link in a tab:");
for (const { name, url } of [frankfurt, virginia])
  console.log(`  ${name}: ${origin}/#url=${url}&token=${tokens.write}`);
const keys = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
for (let up = true; ; up = !up) {
  await frankfurt.client.call("link", { peer: virginia.name, up });
  console.log(up ? "Connected. Press Enter to partition the nodes." : "Partitioned. Press Enter to reconnect.");
  if ((await keys.next()).done) process.exit();
}
