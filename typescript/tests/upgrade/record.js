// `record URL TOKEN` writes the sample, and prints what it reads. tests/upgrade/record bundles it with a release.
import { Command } from "@langchain/langgraph";
import { connect } from "rejoin";
import { Agents, thread } from "./agents.js";

const agents = await Agents.open(connect(process.argv[2], { token: process.argv[3], timeoutMs: 60_000 }));
await agents.library.index("notes").create({ path: "/notes/*", text: ["/title"] });
for (const said of ["first", "second"]) await agents.addTurn(said);
await agents.say("paused", "pay");
const approval = (await agents.say("paid", "pay")).__interrupt__[0].id;
await agents.graph.invoke(new Command({ resume: { [approval]: "old" } }), thread("paid"));
for (const name of ["one", "two", "pruned", "deleted", "one"]) await agents.say(name, "hi", { user: "ada" });
await agents.saver.prune(["pruned"]);
await agents.saver.deleteThread("deleted");
console.log(JSON.stringify({ contents: await agents.read(), approval }));
