// A graph that asks for approval and then pays.
import { Annotation, Command, interrupt, START, StateGraph } from "@langchain/langgraph";
import { autoMerge, RejoinSaver } from "rejoin/langgraph";

export const Order = Annotation.Root({
  log: Annotation({ reducer: (all, more) => all.concat(more), default: () => [] }),
});

export function threadOf(name) {
  return { configurable: { thread_id: String(name) } };
}

/** Lets the leases of a thread end now. */
export async function endLeases(space, config) {
  const path = `/langgraph.js/map:${config.configurable.thread_id}/resumes`;
  const [rights = {}] = await space.read(path);
  for (const origin of Object.keys(rights).filter((each) => rights[each].lease)) {
    await space.apply([{ op: "set", path: `${path}/map:${origin}/register:lease`, value: Date.now() - 1 }]);
  }
}

export class Shop {
  /** "start" for each time that the node starts, and the answer for each payment. */
  events = [];

  constructor(space, { isNested = false, report = (event) => this.events.push(event), ...options } = {}) {
    const pay = () => {
      report("start");
      const answer = interrupt("pay?");
      report(answer);
      return { log: [answer] };
    };
    const builder = (node) => new StateGraph(Order).addNode("pay", node).addEdge(START, "pay");
    const graph = builder(isNested ? builder(pay).compile() : pay).compile({ checkpointer: new RejoinSaver(space) });
    this.graph = autoMerge(graph, { resumeTimeoutMs: 60_000, ...options });
  }

  async ask(config = threadOf("t")) {
    const { __interrupt__: asked } = await this.graph.invoke({ log: [] }, config);
    this.events.length = 0;
    return asked[0].id;
  }

  async answer(id, answer = "yes", config = threadOf("t")) {
    return (await this.graph.invoke(new Command({ resume: { [id]: answer } }), config)).log;
  }
}
