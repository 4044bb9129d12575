// One attempt of a request at one URL, and what its result implies (docs/reference/failover.md).
import { type ErrorResponse, errorOf, invalid, type RejoinError, Unavailable } from "../errors.js";
import { parse } from "../json.js";
import { wasNotSent } from "./runtime.js";

export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

export interface Attempt {
  command: string;
  body: string;
  headers: Record<string, string>;
  /** How long the node may be silent. */
  silenceMs: number;
  signal: AbortSignal | undefined;
  isStream?: boolean;
}

export interface Success {
  ran: "yes";
  error?: undefined;
  fields: Record<string, unknown>;
  after: string | null;
  /** The body of a stream, which the caller must close. */
  stream?: Body;
}

export interface Failure {
  ran: "yes" | "no" | "possibly";
  error: RejoinError;
  after?: string | null;
  /** Whether the request was pinned to another process. */
  isMisdirected?: boolean;
}

const stableAfterMs = 60_000;
const streamSilenceMs = 40_000;

/** A response body that is aborted if the node is silent for too long, or by the caller's signal. */
export class Body {
  /** Called for each part of the text. */
  onData?: () => void;
  readonly #controller = new AbortController();
  readonly #decoder = new TextDecoder();
  readonly #outer: AbortSignal | undefined;
  #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;

  constructor(outer: AbortSignal | undefined) {
    this.#outer = outer;
    outer?.addEventListener("abort", this.abort);
  }

  async open(fetch: Fetch, url: string, init: RequestInit, silenceMs: number): Promise<Response> {
    const response = await this.#within(silenceMs, fetch(url, { ...init, signal: this.#controller.signal }));
    this.#reader = response.body?.getReader();
    return response;
  }

  /** Returns the next part of the text, or `undefined` at its end. */
  async next(silenceMs: number = streamSilenceMs): Promise<string | undefined> {
    const chunk = this.#reader && (await this.#within(silenceMs, this.#reader.read()));
    this.onData?.();
    return chunk?.value && this.#decoder.decode(chunk.value, { stream: true });
  }

  release(): void {
    this.#outer?.removeEventListener("abort", this.abort);
  }

  readonly abort = (): void => {
    this.release();
    this.#controller.abort();
  };

  async #within<T>(ms: number, work: Promise<T>): Promise<T> {
    const timer = setTimeout(() => this.#controller.abort(new Error(`no response for ${ms} ms`)), ms);
    try {
      return await work;
    } finally {
      clearTimeout(timer);
    }
  }
}

/** The URL of a node, or of a load balancer. */
export class Endpoint {
  readonly url: string;
  /** The ID of the process that responded last. */
  node: string | undefined;
  /** Whether a node responded to the last attempt. */
  isResponding = false;
  /** Whether the caller aborted the last attempt. */
  wasAborted = false;
  /** The end of its `Retry-After`, in `performance.now()` time. */
  notBefore = 0;
  #changedAt = -Infinity;
  readonly #fetch: Fetch;

