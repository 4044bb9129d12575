"""Properties of an agent's thread under random turns, edits, approvals, partitions and merges.

Each schedule runs on real and on simulated nodes. REJOIN_SEEDS=300 runs more seeds.
"""

import os
import random
from collections import Counter
from contextlib import suppress
from itertools import islice

import pytest
from langchain_core.messages import HumanMessage

from rejoin.langgraph import RejoinSaver, ResumeRefused, UnmergedBranches, auto_merge
from rejoin.langgraph._merge.branches import merge_without_graph

PLANS = ["", "look", "pay", "pay", "pay pay look", "look then pay", "pay then pay", "delegate look"]

SEEDS = int(os.environ.get("REJOIN_SEEDS", "8"))


class Turns:
    """Says, edits and regenerates turns, and tracks which of them a merge has to keep."""

    def __init__(self, chance, both, texts):
        self.chance, self.both, self.texts = chance, both, texts
        self.said, self.edited, self.optional = [], set(), set()
        self.authors = {}
        self.known = {each: set() for each in both}

    def replicate(self):
        self.known = {each: set(self.said) for each in self.both}

    def start(self, side, durability, at=None, text=None):
        """Returns the steps of a new turn."""
        text = text or f"turn{len(self.said)} {self.chance.choice(self.texts)}".strip()
        print(self.both.index(side), "says", text)
        self.said.append(text)
        self.authors[text] = side
        self.known[side].add(text)
        turn = {"messages": [HumanMessage(text, id=text)]}
        config = {**(at or side.config), "metadata": {"turn": text}}
        return side.graph.stream(turn, config, durability=durability, subgraphs=True)

    def say(self, side, durability, at=None):
        list(self.start(side, durability, at))

    def shown(self, side, at=None):
        messages = side.graph.get_state(at or side.config).values.get("messages", ())
        return [each.content for each in messages if each.id in self.said]

    def first_checkpoint(self, side, text):
        return list(side.saver.list(side.config, filter={"turn": text}))[-1]

    def replace(self, side, durability):
        """Edits a recent message, or regenerates its answer."""
        if not (recent := self.shown(side)[-3:]):
            return
        first = self.first_checkpoint(side, text := self.chance.choice(recent))
        if not first.parent_config:
            return
        earlier = set(self.shown(side, first.parent_config))
        for other in self.known[side] - earlier:  # they may descend from the same checkpoint
            parent = self.first_checkpoint(side, other).parent_config
            if other != text and parent and earlier - self.optional <= {*self.shown(side, parent)}:
                self.optional.add(other)
        can_regenerate = first.metadata["source"] == "input" and self.authors[text] is side
        if can_regenerate and self.chance.random() < 0.4:
            print(self.both.index(side), "regenerates", text)
            with suppress(ResumeRefused):
                side.graph.invoke(None, first.config, durability=durability)
        else:
            print(self.both.index(side), "edits", text)
            self.edited.add(text)
            self.optional.add(text)
            self.say(side, durability, first.parent_config)

    def check(self, shown, is_complete=True):
        assert len(shown) == len(set(shown))
        assert not self.edited & set(shown)
        assert not is_complete or set(self.said) - self.optional <= set(shown)


def edit_and_overlap(regions, a, b, seed):
    chance = random.Random(seed)
    turns = Turns(chance, [a, b], [""])
    for _ in range(4):
        regions.cut()
        for chat in chance.choices([a, b], k=4):
            durability, draw = chance.choice(["sync", "async", "exit"]), chance.random()
            if chance.random() < 0.5:
                assert all("an edit replaced" in each.reason for each in chat.merge().unjoined)
            if draw < 0.3:
                turns.replace(chat, durability)
            elif draw < 0.45:
                running = turns.start(chat, "exit", chat.newest)
                next(running)
                turns.say(chat, durability, chat.newest)
                list(running)
            else:
                turns.say(chat, durability, chat.newest)
        regions.heal()
        turns.replicate()
    a.merge()
    shown, values = turns.shown(a), a.state.values
    turns.check(shown)
    assert [each.content for each in values["messages"]] == [t for t in shown for _ in "QA"]
    # Messages keep the order in which they were shown, and other lists get that of the replay.
    assert sorted(values["notes"]) == sorted(values["log"]) == sorted(shown)
    assert (values["turns"], values["tags"]) == (len(shown), set(shown))


