"""Release 0.1.1 cannot read sorted sets: as a member, joining later, or in a downgrade."""

import pytest
from fleet import Fleet
from real_nodes import PROGRAM, wait_until

QUICK = "exchange_interval_ms = 200\npeer_timeout_ms = 60000\n"
ASSIGNMENT = {"op": "set_score", "path": "/board", "member": "ann", "score": 1}
AS_JSON = {"$sorted_set": [{"member": "ann", "score": 1}]}
CREATIONS = [
    ASSIGNMENT,
    {"op": "add_score", "path": "/board", "member": "ann"},
    {"op": "create", "path": "/sorted_set:board"},
    {"op": "push", "path": "/list:nested", "value": {"board": AS_JSON}},
]


def assign_once_supported(node):
    wait_until(lambda: node.try_write(ASSIGNMENT)["ok"], "a sorted set")


@pytest.mark.parametrize("links", ["", "[overlay]"], ids=["peers", "overlay"])
def test_none_is_created_until_all_members_are_upgraded(
    fleet: Fleet, second_release: str, links: str
) -> None:
    old, new = fleet.add("old", QUICK + links, second_release), fleet.add("new", QUICK + links)
    new.write({"op": "add", "path": "/n"}, wait={"peers": 1})
    requests = [{"ops": [operation]} for operation in CREATIONS]
    for request in [*requests, {"ops": [ASSIGNMENT], "defaults": True}]:
        refusal = new.answer("apply", space="s", **request)["error"]
        assert refusal["code"] == "unsupported_version"
        assert "'old'" in refusal["message"]
    assert "sorted sets" not in new.health("remarks")
    new.write({"op": "add", "path": "/n"})
    fleet.agree()

    old.stop()
    new.stop()
    new.start()
    assert not new.try_write(ASSIGNMENT)["ok"]
    old.start_as(PROGRAM)
    assign_once_supported(new)
    fleet.agree()
    assert old.get() == {"n": 2, "board": AS_JSON}


def test_a_released_node_that_joins_later_is_named_and_loses_nothing(
    fleet: Fleet, second_release: str
) -> None:
    new = fleet.add("new", QUICK + "[overlay]")
    assign_once_supported(new)
    old = fleet.add("old", QUICK + "[overlay]", second_release)
    wait_until(lambda: "not supported by old" in new.health("remarks"))
    old.write({"op": "add", "path": "/n"}, wait={"peers": 1})
    new.write({"op": "add_score", "path": "/board", "member": "ann"})
    assert old.get() == {"n": 1}

    old.stop()
    old.start_as(PROGRAM)
    fleet.agree()
    assert old.get() == {"n": 1, "board": {"$sorted_set": [{"member": "ann", "score": 2}]}}
    wait_until(lambda: not new.health("remarks"))


@pytest.mark.parametrize("to", ["2", "3"])
def test_a_store_with_one_is_not_downgraded(fleet: Fleet, to: str) -> None:
    node = fleet.add("alone", QUICK)
    assign_once_supported(node)
    node.stop()
    refusal = node.refusal("--downgrade", "--store-format", to)
    assert "contains a sorted set, /sorted_set:board" in refusal
    node.start()
    assert node.get() == {"board": AS_JSON}
