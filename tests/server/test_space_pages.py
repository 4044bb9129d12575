"""Commands, metrics and the CLI list spaces in pages, and do not wake them."""

import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from held_writes import SHOP, held_writes
from http_client import HTTP, Client, rule
from many_spaces import DORMANCY, create_spaces, times_woken, wait_for_dormancy
from real_nodes import PATIENCE, PROGRAM, Node, put, wait_until

TENANTS = [f"t-{number:04}" for number in range(1100)]
NAMES = ["a", "ab", "abc", "b", "listed", "memory", *TENANTS, "zé", "zéro"]
RULES = (
    rule("root", "operate")
    + rule("reader", "read")
    + rule("few", "read", "zé* t-109* ab t-1095 t-1099* missing")
)
LISTED = '[[spaces]]\nname = "listed"\n'


@pytest.fixture(scope="module")
def crowded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    config = DORMANCY + "[overlay]\n" + LISTED + RULES + HTTP
    with Node(tmp_path_factory.mktemp("n"), "a", config) as node:
        node.ask("open", space="memory", durable=False)
        create_spaces(node, [name for name in NAMES if name != "memory"])
        yield node


@pytest.fixture
def node(crowded: Node) -> Iterator[Node]:
    """Fails the test if it wakes a space."""
    wait_for_dormancy(crowded)
    before = times_woken(crowded)
    yield crowded
    assert times_woken(crowded) == before


def names_in(page: Any) -> list[str]:
    return [space["name"] for space in page["spaces"]]


def walk(client: Client, command: str, **fields: Any) -> list[list[str]]:
    pages, after = [], ""
    while after is not None:
        page = client.get(command, after=after, **fields)
        pages.append(names_in(page))
        after = page["next"]
    return pages


def run(socket_path: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = [PROGRAM, *arguments, "--socket", str(socket_path)]
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)


def printed_spaces(text: str) -> list[str]:
    return re.findall(r"^space (.+?), ", text, re.MULTILINE)


def samples(node: Node, metric: str) -> dict[str, float]:
    found = re.findall(rf"^{metric}(\{{.*\}})? (.+)$", node.ask("metrics")["text"], re.MULTILINE)
    return {labels: float(value) for labels, value in found}


ALL = sorted([*NAMES, "rejoin.members"])
TOTALS = {"awake": 2, "dormant": len(ALL) - 2}


@pytest.mark.parametrize("command", ["spaces", "status"])
def test_pages_contain_each_space_once(node: Node, client: Client, command: str) -> None:
    assert walk(client, command) == [ALL[:1000], ALL[1000:]]
    assert walk(client, command, prefix="a", limit=2) == [["a", "ab"], ["abc"]]
    assert walk(client, command, prefix="zé", limit=2) == [["zé", "zéro"]]
    assert walk(client, command, prefix="a*") == [[]]
    assert walk(client, command, awake=True, limit=1) == [["memory"], ["rejoin.members"]]
    page = client.post(command, after="listed", limit=3)
    assert [space["dormant"] for space in page["spaces"]] == [False, False, True]
    assert (page["next"], page["totals"]) == (TENANTS[0], TOTALS)


@pytest.mark.parametrize("command", ["spaces", "status"])
def test_a_request_without_paging_fields_returns_all(node: Node, command: str) -> None:
    response = node.ask(command)
    assert (names_in(response), response["next"]) == (ALL, None)
    for limit in 0, -1, 10_001:
        assert node.answer(command, limit=limit)["error"]["code"] == "out_of_range"


def test_a_token_sees_only_its_own_spaces(node: Node) -> None:
    few = Client(node, "few")
    reached = ["ab", *TENANTS[1090:], "zé", "zéro"]
    assert names_in(few.get("spaces")) == reached
    assert walk(few, "spaces", limit=1) == [[name] for name in reached]
    assert walk(few, "spaces", prefix="t-1095") == [["t-1095"]]
    assert walk(few, "spaces", prefix="a") == [["ab"]]
    assert walk(few, "spaces", awake=True) == [[]]
    assert few.get("spaces")["totals"] is None
    everything = Client(node, "reader").get("spaces")
    assert names_in(everything) == NAMES
    assert everything["totals"] == TOTALS | {"awake": 1}


def test_a_backup_learns_the_ephemeral_spaces(node: Node) -> None:
    assert node.ask("hold_files")["ephemeral"] == ["memory"]


def test_held_writes_are_searched_one_page_of_spaces_at_a_time(crowded: Node) -> None:
    wait_for_dormancy(crowded)
    before = times_woken(crowded)
    assert crowded.ask("held", spaces="t-00*7", after="")["next"] is None
    assert times_woken(crowded) - before == 10
    assert crowded.ask("held", spaces="t-*77", after="")["next"] == TENANTS[999]
    assert crowded.ask("held", spaces="t-*77")["next"] is None


