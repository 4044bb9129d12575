import { invalid } from "../errors.js";
import type { Responses, Schemas } from "../protocol.js";
import type { Space } from "../space.js";

/** When a write returns: once it is applied, on the node's disk, on that many peers' disks, or on one peer's. */
export type Wait = "applied" | "durable" | number | { peer: string };

export function safetyOf(wait: Wait): Schemas["safety"] {
  if (wait === "applied" || wait === "durable") return { durable: wait === "durable" };
  if (typeof wait === "number" && Number.isInteger(wait) && wait > 0) return { peers: wait };
  if (typeof wait === "object" && typeof wait?.peer === "string") return wait;
  throw invalid('expected "applied", "durable", a number of peers or { peer }', "wait");
}

/** The result of a write. */
export class Receipt {
  /** The event's ID, for `at`, `diff` and `revert`. It is `undefined` if the write changed nothing. */
  readonly event: string | undefined;
  /** A causal token. Another client reads this write after `space.waitFor(token)`. */
  readonly token: string;
  /** The results of the operations that have one, such as `pop`, in order. */
  readonly results: NonNullable<Responses["apply"]["results"]>;
  /** Whether the write ran on the space's owner, after all earlier exclusive writes. */
  readonly exclusive: boolean;
  readonly #space: Space;

  constructor(space: Space, { dot, token, results = [], exclusive = false }: Responses["apply"]) {
    this.event = dot ? `${dot.replica}:${dot.sequence}` : undefined;
    this.token = token;
    this.results = results;
    this.exclusive = exclusive;
    this.#space = space;
  }

  /** Waits until the write is as durable as `wait` specifies. */
  async wait(wait: Exclude<Wait, "applied">, timeoutMs?: number): Promise<void> {
    const fields = { token: this.token, wait: safetyOf(wait), timeout_ms: timeoutMs };
    await this.#space.call("wait_receipt", fields, { idempotent: true });
  }
}
