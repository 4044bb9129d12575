"""Properties of an agent's thread under random turns, approvals, partitions and merges.

REJOIN_SEEDS=300 runs more seeds than the default.
"""

import os
import random
from collections import Counter
from contextlib import suppress

import pytest

from rejoin.langgraph import ResumeRefused, auto_merge

PLANS = ["", "look", "pay", "pay", "pay pay look", "look then pay", "pay then pay", "delegate look"]


@pytest.mark.parametrize("seed", range(int(os.environ.get("REJOIN_SEEDS", "8"))))
@pytest.mark.slow_over_http
def test_the_conversation_stays_valid_and_repeats_are_reported(regions, agents, seed):
    chance = random.Random(seed)
    resume_once, is_automatic = seed % 4 == 0, seed % 2 == 0
    options = {
        "mode": chance.choice(["batched", "per_call"]),
        "summarize": chance.random() < 0.5,
        "nested": chance.random() < 0.3,
        "durability": chance.choice(["sync", "sync", "async", "exit"]),
    }
    print(options)
    both, reports, said = agents(**options), [], []
    for agent in both if is_automatic else ():
        auto_merge(
            agent.graph, on_merge=reports.append, resume_once=resume_once, resume_timeout=0.1
        )

    def merge(agent):
        reports.append(agent.merge())
        assert len(agent.saver.ends(agent.config)) <= 1
        # The summaries of a subgraph accumulate in its parent, with any checkpointer.
        assert agent.transcript().count("summary") <= 1 or options["nested"]
        turns = Counter(line for line in agent.transcript() if line in said)
        assert set(turns.values()) <= {1}

    def act(agent):
        if not is_automatic and chance.random() < 0.5:
            merge(agent)
        pending = agent.state.interrupts
        if pending and (not is_automatic or chance.random() < 0.8):
            some = chance.sample(pending, chance.randint(1, len(pending)))
            print(both.index(agent), "answers", len(some), "of", len(pending))
            with suppress(ResumeRefused):
                agent.answer(*some, decision=chance.choice(["approve"] * 4 + ["reject"]))
        elif agent.state.next and not is_automatic:
            agent.graph.invoke(None, agent.config)
        else:
            said.append(f"turn{len(said)} {chance.choice(PLANS)}".strip())
            print(both.index(agent), "says", said[-1])
            agent.say(said[-1])

    for _ in range(3):
        act(chance.choice(both))
        regions.settle()
        print("partition")
        regions.cut()
        for agent in both + chance.choices(both, k=2):
            act(agent)
        regions.heal()
        if chance.random() < 0.3:  # both regions merge, each without seeing the other's merge
            regions.cut()
            merge(both[0])
            merge(both[1])
            regions.heal()
        elif chance.random() < 0.7:
            merge(chance.choice(both))
            regions.settle()
        print("healed")

    last = both[0]
    auto_merge(last.graph, on_merge=reports.append, resume_once=resume_once, resume_timeout=60)
    merge(last)
    for _ in range(5):
        if last.state.interrupts:
            last.answer()
        elif last.state.next:
            last.graph.invoke(None, last.config)
    assert last.state.next == ()
    last.say("finally")
    transcript = last.transcript()
    assert "finally" in transcript
    if not options["summarize"]:
        assert sorted(line for line in transcript if line in said) == sorted(said)
    runs = Counter(call for agent in both for _, call in agent.runs)
    repeated = {call for call, count in runs.items() if count > 1}
    reported = {each.tool_call_id for report in reports for each in report.repeated}
    # With durability="exit", LangGraph stores nothing about the calls inside a finished subagent.
    if options["durability"] != "exit":
        assert repeated <= reported
    assert not (resume_once and (repeated or reported))
