"""Exclusive writes on real nodes: through any node, in partitions, and when the owner goes."""

from concurrent.futures import ThreadPoolExecutor

import many_spaces
import pytest
from hubs import error_of, output_of, rejoin
from real_nodes import put, wait_until

PATIENT = "exchange_interval_ms = 100\nexclusive.wait_ms = 60000\n"
IMPATIENT = "exchange_interval_ms = 100\nexclusive.wait_ms = 300\n"
POP = {"op": "pop", "path": "/jobs", "index": 0}


def start(fleet, names, keys, space=""):
    nodes = [fleet.add(name, keys, space=space) for name in names]
    fleet.meet()
    nodes[0].write(put("/jobs", list(range(30))))
    fleet.agree()
    return nodes


def pop(node, space="s"):
    """Retries until the node owns the space."""

    def attempt():
        answer = node.answer("apply", space=space, ops=[POP], exclusive="required")
        assert answer["ok"] or answer["error"]["code"] == "busy", answer
        return answer.get("results")

    return wait_until(attempt, f"ownership on {node.name}")[0]["value"]


def is_refused(node):
    return node.try_write(POP, exclusive="required").get("error", {}).get("code") == "busy"


@pytest.mark.parametrize("keys", ["", 'memory_max = "64MB"\n'], ids=["default", "memory_max"])
def test_workers_on_two_nodes_never_win_the_same_thing(fleet, keys):
    nodes = start(fleet, "ab", PATIENT + keys)
    nodes[0].write(*({"op": "plan", "session": "s", "step": str(n)} for n in range(10)))
    fleet.agree()

    def work(node, number):
        free = [{"path": f"/locks/{number}", "exists": False}]
        lock = node.try_write(put(f"/locks/{number}", node.name), **{"if": free})
        step = {"session": "s", "step": str(number), "worker": node.name}
        claim = node.try_write({"op": "claim", **step, "for_ms": 600_000})
        popped = node.write(POP)
        assert lock["exclusive"] and popped["exclusive"]
        return lock["ok"], claim["ok"], popped["results"][0]["value"]

    with ThreadPoolExecutor() as pool:
        for number in range(10):
            locks, claims, jobs = map(
                sorted, zip(*pool.map(work, nodes, [number] * 2), strict=True)
            )
            assert (locks, claims) == ([False, True], [False, True])
            assert jobs == [2 * number, 2 * number + 1]
    fleet.agree()
    assert "rejoin.owner" not in nodes[0].get()
    assert sum(node.metric("rejoin_ownership_transfers_total") for node in nodes) > 0
    assert sum(node.metric("rejoin_nonexclusive_writes_total") for node in nodes) == 0


def test_in_a_partition_only_the_owner_writes_exclusively(fleet):
    a, b = start(fleet, "ab", IMPATIENT)
    assert pop(a) == 0
    fleet.agree()
    b.ask("link", peer="a", up=False)
    assert is_refused(b)
    assert len(b.get("/jobs")) == 29
    preferred = b.write(POP)
    assert (preferred["results"], preferred["exclusive"]) == ([{"value": 1}], False)
    assert b.metric("rejoin_nonexclusive_writes_total") == 1
    assert "exclusive" not in b.write(put("/plain", 1))
    assert pop(a) == 1
    b.ask("link", peer="a", up=True)
    assert pop(b) == 2


def test_the_config_sets_the_rule_of_a_space_and_a_request_overrides_it(fleet):
    rules = 'exclusive.required = ["s"]\nexclusive.local = ["*"]\n'
    a, b = start(fleet, "ab", IMPATIENT + rules, space='[[spaces]]\nname = "cache"')
    assert pop(a) == 0
    b.ask("link", peer="a", up=False)
    assert b.try_write(POP)["error"]["code"] == "busy"
    b.write(put("/plain", 1))
    b.write(POP, exclusive="local")
    for node in a, b:
        answer = node.ask("apply", space="cache", ops=[put("/jobs", [1]), POP])
        assert not answer.get("exclusive")
        assert node.metric("rejoin_nonexclusive_writes_total") == 0


def test_a_stopping_node_hands_over_awake_and_dormant_spaces(fleet):
    a, b = start(fleet, "ab", IMPATIENT + many_spaces.DORMANCY, space='[[carry]]\nspaces = "t*"')
    a.ask("open", space="t")
    a.ask("apply", space="t", ops=[put("/jobs", [0, 1])])
    wait_until(lambda: "t" in b.hashes(), "the space on b")
    assert pop(a, "t") == 0
    many_spaces.wait_for_dormancy(a)
    assert pop(a) == 0
    a.stop()
    assert (pop(b), pop(b, "t")) == (1, 1)


def test_a_killed_owner_resumes_after_its_restart(fleet):
    a, b = start(fleet, "ab", IMPATIENT)
    assert pop(a) == 0
    a.kill()
    assert is_refused(b)
    a.start()
    assert [pop(a), pop(b)] == [1, 2]


def test_a_space_is_reclaimed_from_an_owner_that_is_gone(fleet):
    a, b = start(fleet, "ab", IMPATIENT + "peer_timeout_ms = 1500\n")
    assert pop(a) == 0
    fleet.agree()
    a.kill()
    wait_until(lambda: not b.space()["peers"][0]["alive"], "the timeout")
    assert is_refused(b)
    reclaim = ["reclaim", "--config", b.config_file, "--space", "s", "--ownership"]
    assert "--yes" in error_of(rejoin(*reclaim))
    assert is_refused(b)
    output_of(rejoin(*reclaim, "--yes"))
    assert pop(b) == 1
    a.start()
    fleet.agree()
    assert [pop(a), pop(b)] == [2, 3]


def test_the_others_take_over_the_spaces_of_a_removed_member(fleet):
    a, b, c = start(fleet, "abc", IMPATIENT)
    assert pop(c) == 0
    fleet.agree()
    c.kill()
    assert is_refused(a)
    a.ask("remove_member", member="c")
    assert [pop(b), pop(a), pop(b)] == [1, 2, 3]