def test_the_cli_finds_held_writes_beyond_the_first_page(folder: Path) -> None:
    with held_writes(folder, {"/a": "one", "/b": "two"}, "") as (hub, _):
        create_spaces(hub, [f"a-{number}" for number in range(1000)], write=False)
        assert hub.ask("held", after="")["matching"] == 0
        found = json.loads(run(hub.socket, "held", "list", "--json", "--limit", "1").stdout)
        assert (found["matching"], [write["space"] for write in found["held"]]) == (2, [SHOP])


def test_spaces_elsewhere_are_paged(folder: Path) -> None:
    with Node(folder, "a") as a, Node(folder, "b") as b:
        create_spaces(a, TENANTS, write=False)
        b.ask("open", space="own")
        b.dial(a)
        wait_until(lambda: list(b.ask("status")["spaces_elsewhere"]) == TENANTS, "the offers")
        page = b.ask("status", limit=2)
        assert (names_in(page), page["next"]) == (["own"], None)
        assert (list(page["spaces_elsewhere"]), page["next_elsewhere"]) == (TENANTS[:2], TENANTS[1])
        assert (
            list(json.loads(run(b.socket, "status", "--json").stdout)["spaces_elsewhere"])
            == TENANTS
        )
        assert "t-0500: a" in run(b.socket, "status", "--space", "t-0500").stdout


def test_of_many_dormant_spaces_only_the_configured_ones_have_series(node: Node) -> None:
    assert samples(node, "rejoin_spaces_awake") == {"": TOTALS["awake"]}
    assert samples(node, "rejoin_spaces_dormant") == {"": TOTALS["dormant"]}
    writes = samples(node, "rejoin_space_writes")
    awake = {space["name"] for space in node.ask("spaces", awake=True)["spaces"]}
    assert writes.keys() == {f'{{space="{name}"}}' for name in {"listed", *awake}}
    assert writes['{space="listed"}'] > 0


def test_few_spaces_keep_their_series_while_dormant(folder: Path) -> None:
    config = DORMANCY + "exchange_interval_ms = 50\npeer_timeout_ms = 500\n" + LISTED
    with Node(folder, "a", config) as a, Node(folder, "b", config) as b:
        a.dial(b)
        a.ask("apply", space="listed", ops=[put("/k", 1)], wait={"peer": "b"}, timeout_ms=60_000)
        b.kill()
        create_spaces(a, TENANTS[:130])
        wait_for_dormancy(a)
        wait_until(lambda: samples(a, "rejoin_peer_up") == {'{peer="b"}': 0}, "the peer's timeout")
        lags = samples(a, "rejoin_peer_lag_writes")
        assert all(lags[f'{{space="{name}",peer="b"}}'] > 0 for name in TENANTS[:130])


def test_health_names_only_a_few_unacknowledged_spaces(folder: Path) -> None:
    with Node(folder, "a", "acknowledge_within_ms = 100\n") as a, Node(folder, "b") as b:
        a.dial(b)
        for name in TENANTS[:30]:
            a.ask("open", space=name, durable=False)
            a.ask("apply", space=name, ops=[{"op": "put", "path": "/k", "value": 1}])

        def reasons() -> list[str]:
            return [one for one in a.ask("health")["reasons"] if "acknowledged" in one]

        wait_until(lambda: any(one.endswith(": 25 more") for one in reasons()), "the summary")
        assert len(reasons()) == 6


def test_the_cli_shows_a_summary_and_one_page(node: Node) -> None:
    text = run(node.socket, "status").stdout
    assert f"spaces      2 awake, {TOTALS['dormant']} dormant\n" in text
    assert "space a, durable, dormant\n" in text
    assert f"continue with --after {ALL[9]}" in text
    assert printed_spaces(run(node.socket, "status", "--awake").stdout) == [
        "memory",
        "rejoin.members",
    ]
    top = run(node.socket, "top", "--once", "-n", "0.05", "--space", "t-0700").stdout
    assert re.findall(r"^(t-\d+|memory) ", top, re.MULTILINE) == ["t-0700", "memory"]


def test_the_cli_selects_spaces(node: Node) -> None:
    admin_socket = node.socket

    def shown(*options: str) -> list[str]:
        return printed_spaces(run(admin_socket, "status", *options).stdout)

    assert shown() == ALL[:10]
    assert shown("--prefix", "t-", "--after", "t-0007", "--limit", "2") == TENANTS[8:10]
    assert shown("--space", "ab") == ["ab"]
    assert run(admin_socket, "status", "--space", "t-").returncode == 1
    assert names_in(json.loads(run(admin_socket, "status", "--json").stdout)) == ALL
    assert names_in(json.loads(run(admin_socket, "status", "--json", "--prefix", "x").stdout)) == []
    assert run(admin_socket, "held", "list", "--spaces", "memory").stdout == "no held writes\n"
    assert run(admin_socket, "get", "/name").stderr.rstrip().endswith("t-0012, ...")
    line = f"rejoin get --socket {admin_socket} --space t-109"
    assert subprocess.check_output([PROGRAM, "complete", line], text=True).split() == TENANTS[1090:]
