"""One node object in threads, event loops and forked processes; watches."""

import asyncio
import multiprocessing
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import rejoin
from rejoin import Space
from rejoin.testing import Regions


def count(space: Space, name: str) -> None:
    async def awaited() -> None:
        await asyncio.gather(*(space.aio.counter("all").add() for _ in range(40)))

    for n in range(20):
        space[name] = [name, n]
        assert space[name].value() == [name, n]
    asyncio.run(awaited())
    asyncio.run(awaited())


def test_threads_and_their_loops_share_a_space(space: Space) -> None:
    with ThreadPoolExecutor(6) as threads:
        list(threads.map(count, [space] * 6, "abcdef"))
    assert space.get("all") == 6 * 80


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_forked_processes_share_a_space_but_no_watch(tmp_path: Path, open_node) -> None:
    def child(name: str) -> None:
        count(space, name)
        with changes, pytest.raises(rejoin.Closed, match="fork"):
            next(changes)
        node.close()

    with open_node(tmp_path) as node:
        space = node.space("s")
        space["used"] = True
        changes = space.watch("done", timeout=60)
        children = [multiprocessing.get_context("fork").Process(None, child, args=n) for n in "ab"]
        for process in children:
            process.start()
        count(space, "parent")
        for process in children:
            process.join()
            assert process.exitcode == 0
        space["done"] = space.get("all")
        assert next(changes).value == 3 * 80


async def test_more_tasks_than_connections_pop_each_element_once(space: Space) -> None:
    queue = space.aio.list("queue")
    await queue.extend(range(1000))
    assert sorted(await asyncio.gather(*(queue.pop(0) for _ in range(1000)))) == list(range(1000))


async def test_quick_calls_in_a_row_let_other_tasks_run(space: Space) -> None:
    other = asyncio.create_task(asyncio.sleep(0))
    for _ in range(40):
        await space.aio.token()
    assert other.done()


async def test_large_values_cross_in_both_modes(space: Space) -> None:
    large = "ä" * 2_000_000
    space["a"] = large
    await space.aio["b"].put(large)
    assert await space.aio["a"].value() == space["b"].value() == large


async def test_calls_that_wait_or_are_cancelled_disturb_no_other(regions: Regions) -> None:
    a, b = regions.spaces("s")
    regions.cut()
    token = a["x"].put(1).token
    waits = [asyncio.create_task(b.aio.wait_for(token, 120)) for _ in range(40)]
    await b.aio["y"].put(2)
    assert await b.aio.value() == {"y": 2}
    assert all(wait.cancel() for wait in waits[:20])
    await asyncio.to_thread(regions.heal)
    await asyncio.gather(*waits[20:])
    assert await asyncio.gather(*(b.aio.get("x") for _ in range(50))) == [1] * 50


def test_a_watch_tells_changes_until_another_thread_closes_it(space: Space) -> None:
    changes = space.watch("s1")
    space["other"] = 1
    space["s1"]["user"] = b"ada"
    assert next(changes) == rejoin.Change("/map:s1/register:user", b"ada", removed=False)
    del space["s1"]
    assert next(changes).removed
    with ThreadPoolExecutor(1) as thread:
        rest = thread.submit(list, changes)
        with pytest.raises(rejoin.Timeout):
            next(space.watch("s1", timeout=0.05))
        changes.close()
        assert all(change.removed for change in rest.result())


async def test_an_async_watch_survives_cancelling_and_ends_with_its_node(
    tmp_path: Path, open_node, transport
) -> None:
    node = open_node(tmp_path).aio if transport == "http" else await rejoin.aio.open(tmp_path)
    space = await node.space("s")
    async with space.watch() as changes:
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(anext(changes), 0.01)
        async with space.transaction() as t:
            t["x"] = 1
        assert (await anext(changes)).value == 1
        assert await asyncio.gather(anext(changes, "end"), node.close()) == ["end", None]
