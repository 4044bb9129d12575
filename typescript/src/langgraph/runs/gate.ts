// Delays the spending of a right until a run is about to do something, and tells if it has.
import { GraphBubbleUp } from "@langchain/langgraph";
import { hasEffects, isSubgraph, type Wrapper } from "./nodes.js";

/** LangGraph neither retries nor stores this kind of error, nor passes it to a handler. */
export class Stopped extends GraphBubbleUp {}

/**
 * Every node and every checkpoint of a run passes the gate. `spend` runs once, for the first. Until one has passed, the
 * run has had no effect, because the saver holds back its writes.
 */
export class Gate {
  /** Never rejects. */
  opening: Promise<void> | undefined;
  failure: Error | undefined;
  /** Once this is set, `wasEntered` does not change. */
  isClosed = false;
  wasEntered = false;
  /** Whether a node that can have effects has started. */
  mayHaveActed = false;
  /** Whether the run has begun to write a root checkpoint. */
  hasCheckpoint = false;
  readonly #held: (() => Promise<void>)[] = [];

  constructor(private readonly spend: () => Promise<void>) {}

  /** Puts the gate directly before each node's own code. */
  readonly wrapper: Wrapper = (invoke, code, name) => {
    if (isSubgraph(code)) return invoke;
    return (input, config) =>
      this.pass(() => {
        this.mayHaveActed ||= hasEffects(name);
        return invoke(input, config);
      });
  };

  async pass<T>(work: () => Promise<T>): Promise<T> {
    if (!this.wasEntered) {
      if (!this.isClosed) await (this.opening ??= this.#open());
      if (!this.wasEntered && (this.isClosed || this.failure)) throw new Stopped();
      this.wasEntered = true;
    }
    return work();
  }

  /** Holds the write back, or sends it after those that were held back. */
  async afterHeld(write: () => Promise<void>): Promise<void> {
    this.#held.push(write);
    if (this.wasEntered) await Promise.all(this.#held.splice(0).map((each) => each()));
  }

  async #open(): Promise<void> {
    try {
      await this.spend();
    } catch (error) {
      if (!(error instanceof Stopped)) this.failure = error as Error; // otherwise the run has ended for another reason
    }
  }
}
