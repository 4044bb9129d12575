import { Conflict, OutOfReach } from "rejoin";
import { expect, test } from "vitest";
import { useRegions } from "../support/regions.js";

const regions = useRegions();

test("conditions and pops have one winner", async () => {
  const spaces = await regions.spaces();
  expect((await spaces[0].list("jobs").put([1, 2])).exclusive).toBe(false);
  await regions.settle();
  const lock = (t) => {
    t.get("lock").expect(undefined);
    t.get("lock").put(true);
  };
  const locks = await Promise.allSettled(spaces.map((space) => space.transaction(lock)));
  expect(locks.filter(({ value }) => value?.exclusive)).toHaveLength(1);
  expect(locks.filter(({ reason }) => reason instanceof Conflict)).toHaveLength(1);
  const pops = await Promise.all(spaces.map((space) => space.list("jobs").pop(0)));
  expect(pops.map(({ results }) => results[0].value).sort()).toEqual([1, 2]);
});

test("without the owner, a write is refused or marked", async () => {
  const [a, b] = await regions.spaces({ exclusive: "required" });
  expect((await a.list("jobs").put([1, 2])).exclusive).toBe(true);
  await regions.partition();
  await expect(b.list("jobs").pop(0)).rejects.toMatchObject({ code: "busy" });
  const receipt = await b.transaction((t) => t.list("jobs").pop(0), { exclusive: "preferred" });
  expect(receipt).toMatchObject({ results: [{ value: 1 }], exclusive: false });
});

test("a take fetches rights, and its refusal gives the reason", async () => {
  const [a, b] = await regions.spaces();
  await a.boundedCounter("seats").add(100);
  await regions.settle();
  const seats = b.boundedCounter("seats");
  await seats.take(10);
  await expect(seats.take(91)).rejects.toMatchObject({ name: "RejoinError", code: "out_of_range" });
  await regions.partition();
  await expect(seats.take(90)).rejects.toThrow(OutOfReach);
});
