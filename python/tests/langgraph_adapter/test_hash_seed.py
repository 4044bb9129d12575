"""The saver's requests do not depend on Python's hash seed, so a simulation repeats anywhere."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from langgraph.graph import START, MessagesState, StateGraph

import rejoin
from rejoin.langgraph import RejoinSaver
from rejoin.testing.simulation import SimulationFailed, simulate

THREADS = [{"configurable": {"thread_id": name}} for name in ("ada", "bob", "cy", "di")]


async def use_threads(sim):
    async def new_saver():  # with an empty cache
        return RejoinSaver(await (await rejoin.aio.connect(sim.urls[0])).space("threads"))

    async def answer(state):
        return {"messages": [("ai", "ok" * 100)]}

    await sim.heal()
    builder = StateGraph(MessagesState).add_node(answer).add_edge(START, "answer")
    for config in THREADS * 3:
        graph = builder.compile(checkpointer=await new_saver())
        await graph.ainvoke({"messages": [("user", "hi" * 100)]}, config, durability="sync")
    saver = await new_saver()
    for limit in (None, 10):
        assert [each async for each in saver.alist(None, limit=limit)]
    await saver.aprune(["ada", "bob"])
    sim.always("the run is reported", False)


def test_a_simulation_has_the_same_trace_for_every_hash_seed(tmp_path):
    def trace(seed):
        command = [sys.executable, __file__, tmp_path / seed]
        return subprocess.check_output(command, env=os.environ | {"PYTHONHASHSEED": seed})

    assert trace("1") == trace("2")


if __name__ == "__main__":
    with pytest.raises(SimulationFailed) as raised:
        simulate(use_threads, seeds=1, shrink_for=0, stall_timeout=300, output=Path(sys.argv[1]))
    assert raised.value.violated == "the run is reported", raised.value
    print(raised.value.trace_hash)
