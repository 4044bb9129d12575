"""Uses what release 0.2.0 added to the Python package. Frozen: it must pass with later releases."""

import asyncio
import io
from pathlib import Path

import rejoin
from rejoin.testing import Cluster, check_messages


def containers(s):
    s["user"] = {"name": "ada", "visits": 1, "tags": ["a", "b"]}
    s["user"].counter("visits").add(2)
    s["user"]["tags"].remove("a")
    assert s["user"].pop("name") == "ada" and s["user"].setdefault("city", "oslo") == "oslo"
    assert dict(s["user"].items()) == {"city": "oslo", "tags": ["b"], "visits": 3}

    board = s.sorted_set("board")
    board.add("ann", score=1)
    board.update({"bob": 5, "cat": 3})
    assert board.increment("ann", amount=9) == 10 and "bob" in board
    board.discard("cat")
    assert (board.score("bob"), board.rank("ann")) == (5, 1)
    assert [tuple(member) for member in board.slice(0, 1)] == [("bob", 5)]
    board.clear()
    assert board.score("bob") is None


def attachments(s):
    steps = []
    reference = s.attachments.add(b"Turn it off.", progress=lambda done, total: steps.append(total))
    assert reference.startswith("rejoin-attachment:") and steps[-1] == 12
    assert s.attachments.add(io.BytesIO(b"Turn it off.")) == reference
    s["manual"] = reference
    assert s.attachments.read(reference, offset=5, length=2) == b"it"
    s.attachments.save(reference, "manual.txt")
    assert s.attachments.add(Path("manual.txt")) == reference
    s.attachments.wait(reference, peers=0, timeout=60)
    status = s.attachments.status(reference, fetch=True)
    assert isinstance(status, rejoin.AttachmentStatus) and status.complete and not status.erased
    assert (status.size, status.received, status.problem) == (12, 12, None)


def search(s):
    notes = s.index("notes")
    notes.create(
        "/notes/*", fields=["year"], text="/body", stemming="english", vector="/v", dimensions=2
    )
    s["notes"]["n1"] = {"year": 2026, "body": "Window seats", "v": rejoin.embedding([1, 0])}
    last = s["notes"]["n2"].put({"year": 2024, "body": "An aisle seat", "v": [0, 1]})
    [hit] = notes.search("window seat", match="all", after=last.token, timeout=60)
    assert isinstance(hit, rejoin.Hit) and hit.names == ("notes", "n1") and hit.score > 0
    assert hit.path == "/notes/n1" and hit.snippet[0] == ("Window", True)
    assert notes.search(vector=[0, 2], candidates=10, select="/year", limit=1)[0].value == 2024
    assert len(notes.search(filter={"year": {"$gte": 2025}}, path="/notes", prefix="n")) == 1
    page = notes.search(order="-year", limit=1)
    assert isinstance(page, rejoin.Hits) and not page.stale
    assert notes.search(order="-year", limit=1, cursor=page.next)[0].value["year"] == 2024
    assert len(notes.search(offset=1, allow_stale=True)) == 1 and notes.status()["items"] == 2
    notes.drop()


async def awaited():
    async with rejoin.aio.connect("state") as node:
        s = await node.space("files")
        assert await s.attachments.read(await s.attachments.add(b"async")) == b"async"


with rejoin.open("state", name="one", log_level="error") as node:
    containers(node.space("containers"))
    attachments(node.space("files"))
    search(node.space("search"))
    asyncio.run(awaited())
    node.close_space("files")
    node.delete_space("search")

    with rejoin.open("worker", peers={"one": node.endpoint}, disposable=True) as worker:
        worker.space("containers")["result"] = 42
    assert node.space("containers").get("result") == 42

with Cluster("cluster", 2) as cluster:
    spaces = cluster.spaces("s")
    cluster.partition(["n0"], ["n1"])
    for space in spaces:
        space.counter("n").add(1)
    cluster.kill("n1")
    cluster.restart("n1")
    cluster.heal()
    cluster.check_no_lost_writes()
    assert spaces[0].value() == {"n": 2}

check_messages([{"role": "user", "content": "hello"}], allow_pending=True)
