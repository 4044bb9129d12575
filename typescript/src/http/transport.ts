// Runs commands on whichever node is reachable, by the rules of docs/reference/failover.md.
import { CausalTimeout, Forbidden, OutcomeUnknown, RejoinError, Unauthorized, Unavailable } from "../errors.js";
import { parse, randomId, stringify } from "../json.js";
import { readCommands, type Requests } from "../protocol.js";
import type { Endpoint, Failure, Success } from "./endpoint.js";
import { Failback } from "./failback.js";
import { attempts } from "./retry.js";
import { Route } from "./route.js";
import { hidesRefusedConnections, userAgentHeader } from "./runtime.js";
import { Scopes } from "./scopes.js";
import type { Sent, Tokens } from "./tokens.js";

export interface CallOptions {
  /** Ends the call with the signal's reason. An aborted write may still be committed. */
  signal?: AbortSignal;
  /** Overrides the client's retry period. */
  retryForMs?: number;
  /** Declares that running the command twice is harmless, so that it is resent to any node. */
  idempotent?: boolean;
  /** If a node does not catch up with the causal tokens in time, drops them and continues with what the node has. */
  dropsTokens?: boolean;
}

export interface Call extends CallOptions {
  command: string;
  fields: Record<string, unknown>;
  /** Makes the response a stream of server-sent events. */
  streamHeaders?: Record<string, string>;
  /** Set once the write has possibly run, with the process to which that attempt was pinned. */
  doubt?: { node: string | undefined };
  /** Sent instead of the space's tokens. */
  sent?: Sent;
  /** The key of the scoped view whose tokens the call uses. */
  scope?: string;
}

export interface Settings {
  token: string;
  retryForMs: number;
  timeoutMs: number | undefined;
}

const idempotentCommands: readonly string[] = [...readCommands, "open", "close_space", "connect", "link"];
const defaultTimeoutMs = 10_000;
const requestBytesMax = 16 << 20;
const graceMs = 5000;
const greetingMs = 3000;
const detourMs = 60_000;
const uploadIdleMs = 600_000; // after which a node discards an upload
const uploadBytesPerMs = 100; // fetch does not report the progress of an upload

export class Transport {
  /** The `open` requests that have succeeded, for nodes that do not have the space open yet. */
  readonly #opened = new Map<unknown, string>();
  readonly scopes: Scopes = new Scopes();
  readonly #endpoints: Endpoint[];
  readonly #settings: Settings;
  /** Each `once` ID has at most one write in flight. */
  readonly #idleIds: { client: string; number: number }[] = [];
  readonly #route: Route;
  readonly #failback: Failback;

  constructor(endpoints: Endpoint[], settings: Settings) {
    this.#endpoints = endpoints;
    this.#route = new Route(endpoints);
    this.#failback = new Failback(this.#route, this.#opened, (...request) => this.#ask(...request));
    this.#settings = settings;
  }

  async send(call: Call): Promise<Success> {
    const { command, fields } = call;
    if (command !== "apply" || call.idempotent || fields.defaults || fields.once) return this.#run(call);
    const once = this.#idleIds.pop() ?? { client: randomId(), number: 0 };
    const write: Call = { ...call, fields: { ...fields, once: { ...once } } };
    try {
      return await this.#run(write);
    } finally {
      if (!write.doubt && !call.signal?.aborted) this.#idleIds.push({ ...once, number: once.number + 1 });
    }
  }

