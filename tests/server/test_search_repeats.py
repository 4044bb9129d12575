"""Vector search when half of the embeddings are equal or nearly equal."""

import base64
import random
import struct

import pytest
from real_nodes import put, wait_until

INDEX = {"space": "s", "index": "i"}
COUNT, DIMENSIONS = 2400, 32
EXACT = 10_000  # with so many candidates, the node compares all vectors


class Turns:
    """Even items repeat one of two embeddings, with noise of this size in each number."""

    def __init__(self, node, noise):
        self.node, self.noise, self.draw = node, noise, random.Random(1)
        self.shared = self.around([0] * DIMENSIONS, 1)
        self.repeats = [self.distinct(), self.distinct()]
        self.vectors = {}
        vector = {"path": "/v", "dimensions": DIMENSIONS}
        definition = {"path": "/n/*", "fields": {"k": "/k"}, "vector": vector}
        node.ask("create_index", **INDEX, definition=definition)
        self.write({n: self.distinct() if n % 2 else self.repeated() for n in range(COUNT)})

    def around(self, centre, noise):
        return [self.draw.gauss(number, noise) for number in centre]

    def distinct(self):
        return self.around(self.shared, 1)

    def repeated(self):
        return self.around(self.draw.choice(self.repeats), self.noise)

    def write(self, vectors):
        def item(n, vector):
            packed = base64.b64encode(struct.pack(f"<{DIMENSIONS}f", *vector)).decode()
            return put(f"/n/{n}", {"k": n % 3, "v": {"$bytes": packed}})

        self.node.ask("apply", space="s", ops=[item(*pair) for pair in vectors.items()])
        self.vectors |= vectors

    def delete(self, numbers):
        self.node.ask(
            "apply", space="s", ops=[{"op": "delete", "path": f"/n/{n}"} for n in numbers]
        )
        for n in numbers:
            del self.vectors[n]

    def page(self, vector, **fields):
        return self.node.ask(
            "search", **INDEX, vector=vector, values=False, timeout_ms=60_000, **fields
        )

    def paths(self, vector, **fields):
        return [hit["path"] for hit in self.page(vector, **fields)["hits"]]

    def wait_for_graph(self):
        def is_complete():
            (index,) = self.node.ask("indexes", space="s")["indexes"]
            return index["graph_vectors"] == len(self.vectors)

        self.page(self.shared)
        wait_until(is_complete, "the graph")

    def check_recall(self):
        self.wait_for_graph()
        stored = self.draw.sample([vector for n, vector in self.vectors.items() if n % 2], 10)
        for queries in stored, [self.repeated() for _ in range(4)]:
            for fields in {}, {"filter": {"k": {"$ne": 0}}}:
                found = sum(
                    len({*self.paths(q, **fields)} & {*self.paths(q, candidates=EXACT, **fields)})
                    for q in queries
                )
                assert found >= 0.95 * 10 * len(queries), fields


# Equal, equal after quantization, one group, and slightly too far apart for one group.
@pytest.mark.parametrize("noise", [0, 1e-3, 0.05, 0.2])
def test_recall_holds_after_deletions_and_updates(node, noise):
    turns = Turns(node, noise)
    turns.check_recall()
    turns.delete(range(0, 200, 2))  # among them the first of each group
    turns.write({n: turns.distinct() for n in range(200, 400, 2)})
    turns.write({n: turns.repeated() for n in range(1, 200, 2)})
    turns.check_recall()


def test_pages_list_every_equal_item_also_after_a_restart_or_their_return(node):
    turns = Turns(node, 0)
    repeat = turns.repeats[0]
    equal = [n for n, vector in turns.vectors.items() if vector == repeat]

    def check_pages(numbers):
        turns.wait_for_graph()
        paths, cursor = [], {}
        while len(paths) < len(numbers):
            page = turns.page(repeat, limit=100, **cursor)
            paths += [hit["path"] for hit in page["hits"]]
            cursor = {"cursor": page["next"]}
        assert paths[: len(numbers)] == sorted(f"/n/{n}" for n in numbers)

    check_pages(equal)
    node.stop()
    node.start()
    check_pages(equal)
    turns.delete(equal)
    turns.check_recall()
    turns.write(dict.fromkeys(equal[:30], repeat))
    check_pages(equal[:30])