def converse_and_approve(regions, agent_on, seed):
    chance = random.Random(seed)
    resume_once, is_automatic = seed % 4 == 0, seed % 2 == 0
    options = {
        "mode": chance.choice(["batched", "per_call"]),
        "summarize": chance.random() < 0.5,
        "nested": chance.random() < 0.3,
        "durability": chance.choice(["sync", "sync", "async", "exit"]),
    }
    print(options)
    both, reports = [agent_on(space, **options) for space in regions.spaces("threads")], []
    turns = Turns(chance, both, PLANS)
    said, overlapped = turns.said, []
    for agent in both if is_automatic else ():
        auto_merge(
            agent.graph, on_merge=reports.append, resume_once=resume_once, resume_timeout=0.1
        )

    def merge(agent):
        reports.append(agent.merge())
        assert len(agent.saver.ends(agent.config)) <= 1
        # The summaries of a subgraph accumulate in its parent, with any checkpointer.
        assert agent.transcript().count("summary") <= 1 or options["nested"]
        assert set(Counter(line for line in agent.transcript() if line in said).values()) <= {1}

    def act(agent):
        try:
            if not is_automatic and chance.random() < 0.5:
                merge(agent)
            elif not is_automatic:  # as the saver would, but it only logs the report
                reports.append(merge_without_graph(agent.saver, "t"))
            act_on_merged(agent)
        except UnmergedBranches:
            assert not is_automatic
            merge(agent)

    def act_on_merged(agent):
        pending = agent.state.interrupts
        if seed % 3 and chance.random() < 0.2:
            turns.replace(agent, agent.durability)
        elif is_automatic and chance.random() < 0.2:
            overlapped.append(f"turn{len(said)} look then look")
            steps = turns.start(agent, agent.durability, text=overlapped[-1])
            next(islice(steps, chance.randrange(4), None))
            turns.say(agent, agent.durability)
            list(steps)
        elif pending and (not is_automatic or chance.random() < 0.8):
            some = chance.sample(pending, chance.randint(1, len(pending)))
            print(both.index(agent), "answers", len(some), "of", len(pending))
            with suppress(ResumeRefused):
                agent.answer(*some, decision=chance.choice(["approve"] * 4 + ["reject"]))
        elif agent.state.next and not is_automatic:
            agent.graph.invoke(None, agent.config)
        else:
            turns.say(agent, agent.durability)

    for _ in range(3):
        act(chance.choice(both))
        regions.settle()
        turns.replicate()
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
        turns.replicate()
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
    turns.check(turns.shown(last), is_complete=not options["summarize"])
    for text in overlapped if not (options["summarize"] or seed % 3) else ():
        answer = transcript[transcript.index(text) + 1 :]
        assert answer[:5] == ["call look", "seen", "call look", "seen", "ok"]
    runs = Counter(call for agent in both for _, call in agent.runs)
    repeated = {call for call, count in runs.items() if count > 1}
    reported = {each.tool_call_id for report in reports for each in report.repeated}
    # With durability="exit", LangGraph stores nothing about the calls inside a finished subagent.
    if options["durability"] != "exit":
        assert repeated <= reported
    assert not (resume_once and (repeated or reported))


@pytest.mark.parametrize("seed", range(SEEDS // 2))
@pytest.mark.slow_over_http
def test_all_channels_have_the_same_turns_after_edits_and_overlapping_runs(regions, a, b, seed):
    edit_and_overlap(regions, a, b, seed)


@pytest.mark.parametrize("seed", range(SEEDS))
@pytest.mark.slow_over_http
def test_the_conversation_stays_valid_and_repeats_are_reported(regions, agent_on, seed):
    converse_and_approve(regions, agent_on, seed)


@pytest.mark.slow_over_http
def test_edits_and_overlapping_runs_in_the_simulator(simulate_regions, chat_on):
    def schedule(regions, seed):
        a, b = (chat_on(RejoinSaver(space)) for space in regions.spaces("threads"))
        edit_and_overlap(regions, a, b, seed)

    simulate_regions(schedule, SEEDS // 2)


@pytest.mark.slow_over_http
def test_approvals_and_merges_in_the_simulator(simulate_regions, agent_on):
    simulate_regions(lambda regions, seed: converse_and_approve(regions, agent_on, seed), SEEDS)