  /** A space is replicated among the nodes that open it. A node that fails now gets it when the client moves there. */
  async open(fields: Requests["open"]): Promise<void> {
    await this.#run({ command: "open", fields });
    const body = stringify(fields);
    this.#opened.set(fields.space, body);
    const others = this.#endpoints.filter(
      (each) => each !== this.#route.current && each.notBefore <= performance.now(),
    );
    await Promise.all(others.map((endpoint) => this.#ask(endpoint, "open", body)));
  }

  /** Returns a function that adds a token to those of the space, in place of the last one that it added. */
  tokenFollower(space: string, scope: string | undefined): (token: string) => void {
    let current: string[] = [];
    return (token) => {
      this.scopes.tokensOf(space, scope).advance({ current, kept: [] }, token);
      current = [token];
    };
  }

  async #run(call: Call): Promise<Success> {
    const { command, signal } = call;
    // In a feed, `timeout_ms` is the wait for the next event.
    const timeoutMs = "space" in call.fields && command !== "feed" ? this.#settings.timeoutMs : undefined;
    const fields: Call["fields"] = { ...call.fields, timeout_ms: call.fields.timeout_ms ?? timeoutMs };
    const body = stringify(fields);
    if (body.length > requestBytesMax) {
      throw new RejoinError("limit_exceeded", "a request is limited to 16 MiB; split it, or use an attachment");
    }
    const isRead = readCommands.includes(command);
    const isIdempotent = !fields.once && (call.idempotent || fields.defaults || idempotentCommands.includes(command));
    const retryForMs = call.retryForMs ?? this.#settings.retryForMs;
    let sent = call.sent ?? (await this.#tokensToSend(call));
    let failure: RejoinError | undefined;
    let mayHaveWritten = false;
    let wasBehind = false;
    const subject = subjectOf(call);
    const { returns } = this.#route;
    for await (const endpoint of attempts(this.#endpoints, this.#route.first(subject), retryForMs, signal)) {
      // If this fails, the write has certainly not run, which its own failure may not reveal.
      const greets = endpoint.wasAborted || (!isRead && (!endpoint.isResponding || hidesRefusedConnections()));
      const greeting = greets ? await this.#greet(endpoint, call) : undefined;
      const { doubt } = call;
      const isInquiry = doubt !== undefined && !(doubt.node && doubt.node === endpoint.node);
      let pin = fields.once && !isInquiry ? (doubt?.node ?? endpoint.stableNode) : undefined;
      let result =
        greeting ?? (await this.#attempt(endpoint, call, fields, isInquiry ? inquiry(fields) : body, sent, pin));
      // The URL has another process, because its node has restarted or it is balanced.
      if (pin && !doubt && !greeting && result.error && result.isMisdirected) {
        pin = undefined;
        result = await this.#attempt(endpoint, call, fields, body, sent, pin);
      }
      if (result.error instanceof CausalTimeout && call.dropsTokens) {
        this.#tokensOf(call)?.drop(sent);
        sent = { current: [], kept: [] };
        result = await this.#attempt(endpoint, call, fields, isInquiry ? inquiry(fields) : body, sent, pin);
      }
      const opening = result.error && isMissingSpace(result.error) && this.#opened.get(fields.space);
      if (result.ran === "yes" && !opening && (!doubt || settlesDoubt(result, isInquiry))) {
        this.#noteServed(call, endpoint, result, returns, wasBehind);
        const tokens = this.#tokensOf(call);
        if (tokens && result.after) advance(tokens, sent, call, result, result.after);
        if (result.error) throw result.error;
        return result;
      }
      // A node that is behind can serve other tokens.
      if (result.error instanceof CausalTimeout) wasBehind = true;
      else if (result.ran !== "yes") this.#route.movePast(endpoint, subject);
      if (result.ran === "possibly" && !greeting) {
        mayHaveWritten ||= !isRead;
        if (!isIdempotent) call.doubt ??= { node: pin };
      }
      // The response of a node says more about the failure than a broken connection does.
      if (result.error && (!failure || failure instanceof Unavailable || !(result.error instanceof Unavailable))) {
        failure = result.error;
      }
      if (call.doubt && !fields.once) break;
      if (opening) await this.#ask(endpoint, "open", opening, signal);
    }
    if (failure instanceof CausalTimeout) this.#tokensOf(call)?.fallBack(sent);
    throw call.doubt || mayHaveWritten ? outcomeUnknown(call, body, failure) : (failure ?? this.#allDeferred());
  }

  #noteServed(call: Call, endpoint: Endpoint, result: Success | Failure, returns: number, wasBehind: boolean): void {
    const subject = subjectOf(call);
    if (subject && wasBehind) this.#route.divert(subject, endpoint, detourMs);
    this.#route.follow(endpoint, returns, subject);
    if (subject && call.command === "upload" && call.fields.more) this.#route.divert(subject, endpoint, uploadIdleMs);
    this.#failback.noteResponse(call.fields.space);
    if (!result.error && result.stream) this.#failback.adopt(result.stream, endpoint, call.fields.space, returns);
  }

  #attempt(
    endpoint: Endpoint,
    { command, signal, streamHeaders }: Call,
    fields: Call["fields"],
    body: string,
    sent: Sent,
    pin: string | undefined,
  ): Promise<Success | Failure> {
    const headers = { ...this.#headers(), ...streamHeaders };
    if (sent.current.length) headers["Rejoin-After"] = sent.current.join();
    if (pin) headers["Rejoin-Node"] = pin;
    const silenceMs = Number(fields.timeout_ms ?? defaultTimeoutMs) + graceMs + body.length / uploadBytesPerMs;
    return endpoint.attempt({ command, body, headers, silenceMs, signal, isStream: !!streamHeaders });
  }

  #headers(): Record<string, string> {
    return {
      Authorization: `Bearer ${this.#settings.token}`,
      "Content-Type": "application/json",
      ...userAgentHeader(),
    };
  }

  async #greet(endpoint: Endpoint, call: Call): Promise<Failure | undefined> {
    const { signal } = call;
    signal?.throwIfAborted();
    const { wasAborted } = endpoint;
    try {
      const result = await this.#ask(endpoint, "hello", "{}", signal);
      return result.error ? result : undefined;
    } catch (reason) {
      // A caller whose timeout is shorter than ours must not stay with a silent node.
      if (wasAborted) this.#route.movePast(endpoint, subjectOf(call));
      throw reason;
    }
  }

  #ask(endpoint: Endpoint, command: string, body: string, signal?: AbortSignal): Promise<Success | Failure> {
    return endpoint.attempt({ command, body, headers: this.#headers(), silenceMs: greetingMs, signal });
  }

  #tokensOf({ fields: { space }, scope }: Call): Tokens | undefined {
    return typeof space === "string" ? this.scopes.tokensOf(space, scope) : undefined;
  }

  /** Has a node merge the tokens if they do not fit into a header. */
  async #tokensToSend(call: Call): Promise<Sent> {
    const { command, fields, retryForMs, scope } = call;
    const tokens = this.#tokensOf(call);
    if (!tokens || command === "open") return { current: [], kept: [] };
    for (;;) {
      const [sent, fits] = tokens.take();
      if (fits) return sent;
      await (tokens.merging ??= this.#run({
        command: "token",
        fields: { space: fields.space },
        sent,
        retryForMs,
        scope,
      })
        .then((merged) => merged.after ?? tokens.advance(sent, merged.fields.token as string))
        .finally(() => (tokens.merging = undefined)));
    }
  }

  #allDeferred(): RejoinError {
    const urls = this.#endpoints.map((endpoint) => endpoint.url).join();
    return new Unavailable("unavailable", "Retry-After extends beyond the retry period", urls);
  }
}

