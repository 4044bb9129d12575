// Merges all branches of a thread.
import type { RunnableConfig } from "@langchain/core/runnables";
import { remove } from "../../operations.js";
import type { RejoinSaver } from "../saver.js";
import {
  configOf,
  isAlias,
  isSingleCall,
  keyOf,
  originOf,
  parseEntries,
  partsOf,
  Paths,
  placeOf,
} from "../threads/layout.js";
import type { Found, Reader } from "../threads/reader.js";
import { Ancestry } from "./ancestry.js";
import { type Graph, graphOf, type GraphOrAgent, saverOf } from "./graph.js";
import { Namespace } from "./namespace.js";
import { adoptWrites, entriesOfOrigin, openInterrupts, type Pending } from "./pending.js";
import type { Merged } from "./report.js";

/**
 * Joins the branches of a thread and of its subgraphs. A channel with a reducer gets each update of each branch once.
 * In a conversation, each tool call gets exactly one result or stays pending. The thread continues with an unfinished
 * branch if there is one, and otherwise with the newest; that branch wins conflicts. Any node can merge at any time.
 */
export async function merge(graph: GraphOrAgent, config: RunnableConfig): Promise<Merged> {
  return new Merger(graphOf(graph), placeOf(config)[0]).run();
}

/** One merge. It prefers to continue with a branch that waits at one of `interrupts`. */
export class Merger {
  /** The merged root branches that can be resumed. The thread continues with the first. */
  waiting: Pending[] = [];
  /** After `run`: the newest checkpoint of the root graph. */
  newest: Found | undefined;
  readonly #saver: RejoinSaver;
  readonly #reader: Reader;
  readonly #paths: Paths;
  readonly #namespaces = new Map<string, Namespace>();
  readonly #obsoletePaths: string[] = [];
  readonly #report: Merged = { ends: [], unjoined: [], repeated: [] };
  /** The root graph's end, after it has been merged. */
  #head = "";

  constructor(
    private readonly graph: Graph,
    private readonly thread: string,
    private readonly interrupts: string[] = [],
  ) {
    this.#saver = saverOf(graph);
    this.#reader = this.#saver.writer.reader;
    this.#paths = new Paths(thread);
  }

