// Returns a client to an earlier URL once it is healthy (docs/reference/failover.md).
import { hasCode, Unavailable } from "../errors.js";
import { stringify } from "../json.js";
import type { Body, Endpoint, Failure, Success } from "./endpoint.js";
import type { Route } from "./route.js";

const intervalMs = 5000;
const lagMsMax = 1000;
const spacesMax = 32;
// A Cloudflare Worker drops pending work when its request ends, so a probe may never finish.
const probeMsMax = 60_000;

/** Sends one request without causal tokens or retries. */
type Send = (endpoint: Endpoint, command: string, body: string) => Promise<Success | Failure>;

/** Responses start the probes. There is no timer, so an idle client sends nothing and needs no closing. */
export class Failback {
  readonly #route: Route;
  readonly #openings: ReadonlyMap<unknown, string>;
  readonly #send: Send;
  /** The most recently used one is last. */
  readonly #spaces = new Set<string>();
  readonly #healthySince = new Map<Endpoint, number>();
  #nextAt = -Infinity;

  constructor(route: Route, openings: ReadonlyMap<unknown, string>, send: Send) {
    this.#route = route;
    this.#openings = openings;
    this.#send = send;
  }

  noteResponse(space: unknown): void {
    const { current, endpoints, movedAt } = this.#route;
    if (current === endpoints[0]) return;
    if (typeof space === "string") {
      this.#spaces.delete(space);
      this.#spaces.add(space);
      if (this.#spaces.size > spacesMax) this.#spaces.delete(this.#spaces.values().next().value!);
    }
    const now = performance.now();
    if (now < Math.max(this.#nextAt, movedAt + intervalMs)) return;
    this.#nextAt = now + probeMsMax;
    void this.#probe().finally(() => (this.#nextAt = now + intervalMs));
  }

  /** Lets a watch or feed start probes too, and makes it reconnect after a return. */
  adopt(stream: Body, endpoint: Endpoint, space: unknown, returns: number): void {
    stream.onData = () => {
      this.noteResponse(space);
      if (this.#route.returns > returns && this.#route.current !== endpoint) stream.abort();
    };
  }

  async #probe(): Promise<void> {
    const route = this.#route;
    const { movedAt, current: origin } = route;
    for (const endpoint of route.earlier()) {
      if ((await this.#ask(endpoint, "hello", "{}")).error) {
        this.#healthySince.delete(endpoint);
        continue;
      }
      const now = performance.now();
      if ((this.#healthySince.get(endpoint) ?? -Infinity) <= movedAt) this.#healthySince.set(endpoint, now);
      const since = this.#healthySince.get(endpoint)!;
      if (now - since < route.holdMs) continue;
      if (!(await this.#keepsUp(endpoint, origin))) {
        this.#healthySince.delete(endpoint);
      } else if (route.movedAt === movedAt) {
        endpoint.trustIfUnchanged(since);
        return route.returnTo(endpoint);
      }
    }
  }

  /** Whether `endpoint` soon has everything that `origin` has now. */
  async #keepsUp(endpoint: Endpoint, origin: Endpoint): Promise<boolean> {
    for (const space of [...this.#spaces]) {
      const state = await this.#ask(origin, "token", stringify({ space }));
      if (hasCode(state.error, "not_found", "forbidden")) continue; // the client cannot use it there either
      if (state.error) return false;
      const read = stringify({ space, paths: [], after: state.fields.token, timeout_ms: lagMsMax });
      let result = await this.#ask(endpoint, "read", read);
      const opening = hasCode(result.error, "not_found") && this.#openings.get(space);
      if (opening) {
        await this.#ask(endpoint, "open", opening);
        result = await this.#ask(endpoint, "read", read);
      }
      if (result.error) return false;
    }
    return true;
  }

  async #ask(endpoint: Endpoint, command: string, body: string): Promise<Success | Failure> {
    if (endpoint.notBefore <= performance.now()) return this.#send(endpoint, command, body);
    return { ran: "no", error: new Unavailable("unavailable", "Retry-After has not passed", endpoint.url) };
  }
}
