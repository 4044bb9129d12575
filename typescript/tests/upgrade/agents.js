// Writes and reads the data of the adapters, with the package of any release since 0.2.0.
import { interrupt, MessagesAnnotation, START, StateGraph } from "@langchain/langgraph";
import { autoMerge, RejoinSaver, RejoinStore } from "rejoin/langgraph";
import { RejoinSession } from "rejoin/openai-agents";

const options = { ttlMs: 315_360_000_000, offloadAbove: 16_384 };
const padding = " ".repeat(20_000); // is stored as an attachment
const threads = ["chat", "paused", "paid", "one", "two", "pruned", "deleted"];

export const thread = (name, metadata = {}) => ({ configurable: { thread_id: name }, metadata });
export const texts = (messages = []) => messages.map((message) => message.text.trim());

export class Agents {
  payments = [];

  static async open(client) {
    const spaces = await Promise.all(["threads", "sessions", "library"].map((name) => client.open(name)));
    return new Agents(...spaces);
  }

  constructor(threadSpace, sessionSpace, library) {
    this.library = library;
    this.saver = new RejoinSaver(threadSpace, options);
    this.store = new RejoinStore(threadSpace, options);
    this.session = new RejoinSession("chat", sessionSpace, options);
    const desk = ({ messages }) => {
      if (messages.at(-1).content === "pay") this.payments.push(interrupt("pay?"));
      return { messages: [{ role: "assistant", content: "ok" }] };
    };
    const builder = new StateGraph(MessagesAnnotation).addNode("desk", desk).addEdge(START, "desk");
    const graph = builder.compile({ checkpointer: this.saver });
    this.graph = autoMerge(graph, { resumeOnce: true, resumeTimeoutMs: 60_000 });
  }

  say(name, content, metadata) {
    return this.graph.invoke({ messages: [{ role: "user", content }] }, thread(name, metadata));
  }

  /** Continues the conversation of every adapter, and adds a note with an attachment. */
  async addTurn(said) {
    await this.say("chat", said + padding);
    await this.store.put(["users", "ada"], said, { length: said.length });
    await this.session.addItems([said, "mistake"].map((text) => ({ role: "user", content: text + padding })));
    await this.session.popItem();
    const file = await this.library.attachments.add(new Blob([said]));
    await this.library.map("notes").get(said).put({ title: "Printer manual", file });
  }

  async readThread(name) {
    const checkpoints = [];
    for await (const each of this.saver.list(thread(name))) checkpoints.push([each.checkpoint.id, each.metadata.step]);
    const { values, tasks } = await this.graph.getState(thread(name));
    const interrupts = tasks.flatMap((task) => task.interrupts).map(({ id, value }) => [id, value]);
    return { messages: texts(values.messages), interrupts, checkpoints };
  }

  async read() {
    const found = { threads: {}, session: await this.session.getItems(), files: [] };
    for (const name of threads) found.threads[name] = await this.readThread(name);
    const items = await this.store.search(["users"], { filter: { length: { $gt: 0 } } });
    found.store = Object.fromEntries(items.map((item) => [item.key, item.value]));
    const { hits } = await this.library.index("notes").search({ text: "printers", select: "/file" });
    for (const hit of hits) found.files.push(new TextDecoder().decode(await this.library.attachments.read(hit.value)));
    found.files.sort();
    return found;
  }
}
