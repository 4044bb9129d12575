import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { FlowProducer, Queue, QueueEvents, Relay, Worker } from "bullmq";
import { A, B, synchronize, waitUntil } from "./cluster.js";

/** Returns a Queue, Worker or QueueEvents that is named after the test `t`, and closed when it ends. */
function open(t, Kind, { url = A, ...options } = {}, ...processor) {
  const object = new Kind(t.name, ...processor, { connection: { url }, ...options });
  object.on("error", (error) => assert.fail(error));
  t.after(() => object.close());
  return object;
}

/** Starts a worker on each node. */
const work = (t, processor, options) => [B, A].map((url) => open(t, Worker, { url, ...options }, processor));

function completes(queue, count) {
  return waitUntil(async () => (await queue.getCompletedCount()) >= count, `${count} completed jobs`);
}

const numbers = (length) => Array.from({ length }, (_, index) => index);
const jobs = (length) => numbers(length).map((number) => ({ name: "job", data: { number } }));

test("every node - workers share jobs and run each once", async (t) => {
  const queue = open(t, Queue);
  const seen = [];
  const double = async (job) => {
    seen.push(job.data.number);
    await waitUntil(() => seen.length > 4, "a job on the other worker");
    return job.data.number * 2;
  };
  work(t, double, { concurrency: 4, metrics: { maxDataPoints: 10 } });
  const added = await queue.addBulk(jobs(200));
  await completes(queue, 200);
  assert.deepEqual(
    seen.sort((x, y) => x - y),
    numbers(200),
  );
  assert.equal((await queue.getJob(added[21].id)).returnvalue, 42);
  assert.equal((await queue.getMetrics("completed")).meta.count, 200);
  await waitUntil(async () => (await queue.getWorkersCount()) === 1, "the list of this node's workers");
  assert.equal((await queue.clean(0, 50)).length, 50);
  await queue.obliterate();
  assert.equal(await queue.getCompletedCount(), 0);
});

test("every node - waiting jobs are cleaned and drained", async (t) => {
  const queue = open(t, Queue);
  await queue.addBulk(jobs(30));
  const other = open(t, Queue, { url: B });
  await other.clean(0, 10, "wait");
  assert.equal(await other.count(), 20);
  await queue.drain();
  assert.equal(await queue.count(), 0);
});

test("every node - QueueEvents reports progress, results and failures", async (t) => {
  const queue = open(t, Queue);
  const events = open(t, QueueEvents, { lastEventId: "0" });
  const progress = once(events, "progress");
  open(t, Worker, { url: B }, async (job) => {
    if (job.name === "bad") throw new Error("no luck");
    await job.updateProgress({ percent: 50 });
    await job.log("halfway");
    return { city: "Köln" };
  });
  const good = await queue.add("good", {});
  assert.deepEqual(await good.waitUntilFinished(events), { city: "Köln" });
  assert.deepEqual((await progress)[0], { jobId: good.id, data: { percent: 50 } });
  assert.deepEqual((await queue.getJobLogs(good.id)).logs, ["halfway"]);
  await assert.rejects((await queue.add("bad", {})).waitUntilFinished(events), /no luck/);
});

test("every node - jobs are retried and delayed", async (t) => {
  const queue = open(t, Queue);
  work(t, async (job) => {
    if (job.name === "flaky" && job.attemptsMade < 2) throw new Error("not yet");
    return Date.now();
  });
  const flaky = await queue.add("flaky", {}, { attempts: 3, backoff: { type: "exponential", delay: 20 } });
  const delayed = await queue.add("delayed", {}, { delay: 300 });
  await completes(queue, 2);
  assert.equal((await queue.getJob(flaky.id)).attemptsMade, 3);
  assert.ok((await queue.getJob(delayed.id)).returnvalue >= delayed.timestamp + 300);
});

test("every node - a paused queue resumes by priority, without duplicates", async (t) => {
  const queue = open(t, Queue);
  const order = [];
  await queue.pause();
  await queue.setGlobalConcurrency(1);
  work(t, async (job) => order.push(job.opts.priority));
  for (const priority of [3, 2_000_000, 1, 3, 2]) {
    await queue.add("job", {}, { priority, deduplication: { id: `p${priority}` } });
  }
  await queue.resume();
  await completes(queue, 4);
  assert.deepEqual(order, [1, 2, 3, 2_000_000]);
});

test("every node - a flow's parent gets the results of its children", async (t) => {
  const queue = open(t, Queue);
  const flows = new FlowProducer({ connection: { url: A } });
  t.after(() => flows.close());
  work(t, async (job) =>
    Object.values(await job.getChildrenValues()).reduce((sum, value) => sum + value, job.data.number),
  );
  const children = jobs(5).map((job) => ({ ...job, queueName: t.name }));
  const { job } = await flows.add({ name: "sum", queueName: t.name, data: { number: 100 }, children });
  await completes(queue, 6);
  assert.equal((await queue.getJob(job.id)).returnvalue, 110);
  assert.equal((await queue.getDependencies(job.id, "processed", 0, -1)).items.length, 5);
});

test("every node - job schedulers repeat jobs", async (t) => {
  const queue = open(t, Queue);
  const runs = { interval: 0, cron: 0 };
  work(t, async (job) => runs[job.name]++);
  await queue.upsertJobScheduler("interval", { every: 100 });
  await queue.upsertJobScheduler("cron", { pattern: "* * * * * *" });
  await waitUntil(() => runs.interval >= 3 && runs.cron >= 2, "the repetitions");
  assert.ok(await queue.removeJobScheduler("interval"));
  assert.deepEqual(
    (await queue.getJobSchedulers()).map((scheduler) => scheduler.key),
    ["cron"],
  );
});

test("every node - a rate limit holds jobs back", async (t) => {
  const queue = open(t, Queue);
  await queue.addBulk(jobs(3));
  const start = Date.now();
  work(t, async () => Date.now(), { limiter: { max: 1, duration: 200 } });
  await completes(queue, 3);
  assert.ok(Date.now() - start >= 400);
});

test("every node - the job of a dead worker goes to another", async (t) => {
  const queue = open(t, Queue);
  const { id } = await queue.add("job", {});
  const dead = open(t, Worker, { url: A, lockDuration: 100, stalledInterval: 100 }, null);
  assert.equal((await dead.getNextJob("token")).id, id);
  open(t, Worker, { url: B, stalledInterval: 100 }, async () => "recovered");
  await completes(queue, 1);
  assert.equal((await queue.getJob(id)).stalledCounter, 1);
});

test("every node - a relay delivers messages", async (t) => {
  const [sender, receiver] = [A, B].map((url) => new Relay({ connection: { url } }));
  t.after(() => Promise.all([sender.close(), receiver.close()]));
  const received = [];
  await receiver.subscribe("orders.*", (message) => received.push(message.data));
  await sender.publish("orders.new", { id: 1 });
  await waitUntil(() => received.length, "the message");
  assert.deepEqual(received, [{ id: 1 }]);
});

test("every node - concurrent jobs get different IDs", async (t) => {
  const queues = [A, B].map((url) => open(t, Queue, { url }));
  const added = await Promise.all(numbers(20).map((number) => queues[number % 2].add("job", {})));
  assert.equal(new Set(added.map((job) => job.id)).size, 20);
  await synchronize();
  assert.equal((await queues[0].getWaiting()).length, 20);
});
