"""Backups in S3 of a node whose spaces are dormant."""

from backed_up import URL, BackedUp, now
from real_nodes import put, wait_until

SLEEPY = "dormant_after_ms = 100\nawake_spaces_max = 1\n"
NAMES = [f"t{number}" for number in range(8)]


def counters(node: BackedUp) -> tuple[int, int]:
    all_counters = node.ask("status")["counters"]
    return all_counters["spaces_suspended"], all_counters["spaces_woken"]


def upload_when_dormant(node: BackedUp, spaces: int) -> str:
    wait_until(lambda: (both := counters(node))[0] - both[1] == spaces, "dormancy")
    return node.upload()[1]


def events(node: BackedUp, space: str) -> int:
    return len(node.ask("history", space=space, path="/k")["events"])


def test_a_point_in_time_wakes_only_the_spaces_that_changed(make_node) -> None:
    node = make_node("a", SLEEPY).start()
    for name in NAMES:
        node.ask("open", space=name, history="full")
        node.write(put("/k", 0), space=name)
    first, first_hashes = upload_when_dormant(node, len(NAMES)), node.hashes()
    node.ask("open", space="new", history="full")
    for name in ("t1", "t2", "new"):
        node.write(put("/k", 1), space=name)
    point, hashes = now(), node.hashes()
    for name in ("t2", "t3"):
        node.write(put("/k", 2), space=name)
    upload_when_dormant(node, len(NAMES) + 1)

    node.restore(first)
    assert node.hashes() == first_hashes
    assert [events(node, name) for name in NAMES] == [1] * len(NAMES)

    node.config = "dormant_after_ms = 0\n"  # so that only the queries below change the counters
    node.change()
    node.restore("--at", point, URL)
    assert node.hashes() == hashes
    woken = []
    for name in hashes:
        before = counters(node)
        assert events(node, name) == (2 if name in ("t1", "t2") else 1)
        if counters(node) != before:
            woken.append(name)
    assert set(hashes) - set(woken) == {"t1", "t2", "new"}
    for name in hashes:
        node.write(put("/k", "later"), space=name)
    later = node.hashes()
    node.stop()
    assert node.start().hashes() == later
