// The URL at which calls start (docs/reference/failover.md).
import type { Endpoint } from "./endpoint.js";

const holdMsMin = 10_000;
const holdMsMax = 300_000;

/** Calls start at `current`, unless their subject (an upload or a view) has a detour. */
export class Route {
  current: Endpoint;
  movedAt: number = -Infinity;
  /** Counts returns. A clock cannot order them against calls, because some runtimes advance it coarsely. */
  returns = 0;
  /** How long an earlier URL must be healthy before a return. */
  holdMs: number = holdMsMin;
  /** Whether the last move was a return. */
  #isBack = false;
  readonly #detours = new Map<string | undefined, { endpoint: Endpoint; until: number }>();

  constructor(readonly endpoints: Endpoint[]) {
    this.current = endpoints[0]!;
  }

  first(subject: string | undefined): Endpoint {
    return this.#detour(subject) ?? this.current;
  }

  earlier(): Endpoint[] {
    return this.endpoints.slice(0, this.endpoints.indexOf(this.current));
  }

  /** Spares other calls the same failure. */
  movePast(failed: Endpoint, subject?: string): void {
    if (this.#detour(subject) === failed) this.#detours.delete(subject);
    if (this.current === failed) this.#moveTo(this.endpoints[this.endpoints.indexOf(failed) + 1] ?? this.endpoints[0]!);
  }

  /** Continues where a call succeeded, unless it took a detour or began before a return. */
  follow(served: Endpoint, returns: number, subject: string | undefined): void {
    if (returns === this.returns && !this.#detour(subject)) this.#moveTo(served);
  }

  returnTo(endpoint: Endpoint): void {
    this.current = endpoint;
    this.movedAt = performance.now();
    this.returns++;
    this.#isBack = true;
  }

  divert(subject: string, endpoint: Endpoint, ms: number): void {
    const now = performance.now();
    for (const [other, { until }] of this.#detours) if (until <= now) this.#detours.delete(other);
    this.#detours.set(subject, { endpoint, until: now + ms });
  }

  #detour(subject: string | undefined): Endpoint | undefined {
    const detour = this.#detours.get(subject);
    return detour && detour.until > performance.now() ? detour.endpoint : undefined;
  }

  #moveTo(endpoint: Endpoint): void {
    if (endpoint === this.current) return;
    const now = performance.now();
    if (this.#isBack) this.holdMs = now - this.movedAt < holdMsMax ? Math.min(2 * this.holdMs, holdMsMax) : holdMsMin;
    [this.current, this.movedAt, this.#isBack] = [endpoint, now, false];
  }
}
