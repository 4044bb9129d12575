// What a node answers (docs/reference/commands.md), as far as the page reads it; and what all views share.

interface JSON {
  rawJSON(text: string): object;
  isRawJSON(value: unknown): value is { rawJSON: string };
}

type Child = Node | string | number | false | null | undefined | Child[];
type Fields = Record<string, unknown>;
type Params = Record<string, string | undefined>;

/** What a view is made for. The signal says when it is left. */
interface Scope {
  space: string;
  path: string;
  signal: AbortSignal;
}
interface View {
  element: HTMLElement;
  show(params: Params): void;
}

interface SpacePage {
  next: string | null;
  totals: { awake: number; dormant: number } | null;
}

interface SpaceMenu {
  spaces: string[];
  hasMore: boolean;
}

interface PastEvent {
  event: string;
  time_ms: number;
  author: string;
  note: string;
}
interface Write {
  write: string;
  path: string;
  value?: unknown;
  values?: unknown[];
  text?: string;
  total?: unknown;
  replaced?: string[];
  count?: number;
}
interface Reason {
  path: string;
  value: unknown;
  values?: unknown[];
  by: PastEvent | null;
  at?: number;
  count?: number;
  overwrote?: { value?: unknown; by: PastEvent | null }[];
}
interface Superseded {
  path: string;
  json: unknown;
  by: PastEvent | null;
  node?: string;
  time_ms?: number;
}
interface Rival extends PastEvent, Write {
  node: string | null;
  outcome: "won" | "lost" | "merged" | "replaced";
}
interface Conflict {
  path: string;
  rule: string;
  writes: Rival[];
}
interface Fork {
  apart_ms: number;
  sides: { node: string | null; events: PastEvent[] }[][];
  conflicts: Conflict[];
}
interface Change {
  path: string;
  before?: unknown;
  after?: unknown;
}
interface SessionLine {
  id: string;
  title: string;
  turns: number;
  time_ms: number;
  match: { turn?: number; text: string; snippet?: SearchHit["snippet"] } | null;
}
interface SearchHit {
  path: string;
  position?: number;
  snippet?: { text: string; match: boolean }[];
}
interface Turn {
  role: string;
  content: string;
  id: string;
  name: string;
  author: string;
  time: number;
  calls: { name: string; arguments: string }[];
}
interface Peer {
  name: string;
  alive: boolean;
  idle: boolean;
  silent_ms: number | null;
  lag: number;
  carries: boolean;
  trouble: string;
}
interface Device {
  name: string;
  state: string;
  hub: string;
  since_ms: number | null;
  lag: number;
  reason: string;
  reported_ms: number | null;
  held: number;
}

interface ThreadLine {
  path: string;
  thread: string;
  adapter: string;
  scope: string[];
  time_ms: number;
  preview: string;
  branches: number;
  approvals: number;
}
interface ThreadCall {
  id: string;
  name: string;
  arguments: string;
  approval: boolean;
}
interface ThreadMessage {
  role: string;
  text: string;
  id?: string;
  name?: string;
  time_ms?: number;
  calls?: ThreadCall[];
  answers?: string;
  follows?: string;
}

interface Answers {
  apply: object;
  at: { json: unknown };
  branches: { forks: Fork[]; looked_at: number; more: boolean; missing: boolean };
  children: { children: { name: string; type: string }[]; more: boolean };
  create_index: object;
  devices: { summary: Record<string, number>; matching: number; devices: Device[] };
  diff: { differences: Change[] };
  health: { healthy: boolean; reasons: string[]; remarks: string[] };
  hello: { name: string; version: string; time_ms: number };
  history: { events: (PastEvent & { writes: Write[]; undoes?: string; redoes?: string })[]; begins_ms?: number };
  link: object;
  login: { token: string };
  logout: { ended: boolean };
  members: {
    all_members: { name: string; endpoint: string; region: string; life: string }[];
    changes: { time_ms: number; name: string; what: string }[];
  };
  preview_revert: { redone: boolean; cells: number; changes: Change[]; kept: { path: string; reason: string }[] };
  read: { results: ({ type: string; value: any } | null)[]; token: string };
  remove_member: object;
  revert: object;
  search: { hits: SearchHit[] };
  sessions: { sessions: SessionLine[]; looked_at: number; next: string | null };
  spaces: SpacePage & { spaces: { name: string; dormant: boolean }[] };
  status: SpacePage & {
    name: string;
    cluster: string;
    version: string;
    listen: string;
    directory: string;
    storage_error: string;
    storage: { commits: number; writing_ms: number; unwritten_ms: number; file_bytes: number };
    wrong_clocks: string[];
    links_down: string[];
    spaces: {
      name: string;
      durable: boolean;
      dormant: boolean;
      hash: string;
      cells: number;
      touches: number;
      clock: Record<string, number>;
      peers: Peer[];
    }[];
    traffic: { bytes_sent: number; bytes_received: number };
  };
  thread: Pick<ThreadLine, "thread" | "adapter" | "scope"> & {
    messages: ThreadMessage[];
    next: string | null;
    pending: ThreadCall[];
    branch: string;
    branches: { id: string; time_ms: number; abandoned: boolean }[];
    state: { name: string; text: string }[];
    notes: string[];
  };
  threads: { threads: ThreadLine[]; next: string | null };
  download: { data: string; size: number };
  whoami: { name: string; may: string; spaces: string[]; paths: string[] };
  why: { reasons: Reason[]; superseded: Superseded[]; history: boolean };
  writers: { nodes: Record<string, string> };
}
