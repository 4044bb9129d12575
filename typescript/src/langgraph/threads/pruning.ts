// Removes the old checkpoints of a thread.
//
// Another node may be writing a checkpoint that shares values with one that is removed here. So values are removed in
// a second step, once the peers have seen the first removal and the new stamp. From then on, writers send every value
// that no remaining checkpoint has.
import type { CheckpointMetadata } from "@langchain/langgraph-checkpoint";
import type { Condition, Query } from "../../data/ref.js";
import { hasCode, Timeout, Unavailable } from "../../errors.js";
import { randomId, type Value } from "../../json.js";
import { assign, batches, remove } from "../../operations.js";
import type { Space } from "../../space.js";
import {
  isSingleCall,
  keyOf,
  originOf,
  parseEntries,
  parseRecord,
  partsOf,
  Paths,
  refsIn,
  type Stored,
} from "./layout.js";
import type { Reader } from "./reader.js";
import { namesIn } from "./values.js";

const peerTimeoutMs = 5000;
const membersTimeoutMs = 30_000; // a stability round crosses the cluster three times

type Records = Map<string, Stored & { decoded: CheckpointMetadata | undefined }>;

export async function prune(reader: Reader, threads: string[]): Promise<void> {
  const absent = threads.length ? await catchUp(reader.space) : [];
  if (absent.length) {
    const message =
      `nothing was pruned: ${absent.join(", ")} does not respond and may have branches that need the older ` +
      "checkpoints; retry when it is reachable, or remove it from the cluster";
    throw new Timeout("timeout", message);
  }
  const unused = new Map<string, string[]>();
  for (const thread of threads) {
    await dropCheckpoints(reader, thread);
    const [names] = await unusedValues(reader, thread);
    if (names.length) unused.set(thread, names);
  }
  // Values that remain in doubt stay until the next call.
  try {
    if (!unused.size || (await catchUp(reader.space)).length) return;
  } catch (error) {
    if (error instanceof Unavailable) return;
    throw error;
  }
  for (const [thread, before] of unused) {
    const paths = new Paths(thread);
    const [names, unchanged] = await unusedValues(reader, thread);
    const still = new Set(names);
    const places = before.filter((name) => still.has(name)).map((name) => paths.value(name));
    try {
      await removeAll(reader.space, paths, places, unchanged);
    } catch (error) {
      // The conditions for a long thread can exceed a small node's request size limit.
      if (!hasCode(error, "conflict", "limit_exceeded")) throw error;
    }
  }
}

async function dropCheckpoints(reader: Reader, thread: string): Promise<void> {
  const paths = new Paths(thread);
  const names = (path: string): Query => ({ path, as: "names" });
  const queries = [paths.checkpoints, names(paths.ends), names(paths.reruns), names(paths.resumes)];
  const [texts = {}, allEnds = [], reruns = [], resumes = []] = (await reader.space.read(...queries)) as [
    Record<string, string>?,
    ...(string[] | undefined)[],
  ];
  const records: Records = new Map();
  for (const [key, text] of Object.entries(texts)) {
    const record = parseRecord(text);
    records.set(key, { ...record, decoded: (await reader.codec.decode(record.metadata)) as CheckpointMetadata });
  }
  const ends = allEnds.filter((key) => records.has(key));
  const finished = finishedCalls(records, ends);
  const live = ends.filter((key) => !finished.has(partsOf(key)[0]));
  const kept = needed(records, live);
  const origins = new Set([...kept].map((key) => originOf(partsOf(key)[1])));
  const places = [
    ...ends.filter((key) => !kept.has(key)).map((key) => paths.end(key)),
    ...[...records.keys()].flatMap((key) =>
      kept.has(key) ? [] : [paths.entries(key), paths.checkpoint(key), paths.label(key)],
    ),
    ...reruns.filter((key) => !kept.has(key)).map((key) => paths.rerun(key)),
    ...resumes.filter((origin) => !origins.has(origin)).map((origin) => paths.resume(origin)),
  ];
  await removeAll(reader.space, paths, places, []);
}

/** The namespaces of single subgraph calls that the root graph has moved past. */
function finishedCalls(records: Records, ends: string[]): Set<string> {
  const endRecords = ends.map((key) => records.get(key)!);
  const [head, ...others] = endRecords.filter((record) => !record.namespace);
  if (!head || others.length) return new Set();
  const isFinished = (caller: string | undefined): boolean =>
    // A running graph can store a subgraph's checkpoint before that of its caller.
    !!caller && (records.has(keyOf("", caller)) || caller < head.rank) && originOf(caller) !== originOf(head.id);
  const calls = endRecords.filter((record) => isSingleCall(record.namespace));
  const finished = new Set(calls.map((record) => record.namespace));
  for (const record of calls) if (!isFinished(record.decoded?.parents?.[""])) finished.delete(record.namespace);
  return finished;
}

