"""The simulator finds bugs in a LangGraph application, and passes it once they are fixed."""

import asyncio
import re
import subprocess
import sys
from contextlib import suppress
from functools import partial
from pathlib import Path

import pytest
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import RetryPolicy

import rejoin
from rejoin.errors import ConnectionLost, OutOfRange
from rejoin.langgraph import RejoinSaver, auto_merge
from rejoin.testing.simulation import SimulationFailed, simulate

UNREACHABLE = ConnectionError, TimeoutError


def graph_of(node, threads, **options):
    builder = StateGraph(MessagesState).add_node("work", node, **options).add_edge(START, "work")
    return auto_merge(builder.compile(checkpointer=RejoinSaver(threads)))


async def ask(graph, thread, text):
    config = {"configurable": {"thread_id": thread}}
    state = await graph.ainvoke({"messages": [("user", text)]}, config, durability="sync")
    return state["messages"][-1].content


async def check_then_act(sim, is_fixed):
    """Two regions see that a voucher is unused, and both redeem it."""
    redeemed = []

    async def region(name):
        node = await rejoin.aio.connect(sim.url(name))
        shop = await node.space("shop")

        async def redeem(state):
            voucher = state["messages"][-1].content
            if is_fixed:
                try:
                    await shop["unused"].bounded_counter(voucher).take(1)
                except OutOfRange:
                    return {"messages": [("ai", "refused")]}
            elif await shop["used"][voucher].exists():
                return {"messages": [("ai", "refused")]}
            await shop["used"][voucher].put(name)
            return {"messages": [("ai", "redeemed")]}

        graph = graph_of(redeem, await node.space("threads"))
        for voucher in "uvwxyz" if is_fixed and name == sim.nodes[0] else "":
            await shop["unused"].bounded_counter(voucher).add(1)
        async for step in sim.steps(name, every=8):
            voucher = step.random.choice("uvwxyz")
            if await ask(graph, f"{name}{step.number}", voucher) == "redeemed":
                sim.always("a voucher is redeemed once", voucher not in redeemed, voucher)
                redeemed.append(voucher)

    for result in await asyncio.gather(*map(region, sim.nodes), return_exceptions=True):
        assert result is None or isinstance(result, UNREACHABLE), result
    sim.sometimes("a voucher is redeemed", redeemed)


async def retry_that_is_not_idempotent(sim, is_fixed):
    """LangGraph runs a node again after a lost reply, and the node charges again."""
    url = sim.url(sim.nodes[0])
    node = await rejoin.aio.connect(url, retry_for=1)
    charges = (await node.space("shop"))["charges"]

    async def charge(state):
        order = state["messages"][-1].content
        try:
            await (charges.register(order).put(1) if is_fixed else charges.counter(order).add(1))
        except ConnectionLost:
            sim.sometimes("the outcome of a charge is unknown")
            raise
        return {"messages": [("ai", "charged")]}

    threads = await (await rejoin.aio.connect(sim.urls[::-1])).space("threads")
    graph = graph_of(charge, threads, retry_policy=RetryPolicy(retry_on=ConnectionError))
    async for step in sim.steps("cashier", every=5):
        with suppress(*UNREACHABLE):
            await ask(graph, f"t{step.number}", f"order{step.number}")
    await sim.heal()
    found = await (await (await rejoin.aio.connect(url)).space("shop"))["charges"].value({})
    sim.eventually("an order is charged once", set(found.values()) <= {1}, found)


async def stale_read_after_failover(sim, is_fixed):
    """A new client for each request has no causal token, so the next node may lack a turn."""
    answered = []
    shared = await rejoin.aio.connect(sim.urls, retry_for=2)

    async def answer(state):
        seen = [message.content for message in state["messages"]]
        missing = [turn for turn in answered if turn not in seen]
        sim.always("the model sees every earlier turn", not missing, missing)
        return {"messages": [("ai", "ok")]}

    async for step in sim.steps("ada", every=5):
        with suppress(*UNREACHABLE):
            node = shared if is_fixed else await rejoin.aio.connect(sim.urls, retry_for=2)
            await ask(graph_of(answer, await node.space("threads")), "ada", f"turn{step.number}")
            answered.append(f"turn{step.number}")
    sim.sometimes("five turns are answered", len(answered) >= 5)


BUGS = {
    check_then_act: "a voucher is redeemed once",
    retry_that_is_not_idempotent: "an order is charged once",
    stale_read_after_failover: "the model sees every earlier turn",
}


def failure_of(application, **options):
    with pytest.raises(SimulationFailed) as raised:
        simulate(partial(application, is_fixed=False), stall_timeout=300, **options)
    return raised.value


def replayed(application, file, times):
    options = {"replay": file, "output": file.with_name("replay")}
    failures = [failure_of(application, **options) for _ in range(times)]
    return {f"{failure.violated} {failure.trace_hash}" for failure in failures}


@pytest.mark.parametrize("application", BUGS)
def test_a_bug_is_found_and_its_shrunk_run_repeats(application, tmp_path):
    failure = failure_of(application, seeds=100, shrink_for=5, output=tmp_path / "failure")
    assert failure.violated == BUGS[application], failure
    assert re.search(r'reads at .: thread "\w+" is empty', str(failure)), failure
    assert re.search(r'writes at .: thread "\w+" is updated', str(failure)), failure
    assert "msgpack" not in str(failure)
    expected = f"{failure.violated} {failure.trace_hash}"
    assert replayed(application, failure.file, 10) == {expected}
    command = [sys.executable, __file__, application.__name__, failure.file]
    assert subprocess.check_output(command, text=True).strip() == expected


@pytest.mark.parametrize("application", BUGS)
def test_the_fixed_application_passes(application, tmp_path):
    fixed = partial(application, is_fixed=True)
    report = simulate(fixed, seeds=15, output=tmp_path / "failure", stall_timeout=300)
    assert report.properties[BUGS[application]].held > 0


if __name__ == "__main__":
    print(*replayed(globals()[sys.argv[1]], Path(sys.argv[2]), 1))
