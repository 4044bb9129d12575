import { expect, test } from "vitest";
import { useNode } from "../support/regions.js";

const shared = useNode();

test("an empty name is written only through its type", async () => {
  const space = await shared.open();
  const users = space.map("users");
  await users.put({ ada: 1, "": 2 });
  const unnamed = users.get("");
  for (const write of [() => unnamed.put(3), () => unnamed.delete(), () => unnamed.expire(1), () => unnamed.erase()]) {
    await expect(async () => write()).rejects.toThrow("the name is empty");
  }
  expect(await unnamed.value()).toBe(2);
  await users.register("").delete();
  expect(await users.value()).toEqual({ ada: 1 });
});

test("the space itself can be replaced, but not through a path", async () => {
  const space = await shared.open();
  await space.put({ a: 1 });
  await expect(space.apply([{ op: "put", path: "/", value: {} }])).rejects.toThrow("whole space");
  await space.put({ b: 2 });
  expect(await space.value()).toEqual({ b: 2 });
});