  async run(): Promise<Merged> {
    const { ends, reruns, found } = await this.#reader.survey(this.thread);
    const counts = new Map<string, number>();
    let hasAdopted = false;
    for (const key of ends) {
      const [namespace, id] = partsOf(key);
      counts.set(namespace, (counts.get(namespace) ?? 0) + 1);
      if (isAlias(id) && (await adoptWrites(this.#saver.writer, this.thread, key))) hasAdopted = true;
    }
    this.#head = found?.record.id ?? "";
    if (counts.get("")! > 1 || this.interrupts.length) await this.#joinRoot();
    for (const [namespace, count] of counts) if (namespace && count > 1) await this.#joinSubgraph(namespace);
    for (const key of reruns) await this.#checkRerun(key, ends);
    if (isAlias(this.#head)) await this.#updateRunningSubgraphs([...counts.keys()].filter(Boolean));
    if (this.#obsoletePaths.length) {
      await this.#reader.space.apply(this.#obsoletePaths.map(remove), { wait: "applied", idempotent: true });
    }
    const isCurrent = !hasAdopted && this.#head === (found?.record.id ?? "");
    this.newest = isCurrent ? found : await this.#reader.find(this.thread, "", this.#head);
    return this.#report;
  }

  /** Closes the open tool calls in the state that outlives a run, which excludes that of single calls. */
  async closeCalls(answered: Set<unknown>, text: () => Promise<string>): Promise<void> {
    for (const [name, at] of (await this.#reader.endKeys(this.thread, "")).map(partsOf)) {
      if (isSingleCall(name) || !(await this.#reader.find(this.thread, name, at))) continue;
      const namespace = await this.#namespace(name);
      if (namespace.graph) await namespace.closeCalls(at, answered, text);
    }
  }

  async #namespace(name: string): Promise<Namespace> {
    if (!this.#namespaces.has(name)) {
      const graph = name ? await this.#subgraph(name) : this.graph;
      const ancestry = await Ancestry.load(graph, this.#reader, this.thread, name);
      this.#namespaces.set(name, new Namespace(this.graph, graph, ancestry, this.#report));
    }
    return this.#namespaces.get(name)!;
  }

  async #subgraph(name: string): Promise<Graph | undefined> {
    const path = name.replace(/:[^|]*/g, "");
    for await (const [each, graph] of this.graph.getSubgraphsAsync(undefined, true)) {
      if (each === path && (graph as Graph).channels) return graph as Graph;
    }
    return undefined;
  }

  async #ends(namespace: string): Promise<string[]> {
    return (await this.#saver.ends(configOf(this.thread, namespace))).map((end) => placeOf(end)[2]!);
  }

  async #joinRoot(): Promise<void> {
    const ids = await this.#ends("");
    const isAsked = (interrupts: string[]): boolean => interrupts.some((id) => this.interrupts.includes(id));
    if (this.interrupts.length && ids.length) {
      const tuples = await Promise.all(ids.map((id) => this.#saver.getTuple(configOf(this.thread, "", id))));
      if (!tuples.some((tuple) => isAsked(openInterrupts(tuple?.pendingWrites ?? [])))) {
        const displaced = (await this.#namespace("")).displaced(ids, this.interrupts);
        if (displaced) ids.push(displaced);
      }
    }
    if (ids.length < 2) return;
    const root = await this.#namespace("");
    this.#head = await root.join(
      ids,
      (end) => isAsked(end.interrupts),
      () => true,
    );
    this.waiting = root.waiting;
    const resumable = new Set(root.waiting.filter((end) => end.nodes.length).map((end) => originOf(end.id)));
    this.#obsoletePaths.push(...ids.filter((id) => !resumable.has(originOf(id))).map((id) => this.#paths.resume(id)));
  }

  async #joinSubgraph(name: string): Promise<void> {
    const ids = await this.#ends(name);
    if (ids.length < 2) return;
    const subgraph = await this.#namespace(name);
    const isRunning = (at: string): boolean => this.#isRunning(subgraph.ancestry.metadata(at));
    const isNeeded = !isSingleCall(name) || ids.some(isRunning);
    if (isNeeded && this.graph.isStandIn) return; // the saver refuses the run if it calls this subgraph
    if (isNeeded && subgraph.graph) {
      await subgraph.join(
        ids,
        () => false,
        (end) => isRunning(end.id),
      );
      return;
    }
    // The result of a finished call is part of its caller's state.
    subgraph.reportRepeats(subgraph.resultsOfBranches(ids));
    for (const at of ids.slice(1)) {
      this.#obsoletePaths.push(this.#paths.end(keyOf(name, at)));
      if (isNeeded)
        subgraph.lose(undefined, [], "LangGraph cannot discover this subgraph, so its newest branch is kept", at);
    }
  }

  #isRunning(metadata: { parents?: Record<string, string> } | undefined): boolean {
    return originOf(metadata?.parents?.[""] ?? "") === originOf(this.#head);
  }

  async #updateRunningSubgraphs(names: string[]): Promise<void> {
    this.#namespaces.clear(); // they lack the checkpoints that this merge has written
    for (const name of names) {
      const found = await this.#reader.find(this.thread, name);
      if (!found || !this.#isRunning((await this.#reader.codec.decode(found.record.metadata)) as object)) continue;
      const subgraph = await this.#namespace(name);
      if (subgraph.graph) await subgraph.follow(found.record.id, (await this.#namespace("")).ancestry, this.#head);
    }
  }

  /** Two nodes can finish one task without creating a branch, if another task still waits. */
  async #checkRerun(key: string, ends: string[]): Promise<void> {
    const [name, id] = partsOf(key);
    // While the checkpoint is an end, another node's result may still be on its way.
    const isEnd = ends.map(partsOf).some((end) => end[0] === name && originOf(end[1]) === originOf(id));
    if (!isEnd) this.#obsoletePaths.push(this.#paths.rerun(key));
    const texts = new Set([...(await entriesOfOrigin(this.#reader.space, this.thread, key)).values()].flat());
    const finished = parseEntries([...texts]).filter((entry) => entry.writes.some(([index]) => index >= 0));
    if (new Set(finished.map((entry) => entry.task)).size === finished.length) return;
    const namespace = await this.#namespace(name);
    namespace.reportRepeats(namespace.resultsOfAttempts(id));
  }
}
