// Two nodes with a link that a test can take down.
import { connect } from "rejoin";
import { afterAll, afterEach, beforeAll } from "vitest";
import { Node, token } from "./node.js";

let spaceCount = 0;

export function newName() {
  return `space-${++spaceCount}`;
}

export class Regions {
  #names = [];

  static async start(options) {
    const [a, b] = await Promise.all([Node.start("a", options), Node.start("b", options)]);
    await b.dial(a);
    return Object.assign(new Regions(), { a, b });
  }

  /** Opens a new space on both nodes, each through a client of its own. */
  async spaces(settings = {}, name = newName()) {
    this.#names.push(name);
    const spaces = await Promise.all([this.a, this.b].map((node) => connect(node.url, { token }).open(name, settings)));
    await spaces[0].get("linked").put(true);
    await spaces[0].apply([{ op: "delete", path: "/linked" }], { wait: 1, timeoutMs: 60_000 });
    return spaces;
  }

  async partition() {
    await this.settle();
    await this.b.admin("link", { peer: "a", up: false });
  }

  async heal() {
    await this.b.admin("link", { peer: "a", up: true });
    await this.settle();
  }

  /** Waits until each node has the other's writes. */
  async settle() {
    for (const space of this.#names) {
      const [atA, atB] = await Promise.all([this.a, this.b].map((node) => node.admin("token", { space })));
      await this.a.admin("wait_token", { token: atB.token, timeout_ms: 60_000 });
      await this.b.admin("wait_token", { token: atA.token, timeout_ms: 60_000 });
    }
  }

  async reset() {
    this.#names = [];
    await this.heal();
  }

  async remove() {
    await Promise.all([this.a.remove(), this.b.remove()]);
  }
}

/** Regions that all tests of a file share. */
export function useRegions() {
  const regions = new Regions();
  beforeAll(async () => Object.assign(regions, await Regions.start()));
  afterEach(() => regions.reset());
  afterAll(() => regions.remove());
  return regions;
}

/** A node that all tests of a file share. */
export function useNode() {
  const shared = {
    open: (settings, options) => connect(shared.node.url, { token, ...options }).open(newName(), settings),
  };
  beforeAll(async () => (shared.node = await Node.start("a")));
  afterAll(() => shared.node.remove());
  return shared;
}