/** The ends, the ancestors from which their delta channels are built, and everything that a merge may need. */
function needed(records: Records, ends: string[]): Set<string> {
  const counters = [...records.values()].map((record) => record.decoded?.counters_since_delta_snapshot ?? {});
  const deltaChannels = [...new Set(counters.flatMap(Object.keys))];
  const keys = new Set<string>();
  const seen = new Set<string>();
  for (const end of ends) {
    const [namespace] = partsOf(end);
    if (seen.has(namespace)) for (const key of records.keys()) if (key.startsWith(keyOf(namespace))) keys.add(key);
    seen.add(namespace);
    let open = deltaChannels;
    for (let record = records.get(end); record; record = records.get(keyOf(namespace, record.parents[0]))) {
      const { checkpoint, values } = record;
      keys.add(keyOf(namespace, record.id));
      open = open.filter((name) => name in checkpoint.channel_versions && !(name in values));
      if (!open.length) break;
    }
  }
  return keys;
}

/** Returns the names of the values that nothing refers to, and conditions that hold while that stays true. */
async function unusedValues(reader: Reader, thread: string): Promise<[string[], Condition[]]> {
  const paths = new Paths(thread);
  const queries = [paths.checkpoints, paths.writes, paths.values];
  const [texts = {}, logs = {}, cells = {}] = (await reader.space.read(...queries)) as [
    Record<string, string>?,
    Record<string, string[]>?,
    Record<string, string>?,
  ];
  const refs = [
    ...Object.values(texts).flatMap((text) => refsIn({ record: parseRecord(text), entries: [] })),
    ...parseEntries(Object.values(logs).flat()).flatMap((entry) => entry.writes.map((write) => write[2])),
  ];
  const used = namesIn(refs, new Map(Object.entries(cells)));
  const still = (query: Query, found: Value & object): Condition =>
    Object.keys(found).length ? { ...query, equals: found } : { ...query, exists: false };
  const lengths = Object.fromEntries(Object.entries(logs).map(([key, log]) => [key, log.length]));
  const unchanged = [
    still({ path: paths.checkpoints, as: "names" }, Object.keys(texts)),
    still({ path: paths.writes, each: { path: "/", as: "size" } }, lengths),
  ];
  return [Object.keys(cells).filter((name) => !used.has(name)), unchanged];
}

/** Changes the stamp with each commit. A full node accepts only removals, so there it removes the stamp. */
async function removeAll(space: Space, paths: Paths, places: string[], conditions: Condition[]): Promise<void> {
  for (const removals of batches(places.map(remove))) {
    const options = { if: conditions, idempotent: true };
    try {
      await space.apply([...removals, assign(`${paths.stamp}/multi_register:trimmed`, randomId())], options);
    } catch (error) {
      if (!hasCode(error, "limit_exceeded")) throw error;
      await space.apply([...removals, remove(paths.stamp)], options);
    }
  }
}

/** Waits until the members have this node's writes, and this node has theirs. Returns the members that failed. */
export async function catchUp(space: Space, outcome = "nothing was pruned"): Promise<string[]> {
  const { all_members: members } = await space.client.call("members", {});
  const absent = members.filter(({ life }) => life === "dead" || life === "suspected");
  if (absent.length) return absent.map((member) => member.name);
  let node: string | undefined;
  const status = async () => {
    const { name, spaces } = await space.client.statusPage({ prefix: space.name, limit: 1 });
    if (name === (node ??= name)) return spaces.find((each) => each.name === space.name)!;
    const advice = "connect to one node's own URL instead of a load balancer";
    throw new Unavailable("unavailable", `${outcome}, because the requests reached different nodes; ${advice}`);
  };
  await space.token(); // opens it after a restart
  const here = await status();
  // A node that has left is still listed as a peer.
  const replicas = here.peers.filter((peer) => peer.carries && members.some((m) => m.name === peer.name));
  for (const { name } of replicas) {
    try {
      await space.call("wait_receipt", { token: here.token, wait: { peer: name }, timeout_ms: peerTimeoutMs });
      const now = await status();
      for (const [replica, sequence] of Object.entries(now.peers.find((peer) => peer.name === name)?.applied ?? {})) {
        if (sequence <= (now.clock[replica] ?? 0)) continue;
        const dot = { replica, sequence };
        await space.call("wait_receipt", { dot, wait: { durable: true }, timeout_ms: peerTimeoutMs });
      }
    } catch (error) {
      if (error instanceof Timeout) return [name];
      throw error;
    }
  }
  // Other members can have received the space only through these peers.
  const isDirect = (name: string): boolean => name === node || here.peers.some((peer) => peer.name === name);
  if (!replicas.length || members.every(({ name }) => isDirect(name))) return [];
  try {
    return (await space.call("wait_members", { timeout_ms: membersTimeoutMs })).absent;
  } catch (error) {
    if (!hasCode(error, "invalid_argument")) throw error;
    throw new Unavailable("unavailable", `${outcome}, because this node is not a member; connect to a member`);
  }
}
