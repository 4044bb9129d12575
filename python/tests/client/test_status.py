"""The status is read in pages."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

import rejoin
from rejoin._link.status import full_status
from rejoin._link.transport import run_steps

Json = dict[str, Any]
NAMES = [f"t-{number:04}" for number in range(1005)]


def names_in(status: Json) -> list[str]:
    return [space["name"] for space in status["spaces"] if space["name"].startswith("t-")]


@pytest.fixture(scope="module")
def crowded(
    tmp_path_factory: pytest.TempPathFactory, open_node: Callable[..., rejoin.Node]
) -> Iterator[rejoin.Node]:
    folder = tmp_path_factory.mktemp("node")
    with open_node(folder, dormant_after_ms=100, awake_spaces_max=1) as node:
        for name in NAMES:
            node.call("open", space=name)
        yield node


def test_status_has_all_spaces_and_a_page_has_some(
    crowded: rejoin.Node, until: Callable[..., None]
) -> None:
    until(lambda: not names_in(crowded.status_page(awake=True)))
    status = crowded.status()
    assert (names_in(status), status["next"]) == (NAMES, None)
    page = crowded.status_page(prefix="t-1", after="t-1001", limit=2)
    assert (names_in(page), page["next"]) == (NAMES[1002:1004], "t-1003")
    assert page["counters"]["spaces_woken"] == status["counters"]["spaces_woken"]
    assert crowded.space(NAMES[-1]).replica() == status["spaces"][-1]["replica"]
    with pytest.raises(rejoin.InvalidArgument, match="must be an integer"):
        crowded.status_page(limit="many")


def test_pages_of_different_nodes_are_not_combined(crowded: rejoin.Node) -> None:
    def balancer(request: Json) -> Json:
        status = crowded.call(request.pop("command"), **request)
        return status | {"name": "other", "spaces": []} if request.get("after") else status

    assert names_in(run_steps(full_status(), balancer)) == NAMES


def test_status_has_all_spaces_that_only_a_peer_hosts(
    tmp_path: Path, until: Callable[..., None]
) -> None:
    with (
        rejoin.open(tmp_path / "a", name="a", listen="tcp://127.0.0.1:*") as a,
        rejoin.open(tmp_path / "b", name="b", peers={"a": a.endpoint}) as b,
    ):
        for name in NAMES:
            a.call("open", space=name)
        until(lambda: list(b.call("status")["spaces_elsewhere"]) == NAMES)
        assert list(b.status()["spaces_elsewhere"]) == NAMES


def test_a_disposable_node_hands_over_a_dormant_space_beyond_the_first_page(
    tmp_path: Path, until: Callable[..., None]
) -> None:
    with rejoin.open(tmp_path / "a", name="a", listen="tcp://127.0.0.1:*") as a:
        settings = {"peers": {"a": a.endpoint}, "dormant_after_ms": 100, "awake_spaces_max": 1}
        with rejoin.open(tmp_path / "b", name="b", disposable=True, **settings) as b:
            for name in NAMES:
                b.call("open", space=name)
            heir = a.space(NAMES[-1])
            b.space(NAMES[-1]).bounded_counter("stock").add(5)
            until(lambda: not names_in(b.status_page(awake=True)))
        assert heir.bounded_counter("stock").rights().here == 5
