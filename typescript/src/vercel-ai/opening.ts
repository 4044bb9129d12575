// Stores what a request adds to a chat, and prepares the messages for the model.
import type { UIMessage } from "ai";
import { same } from "../equality.js";
import { hasCode, OutOfReach } from "../errors.js";
import { sleep } from "../http/retry.js";
import { randomId } from "../json.js";
import { lagMsMax } from "./chat-space.js";
import type { Content } from "./chunks.js";
import { type Answer, last, merged, messagesOf, shown, type Turn, turnsOf, withLast } from "./conversation.js";
import type { Entry, Parts, Start } from "./layout.js";
import { type Call, closed, isPending, withUnknownOutcome } from "./parts.js";
import { Recording } from "./recording.js";
import { type ChatRequest, isAhead, outdated, type Plan, planFor, Refusal } from "./request.js";
import { type Snapshot, stopping, type StoredChat } from "./stored-chat.js";

const lagPollMs = 50;

export interface Run {
  start: Start;
  /** The answer before the run's chunks. */
  base: Content;
  messages: UIMessage[];
  recording: Recording;
}

export async function openRun(chat: StoredChat, request: ChatRequest, leaseMs: number): Promise<Run> {
  const snapshot = await caughtUp(chat, request);
  const plan = await planFor(request, snapshot);
  const start: Start = { type: "start", run: randomId(), turn: plan.turn, answer: plan.answer, parts: plan.parts };
  const after = (entries: Entry[]): Promise<Turn[]> => turnsOf([...snapshot.entries, ...entries], snapshot.progress);
  const planned = await after(plan.entries);
  const entries = [...plan.entries, ...moves(planned, plan), ...(await cancellations(chat, planned, plan))];
  const turns = await after(entries);

  const answer = answersIn(turns).find(({ id }) => id === plan.answer);
  const base = { parts: merged(answer?.parts ?? [], plan.parts), metadata: answer?.metadata };
  const rights = plan.parts.flatMap(([ref]) => rightOf(chat, answer!, ref) ?? []);
  const remaining = new Set(liveRuns(turns));
  const replaced = liveRuns(snapshot.turns).filter((run) => !remaining.has(run));
  const opening = [...chat.additions([...entries, start], turns), ...stopping(replaced, "stop")];
  const recording = new Recording(chat, start.run, opening, leaseMs);
  await recording.begin(rights).catch((error: unknown) => {
    if (!(error instanceof OutOfReach)) throw hasCode(error, "out_of_range") ? outdated() : error;
    throw new Refusal(503, "The node that asked for this approval is unreachable. Try again later.");
  });
  return { start, base, messages: promptOf(turns, plan, base.parts), recording };
}

/** Behind a load balancer, a request can overtake the replication of the previous answer. */
async function caughtUp(chat: StoredChat, request: ChatRequest): Promise<Snapshot> {
  for (const end = performance.now() + lagMsMax; ; await sleep(lagPollMs)) {
    const snapshot = await chat.read();
    if (!isAhead(request, snapshot) || performance.now() >= end) return snapshot;
  }
}

/** Makes the order that the user saw permanent, with the run's turn last. */
function moves(turns: Turn[], { turn }: Plan): Entry[] {
  const keys = last(shown(turns), ({ key }) => key === turn).map(({ key }) => key);
  if (
    same(
      keys,
      turns.map(({ key }) => key),
    )
  )
    return [];
  const pending = turns.filter(({ answers }) => answers.some(({ parts }) => parts.some(([, part]) => isPending(part))));
  return [{ type: "move", keys: [...pending.map(({ key }) => key), turn] }];
}

/** Closes the pending calls that the request passes over. Only a call whose right this spends has certainly not run. */
async function cancellations(chat: StoredChat, turns: Turn[], plan: Plan): Promise<Entry[]> {
  const answered = new Map(plan.parts);
  const entries: Entry[] = [];
  for (const { key, answers } of turns) {
    for (const answer of answers.filter(({ live }) => !live)) {
      const parts: Parts = [];
      for (const [ref, part] of answer.parts.filter(([ref, part]) => isPending(part) && !answered.has(ref))) {
        const isCancelled = await spends(chat, rightOf(chat, answer, ref));
        parts.push(isCancelled ? closed([[ref, part]])[0]! : [ref, withUnknownOutcome(part as Call)]);
      }
      if (!parts.length) continue;
      const run = randomId();
      entries.push({ type: "start", run, turn: key, answer: answer.id, parts: [] }, { type: "end", run, parts });
    }
  }
  return entries;
}

async function spends(chat: StoredChat, right: string | undefined): Promise<boolean> {
  try {
    if (right) await chat.spend([right]);
    return !!right;
  } catch (error) {
    if (hasCode(error, "out_of_range")) return false;
    throw error;
  }
}

/** Ends with the question, or with the calls that the run continues. Calls that are under way have unknown outcomes. */
function promptOf(turns: Turn[], plan: Plan, base: Parts): UIMessage[] {
  const settled = (answer: Answer): Answer => {
    if (answer.id === plan.answer) return { ...answer, parts: base };
    return answer.live ? { ...answer, parts: closed(answer.parts) } : answer;
  };
  const prompt = turns.map((turn) => ({
    ...turn,
    answers: turn.key === plan.turn && !base.length ? [] : turn.answers.map(settled),
  }));
  const continued = new Map(plan.parts.length ? plan.parts : base.slice(-1));
  return structuredClone(messagesOf(withLast(prompt, (_, ref) => continued.has(ref))));
}

function rightOf({ paths }: StoredChat, { mints }: Answer, ref: string): string | undefined {
  const mint = mints.get(ref);
  return mint && paths.right(mint, ref);
}

function answersIn(turns: Turn[]): Answer[] {
  return turns.flatMap(({ answers }) => answers);
}

function liveRuns(turns: Turn[]): string[] {
  return answersIn(turns).flatMap(({ live }) => live?.run ?? []);
}