  constructor(url: string, fetch: Fetch) {
    if (!/^https?:\/\/[^\s/?#@]+(\/[^\s?#]*)?$/i.test(url) || !URL.canParse(url)) {
      const shown = url.replace(/\/\/.*@|[?#].*/g, "");
      throw invalid("expected a URL such as http://127.0.0.1:7080, without credentials or a query", shown);
    }
    this.url = url.replace(/\/+$/, "");
    this.#fetch = fetch;
  }

  /** The process to which a write can be pinned. A URL with changing processes may be a load balancer. */
  get stableNode(): string | undefined {
    return performance.now() - this.#changedAt > stableAfterMs ? this.node : undefined;
  }

  /** If one process has responded since then, an earlier change was a restart. */
  trustIfUnchanged(since: number): void {
    if (this.#changedAt <= since) this.#changedAt = -Infinity;
  }

  async attempt({ command, body, headers, silenceMs, signal, isStream }: Attempt): Promise<Success | Failure> {
    signal?.throwIfAborted();
    const stream = new Body(signal);
    let response: Response;
    let text = "";
    try {
      // A redirect could pass the token to another server. Cloudflare Workers reject the mode "error".
      const init: RequestInit = { method: "POST", body, headers, redirect: "manual" };
      response = await stream.open(this.#fetch, `${this.url}/v1/${command}`, init, silenceMs);
      this.wasAborted = false;
      this.#note(response.headers);
      if (isStream && response.ok && response.headers.get("Content-Type")?.startsWith("text/event-stream")) {
        this.isResponding = true;
        return { ran: "yes", fields: {}, after: response.headers.get("Rejoin-After"), stream };
      }
      for (let part; (part = await stream.next(silenceMs)) !== undefined;) text += part;
    } catch (error) {
      stream.abort();
      this.wasAborted = !!signal?.aborted;
      signal?.throwIfAborted();
      this.isResponding = false;
      return this.#networkFailure(error as Error);
    }
    stream.release();
    return this.#resultOf(response, text);
  }

  #note(headers: Headers): void {
    const node = headers.get("Rejoin-Node");
    if (node && this.node && node !== this.node) this.#changedAt = performance.now();
    this.node = node ?? this.node;
    const retryAfter = headers.get("Retry-After");
    if (!retryAfter) return;
    const ms = /^\d+$/.test(retryAfter) ? Number(retryAfter) * 1000 : Date.parse(retryAfter) - Date.now();
    if (ms > 0) this.notBefore = performance.now() + ms;
  }

  #networkFailure(error: Error): Failure {
    const cause = (error.cause ?? error) as { code?: string; message?: string };
    const ran = wasNotSent(error) ? "no" : "possibly";
    const reason = cause.message || cause.code || error.message;
    return { ran, error: new Unavailable("unavailable", reason, this.url, { cause: error }) };
  }

  #resultOf({ status, headers, type }: Response, text: string): Success | Failure {
    const fields = parseResponse(text);
    const after = headers.get("Rejoin-After");
    this.isResponding = fields !== undefined;
    if (fields?.ok) return { ran: "yes", fields, after };
    const isRefused = status === 408 || status === 421 || status === 429;
    if (fields) {
      const error = errorOf(fields as ErrorResponse);
      return { ran: isRefused ? "no" : ranDespite(error), error, after, isMisdirected: status === 421 };
    }
    // A browser hides the status of a redirect.
    const isRedirect = type === "opaqueredirect" || (status >= 300 && status < 400);
    const message = isRedirect
      ? "the server responded with a redirect, which the client does not follow"
      : `HTTP status ${status} without the response of a Rejoin node`;
    if (isRefused || isRedirect || status >= 500 || status === 200) {
      return { ran: isRefused ? "no" : "possibly", error: new Unavailable("unavailable", message, this.url) };
    }
    const code = { 401: "unauthorized", 403: "forbidden", 413: "limit_exceeded" }[status] ?? "invalid_argument";
    const advice = "; check the URL and the proxy's settings";
    return { ran: "yes", error: errorOf({ error: { code, message: message + advice, where: this.url } }) };
  }
}

function parseResponse(text: string): Record<string, unknown> | undefined {
  try {
    const fields = parse(text) as { ok?: unknown; error?: { code?: unknown } };
    return fields.ok === true || (fields.ok === false && typeof fields.error?.code === "string") ? fields : undefined;
  } catch {
    return undefined;
  }
}

function ranDespite(error: RejoinError): Failure["ran"] {
  // An operation can fail with `busy` or `closed` too, as when a step is already claimed. Its error has a path.
  if (error.where.startsWith("/")) return "yes";
  if (error.code === "busy" || error.code === "causal_timeout") return "no";
  return error.code === "closed" ? "possibly" : "yes";
}
