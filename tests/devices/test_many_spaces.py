"""Limits that apply to each space do not add up to more than a node's memory."""

import random

import pytest
from real_nodes import Node, put, wait_until

TURN_BYTES = 20_000


@pytest.mark.parametrize(("spaces", "memory_mb"), [(4, 64), (300, 96)])
def test_a_node_holds_more_than_its_memory_and_fills_a_peer(tmp_path, spaces, memory_mb):
    config = f'memory_max = "{memory_mb}MB"\n[[carry]]\nspaces = "tenant-*"\n'
    generator = random.Random(1)
    with Node(tmp_path, "a", config) as a, Node(tmp_path, "b", config) as b:
        for number in range(spaces):
            a.ask("open", space=f"tenant-{number}")
        for number in range(memory_mb * 1_100_000 // TURN_BYTES):
            turn = {"role": "user", "content": generator.randbytes(TURN_BYTES // 2).hex()}
            ops = [{"op": "turn", "session": f"s{number}", "turn": turn}]
            a.ask("apply", space=f"tenant-{number % spaces}", ops=ops, wait={"durable": True})
        b.dial(a)
        wait_until(lambda: b.hashes() == a.hashes())
        assert max(node.memory("VmHWM") for node in (a, b)) < memory_mb * 1_000_000


def test_caches_and_code_give_way_before_writes_are_refused(tmp_path):
    """The awake spaces, the cell cache and the code do not fit together at their full sizes."""
    config = 'memory_max = "56MB"\n[[carry]]\nspaces = "tenant-*"\nhistory = "full"\n'
    generator = random.Random(1)
    with Node(tmp_path, "a", config) as a, Node(tmp_path, "b", config) as b:
        b.dial(a)
        full_size = a.metric("rejoin_cache_limit_bytes")

        def write(space):
            ops = [put("/note", generator.randbytes(4000).hex())]
            answer = a.answer("apply", space=space, ops=ops, wait={"peers": 1})
            assert answer["ok"] or answer["error"]["code"] == "busy", answer
            return answer["ok"]

        for number in range(600):
            space = f"tenant-{number}"
            a.ask("open", space=space, history="none")
            wait_until(lambda space=space: write(space), "room")
        assert a.metric("rejoin_cache_limit_bytes") < full_size
        assert b.hashes() == a.hashes()
        for node in a, b:
            assert "its memory_max of" not in node.log()
            assert node.memory("VmHWM") < 56_000_000


def test_a_new_node_opens_spaces_no_faster_than_their_state_arrives(tmp_path):
    config = 'memory_max = "64MB"\nexchange_interval_ms = 400\n[[carry]]\nspaces = "tenant-*"\n'
    spaces = [f"tenant-{number}" for number in range(1500)]
    generator = random.Random(1)
    with Node(tmp_path, "a", config) as a, Node(tmp_path, "b", config) as b:

        def write(space):
            ops = [put("/note", generator.randbytes(TURN_BYTES).hex())]
            a.ask("open", space=space)
            wait_until(lambda: a.answer("apply", space=space, ops=ops)["ok"], "room")

        def has_caught_up():
            for node in a, b:
                assert "its memory_max of" not in node.log()
                assert node.memory("VmHWM") < 64_000_000
            return b.metric("rejoin_spaces_filling") == 0 and b.hashes() == a.hashes()

        for space in spaces:
            write(space)
        a.stop()  # it then has no recent events to send
        a.start()
        b.dial(a)
        wait_until(has_caught_up)
