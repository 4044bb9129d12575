import { RejoinSession } from "rejoin/openai-agents";
import { expect, test } from "vitest";
import { useRegions } from "./support/regions.js";

const regions = useRegions();
const user = (content) => ({ type: "message", role: "user", content });

test("sessions on separate views of a client remember what the other removed", async () => {
  const spaces = await regions.spaces();
  const sessionOf = (space) => new RejoinSession("trip", space.scoped("trip"));
  await sessionOf(spaces[0]).addItems([user("dropped"), user("kept")]);
  await regions.partition();
  for (const space of spaces) {
    await sessionOf(space).clearSession();
    await sessionOf(space).addItems([user("kept")]);
  }
  await regions.heal();
  expect(await sessionOf(spaces[0]).getItems()).toEqual([user("kept")]);
});
