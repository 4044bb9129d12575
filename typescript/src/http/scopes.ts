// The causal tokens of a client, and of the views that `Space.scoped` returns.
import { Tokens } from "./tokens.js";

const keysMin = 10_000;
const msMin = 300_000;

/** The tokens of views are kept in two generations. Using a key moves it to the young one. */
export class Scopes {
  readonly #plain = new Map<string, Tokens>();
  #old = new Map<string, Tokens>();
  #young = new Map<string, Tokens>();
  #beganAt = performance.now();

  tokensOf(space: string, key: string | undefined): Tokens {
    if (key === undefined) {
      if (!this.#plain.has(space)) this.#plain.set(space, new Tokens());
      return this.#plain.get(space)!;
    }
    const name = JSON.stringify(key) + space;
    const tokens = this.#young.get(name) ?? this.#old.get(name) ?? new Tokens();
    this.#young.set(name, tokens);
    if (this.#young.size > keysMin && performance.now() - this.#beganAt >= msMin) {
      [this.#old, this.#young, this.#beganAt] = [this.#young, new Map<string, Tokens>(), performance.now()];
    }
    return tokens;
  }

  /** Drops the tokens of one key, or else all. */
  reset(key: string | undefined): void {
    if (key === undefined) this.#plain.clear();
    const prefix = key === undefined ? "" : JSON.stringify(key);
    for (const generation of [this.#old, this.#young]) {
      for (const name of generation.keys()) if (name.startsWith(prefix)) generation.delete(name);
    }
  }
}