/** Identifies the calls that share a detour: the parts of an upload, or the calls of a view. */
function subjectOf({ command, fields, scope }: Call): string | undefined {
  if (command === "upload" && fields.upload) return `upload ${fields.upload as string}`;
  return scope === undefined ? undefined : `view ${scope}`;
}

/** A request that returns the result of the write if the node has it, and writes nothing. */
function inquiry({ space, once, wait, timeout_ms }: Call["fields"]): string {
  return stringify({ space, ops: [], once, wait, timeout_ms });
}

function isMissingSpace(error: RejoinError): boolean {
  return error.code === "not_found" && /^no space .* is open/s.test(error.message);
}

function settlesDoubt(result: Success | Failure, isInquiry: boolean): boolean {
  if (isInquiry) return (result.error ? result.error.response : result.fields).repeated === true;
  return !result.error || ("error" in result.error.response && !!result.after && !isDenial(result.error));
}

function isDenial(error: RejoinError): boolean {
  return error instanceof Unauthorized || error instanceof Forbidden || error.code === "expired";
}

function advance(tokens: Tokens, sent: Sent, call: Call, result: Success | Failure, after: string): void {
  tokens.advance(sent, after);
  const wait = call.fields.wait as Requests["apply"]["wait"];
  // Without `wait`, the node's settings decide whether the write is durable.
  if (result.error || call.command !== "apply" || !wait || wait.durable === false || !result.fields.dot) return;
  tokens.keep(sent, result.fields.repeated ? (result.fields.token as string) : after);
}

function outcomeUnknown(
  { command, fields, doubt, scope }: Call,
  body: string,
  cause: RejoinError | undefined,
): RejoinError {
  const advice = fields.once ? "client.repeat(error) asks again" : "read the state before you repeat it";
  const message = `the outcome of ${command} is unknown: it may have run on a node that did not respond; ${advice}`;
  const error = new OutcomeUnknown("outcome_unknown", message, "", { cause });
  if (fields.once) error.write = { fields: parse(body) as Requests["apply"], node: doubt?.node, scope };
  return error;
}
