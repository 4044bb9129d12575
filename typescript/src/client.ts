import { Receipt } from "./data/receipt.js";
import { checkedMs, Forbidden, invalid, type OutcomeUnknown } from "./errors.js";
import { Endpoint, type Fetch } from "./http/endpoint.js";
import { type StreamOptions, Subscription } from "./http/subscription.js";
import { type CallOptions, Transport } from "./http/transport.js";
import type { Requests, Responses } from "./protocol.js";
import { Space, type SpaceOptions } from "./space.js";

/** Selects one page of spaces. `after` is the `next` of the previous page. */
export type PageRequest = Requests["spaces"];

const spacesPerPage = 1000;

export interface ClientOptions {
  /** The access token. The default is the environment variable `REJOIN_TOKEN`. */
  token?: string;
  /** How long a call keeps trying after its first failure. The default is 10 s. */
  retryForMs?: number;
  /** How long a node waits for a causal token or for durability, at most 60 s. The default is 10 s. */
  timeoutMs?: number;
  /** Replaces the global `fetch`, for example to add a proxy or a certificate authority. */
  fetch?: Fetch;
}

/** A client of one cluster. It reads its own writes on whichever node serves it, and needs no closing. */
export class Client {
  readonly #transport: Transport;
  #scope: string | undefined;
  #plain: Client = this;

  constructor(urls: string | string[] | Client | undefined = environment("REJOIN_URL"), options: ClientOptions = {}) {
    if (urls instanceof Client) {
      this.#transport = urls.#transport;
      this.#plain = urls.#plain;
      return;
    }
    const token = (options.token ?? environment("REJOIN_TOKEN"))?.trim();
    const list = [urls ?? []].flat().flatMap((text) => text.split(/[\s,]+/).filter(Boolean));
    if (!list.length) throw invalid("no URL; pass one to connect, or set REJOIN_URL");
    if (!token) throw invalid("no access token; pass { token }, or set REJOIN_TOKEN");
    if (!/^[!-~]+$/.test(token)) throw invalid("the access token contains a space or a character that is not ASCII");
    const send: Fetch = (url, init) => (options.fetch ?? fetch)(url, init);
    const retryForMs = checkedMs(options.retryForMs ?? 10_000, "retryForMs");
    const timeoutMs = options.timeoutMs === undefined ? undefined : checkedMs(options.timeoutMs, "timeoutMs");
    const endpoints = list.map((url) => new Endpoint(url, send));
    this.#transport = new Transport(endpoints, { token, retryForMs, timeoutMs });
  }

  /** The client of which this is a scoped view, or else itself. */
  get plain(): Client {
    return this.#plain;
  }

  /** Refers to a space that the nodes have open. It sends no request. */
  space(name: string, options: SpaceOptions = {}): Space {
    return new Space(this, name, options);
  }

  /** Returns a view of this client that has the causal tokens of `key` in every space. See `Space.scoped`. */
  scoped(key: string): Client {
    if (typeof key !== "string") throw invalid("expected a string", "key");
    const view = new Client(this);
    view.#scope = key;
    return view;
  }

  /** Opens a space at each URL. Unless it is open already, that requires `may = "operate"`. */
  async open(name: string, { wait, note, exclusive, ...settings }: SpaceOptions & OpenSettings = {}): Promise<Space> {
    const space = this.space(name, { wait, note, exclusive });
    try {
      await this.#transport.open({ space: name, ...settings });
    } catch (error) {
      if (!(error instanceof Forbidden)) throw error;
      await space.token();
    }
    return space;
  }

  /** Yields the open spaces that the token may access, sorted by name. It fetches them in pages, and wakes none. */
  async *spaces(
    request: PageRequest = {},
    options?: CallOptions,
  ): AsyncGenerator<Responses["spaces"]["spaces"][number]> {
    for (let after: string | null = request.after ?? ""; after !== null;) {
      const page: Responses["spaces"] = await this.spacesPage({ ...request, after }, options);
      yield* page.spaces;
      after = page.next;
    }
  }

  /** Returns one page of `spaces()`. */
  spacesPage(request: PageRequest = {}, options?: CallOptions): Promise<Responses["spaces"]> {
    return this.call("spaces", { ...request, limit: request.limit ?? spacesPerPage }, options);
  }

  /** Returns the node's status with one page of its spaces. It requires `may = "operate"`. */
  statusPage(request: PageRequest = {}, options?: CallOptions): Promise<Responses["status"]> {
    return this.call("status", { ...request, limit: request.limit ?? spacesPerPage }, options);
  }

  /** Sends any command of docs/reference/commands.md, with failover. */
  async call<C extends keyof Responses>(command: C, fields: Requests[C], options?: CallOptions): Promise<Responses[C]> {
    const { signal, retryForMs, idempotent, dropsTokens } = options ?? {};
    const call = { command, fields, signal, retryForMs, idempotent, dropsTokens, scope: this.#scope };
    return (await this.#transport.send(call)).fields as Responses[C];
  }

  /** Asks again for the result of a write whose outcome was unknown. It never applies the write twice. */
  async repeat({ write }: OutcomeUnknown, options?: StreamOptions): Promise<Receipt> {
    if (!write) throw invalid("only an apply with a once ID can be repeated safely");
    const { fields, node, scope } = write;
    const response = await this.#transport.send({ ...options, command: "apply", fields, doubt: { node }, scope });
    return new Receipt(
      (scope === undefined ? this : this.scoped(scope)).space(fields.space),
      response.fields as Responses["apply"],
    );
  }

  /** Drops the causal tokens, so that any node can serve the client. It may then miss its earlier writes. */
  resetTokens(): void {
    this.#transport.scopes.reset(this.#scope);
  }

  /** The basis of `watch` and `feed`. `request` returns the fields and the `Last-Event-ID` of a connection. */
  subscribe<T>(
    command: "watch" | "feed",
    request: (lastId?: string) => [{ space: string }, string],
    convert: (data: never) => T,
    { signal, retryForMs }: StreamOptions,
  ): Promise<Subscription<T>> {
    return Subscription.start(
      async (lastId, closed) => {
        const [fields, id] = request(lastId);
        const streamHeaders = { Accept: "text/event-stream", ...(id && { "Last-Event-ID": id }) };
        // The node itself limits how long a resumed watch waits for its position.
        const sent = command === "watch" && lastId !== undefined ? { current: [], kept: [] } : undefined;
        const call = { command, fields: { ...fields }, streamHeaders, signal: closed, retryForMs, idempotent: true };
        const body = (await this.#transport.send({ ...call, sent, scope: this.#scope })).stream!;
        // The ID of a change is a causal token, so a read that follows the change sees it on any node.
        const hasTokens = command === "watch" && !("position" in fields);
        const onId = hasTokens ? this.#transport.tokenFollower(fields.space, this.#scope) : undefined;
        return { body, onId };
      },
      convert,
      signal,
    );
  }
}

export type OpenSettings = Omit<Requests["open"], "space">;

/** Creates a client for the URLs of nodes or load balancers: a list, or separated by commas. It sends no request. */
export function connect(urls?: string | string[], options?: ClientOptions): Client {
  return new Client(urls, options);
}

function environment(name: string): string | undefined {
  return (globalThis as { process?: { env: Record<string, string | undefined> } }).process?.env[name];
}
