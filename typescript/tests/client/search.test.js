import { embedding, NotFound } from "rejoin";
import { expect, test } from "vitest";
import { useRegions } from "../support/regions.js";

const regions = useRegions();
const pathsOf = ({ hits }) => hits.map((hit) => hit.path);

test("an index finds items by fields, words and embeddings, during and after a partition", async () => {
  const [a, b] = await regions.spaces();
  const vector = { path: "/embedding", dimensions: 2 };
  await a.index("notes").create({ path: "/notes/*", fields: { year: "/year" }, text: ["/body"], vector });
  await regions.partition();
  const first = { year: 2n ** 60n, body: "Prefers window seats", embedding: embedding([1, 0]) };
  await a.map("notes").get("a").put(first);
  await b
    .map("notes")
    .get("b")
    .put({ year: 2024, body: "Meets at the café", embedding: [3, 4] });
  const notes = b.index("notes");
  expect(pathsOf(await notes.search())).toEqual(["/notes/b"]);
  await regions.heal();

  expect((await notes.search({ text: "seat" })).hits).toMatchObject([{ path: "/notes/a", value: first }]);
  expect(pathsOf(await notes.search({ filter: { year: { $gt: 2n ** 59n } } }))).toEqual(["/notes/a"]);
  const nearest = await notes.search({ vector: Float32Array.of(0, 1), limit: 1 });
  expect(nearest.hits).toMatchObject([{ path: "/notes/b", score: expect.closeTo(0.8) }]);
  expect(pathsOf(await notes.search({ vector: [0, 1], cursor: nearest.next }))).toEqual(["/notes/a"]);
  expect(await notes.status()).toMatchObject({ state: "ready", items: 2 });
  await notes.drop();
  await expect(notes.search()).rejects.toThrow(NotFound);
});
