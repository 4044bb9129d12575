// Creates the rights of paused checkpoints that were stored without one.
//
// Conditions hold on one node only, so two callers could each create a right. A caller therefore announces itself,
// exchanges all writes with all members, and continues only if it then sees no other announcement. Of two callers, at
// least one sees the other, or all that the other has written.
import { START } from "@langchain/langgraph";
import { ERROR, INTERRUPT, RESUME, TASKS } from "@langchain/langgraph-checkpoint";
import type { Operation } from "../../data/ref.js";
import { RejoinError, Timeout } from "../../errors.js";
import { randomId } from "../../json.js";
import { assign, batches, remove, unlessExists } from "../../operations.js";
import type { Space } from "../../space.js";
import {
  commandTask,
  keyOf,
  originOf,
  parseEntries,
  parseRecord,
  partsOf,
  Paths,
  pendingWrites,
  type Step,
  still,
  type Stored,
} from "./layout.js";
import { catchUp } from "./pruning.js";
import { rightCreation } from "./rights.js";

const callers = "/creating_rights";
const announcementMs = 120_000;
const threadsPerRound = 16;
const triggers = [START, "branch:", "join:", "start:"]; // the channels that schedule a graph's nodes
const noRight = "no right to resume was created";

/** Returns the threads that got a right. It needs no other node if none lacks one. */
export async function createRights(space: Space, threads: string[]): Promise<string[]> {
  const lacking: string[] = [];
  for await (const found of withoutRight(space, threads)) lacking.push(...found.keys());
  if (!lacking.length) return [];
  const own = `${callers}/register:${randomId()}`;
  const renewal: Operation = { op: "expire", path: own, in_ms: announcementMs };
  await space.apply([assign(own, true), renewal], { wait: "durable" });
  try {
    const absent = await catchUp(space, noRight);
    if (absent.length) {
      const advice = "retry when it is reachable, or remove it from the cluster";
      throw new Timeout(
        "timeout",
        `${noRight}: ${absent.join(", ")} does not respond and may already have one; ${advice}`,
      );
    }
    const [count] = await space.read({ path: callers, as: "size" });
    if (count !== 1) {
      const reason = `another call is creating rights, or was interrupted in the last ${announcementMs / 1000} s`;
      throw new RejoinError("busy", `${noRight}: ${reason}; retry`);
    }
    const created: string[] = [];
    for await (const found of withoutRight(space, lacking)) {
      for (const batch of batches([renewal, ...[...found.values()].flat()])) {
        await space.apply(batch, { if: [{ path: own, equals: true }], wait: "durable" });
      }
      created.push(...found.keys());
    }
    return created;
  } finally {
    await space.apply([remove(own)], { wait: "durable", idempotent: true }).catch(() => undefined); // it expires
  }
}

/** For a few threads at a time, the operations that create their rights. */
async function* withoutRight(space: Space, threads: string[]): AsyncGenerator<Map<string, Operation[]>> {
  for (let at = 0; at < threads.length; at += threadsPerRound) {
    const some = threads.slice(at, at + threadsPerRound);
    const found = await Promise.all(some.map(async (name) => [name, await creations(space, new Paths(name))] as const));
    yield new Map(found.filter(([, operations]) => operations.length));
  }
}

async function creations(space: Space, paths: Paths): Promise<Operation[]> {
  const prefix = keyOf("");
  const names = await space.read({ path: paths.ends, prefix, as: "names" }, { path: paths.resumes, as: "names" });
  const [ends = [], withRight = []] = names as [string[]?, string[]?];
  const operations: Operation[] = [];
  for (const key of ends.filter((end) => !withRight.includes(originOf(partsOf(end)[1])))) {
    const [text, log] = (await space.read(paths.checkpoint(key), paths.entries(key))) as [string?, string[]?];
    const record = text ? parseRecord(text) : undefined;
    if (!record || !waits({ record, entries: parseEntries(log) })) continue;
    const [history = {}] = (await space.read({ path: paths.checkpoints, prefix })) as [Record<string, string>?];
    if (Object.values(history).some((each) => continues(parseRecord(each), record))) continue;
    operations.push({
      op: "when",
      if: [{ path: paths.end(key), exists: true }, still({ path: paths.entries(key), as: "size" }, log?.length)],
      ops: [unlessExists(paths.resume(record.id), rightCreation(paths, record.id))],
    });
  }
  return operations;
}

/** False if the run has finished, or has received an answer and stopped before it paused. */
function waits({ record, entries }: Step): boolean {
  const writes = pendingWrites(entries);
  const tasksOf = (channel: string): string[] => writes.filter((w) => w.channel === channel).map((w) => w.task);
  const [asked, failed, answered] = [tasksOf(INTERRUPT), tasksOf(ERROR), tasksOf(RESUME)];
  if (asked.length) {
    const isOpen = (task: string): boolean => !writes.some((write) => write.task === task && write.index >= 0);
    const isUnderWay = answered.length > 0 && answered.every((task) => task === commandTask);
    return asked.some(isOpen) && !asked.some((task) => failed.includes(task)) && !isUnderWay;
  }
  return Object.entries(record.values).some(([name, ref]) =>
    name === TASKS ? !Array.isArray(ref) || ref.length > 1 : triggers.some((start) => name.startsWith(start)),
  );
}

/** A merge leaves an alias as an end, although another node has resumed the original. */
function continues({ id, parents }: Stored, end: Stored): boolean {
  const origin = originOf(end.id);
  return parents.length === 1 && originOf(parents[0]!) === origin && originOf(id) !== origin;
}
