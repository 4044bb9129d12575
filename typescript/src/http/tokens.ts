// The causal tokens of one space (docs/reference/failover.md).

const bytesMax = 4000;

/** The tokens that a request carries. */
export interface Sent {
  current: string[];
  kept: string[];
}

export class Tokens {
  readonly #current = new Set<string>();
  /** Those of writes that were acknowledged as durable, which no crash can destroy. */
  readonly #kept = new Set<string>();
  /** The request that is merging an oversized set, which other requests wait for. */
  merging: Promise<unknown> | undefined;

  /** All tokens, and whether they fit into a header. If not, as many of them as fit, and at least two. */
  take(): [Sent, boolean] {
    const current: string[] = [];
    let bytes = 0;
    for (const token of this.#current) {
      bytes += token.length + 1;
      if (bytes > bytesMax && current.length > 1) return [{ current, kept: [] }, false];
      current.push(token);
    }
    return [{ current, kept: [...this.#kept] }, true];
  }

  /** The token of a response covers those that its request carried. */
  advance(sent: Sent, token: string): void {
    replace(this.#current, sent.current, [token]);
  }

  keep(sent: Sent, token: string): void {
    replace(this.#kept, sent.kept, [token]);
  }

  drop(sent: Sent): void {
    replace(this.#current, sent.current, []);
    replace(this.#kept, sent.kept, []);
  }

  /** Gives up tokens that no node has reached, except those of durable writes. */
  fallBack(sent: Sent): void {
    replace(this.#current, sent.current, this.#kept);
  }
}

function replace(tokens: Set<string>, old: string[], added: Iterable<string>): void {
  for (const token of old) tokens.delete(token);
  for (const token of added) tokens.add(token);
}
