"""The memory that a node returns to the system when it comes to rest."""

from random import Random

from real_nodes import Node, wait_until

KEYS = 100_000
HEAP_BYTES_PER_KEY_MAX = 470


def test_packing_many_small_keys_returns_their_pages(tmp_path):
    random = Random(1)
    with Node(tmp_path, "a", '[[spaces]]\nname = "s"\n') as node:
        for first in range(0, KEYS, 100):
            ops = [
                {"op": "set", "path": f"/key-{key:016}", "value": random.randbytes(50).hex()}
                for key in range(first, first + 100)
            ]
            node.ask("apply", space="s", ops=ops, wait={"durable": True})
        wait_until(lambda: node.memory("RssAnon") < KEYS * HEAP_BYTES_PER_KEY_MAX, "a smaller heap")
