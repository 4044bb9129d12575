"""The Python adapters read and continue what each release stored."""

import json

import pytest
from google.adk.sessions.base_session_service import GetSessionConfig
from langgraph.types import Command
from upgrade.agents import TRIP, Agents, texts, thread
from upgrade.samples import releases_with

from rejoin.langgraph import ResumeRefused, auto_merge, merge
from rejoin.testing import Regions, check_messages

SAID = ["a", "a before b", "b"]


@pytest.fixture(params=releases_with("agents"))
def sample(request, unpack):
    return unpack(request.param, "agents")


@pytest.fixture
def regions(sample):
    with Regions(sample.folder) as both:
        yield both


@pytest.fixture
def agents(sample, regions):
    return Agents(regions.spaces("agents")[0], sample.release)


async def test_both_nodes_read_what_the_release_read(sample, regions):
    for space in regions.spaces("agents"):
        found = await Agents(space, sample.release).read()
        assert json.loads(json.dumps(found)) == sample.expected["read"]["contents"]


async def test_conversations_that_forked_are_merged_and_continued(agents):
    assert len(agents.saver.ends(thread("chat"))) == 2
    merged = merge(agents.graph, thread("chat"))
    assert not merged.unjoined and not merged.repeated
    await agents.add_turn("new")
    found = await agents.read()
    check_messages(agents.graph.get_state(thread("chat")).values["messages"])
    [messages] = found["threads"]["chat"]["branches"]
    items = found["openai"]
    conversations = [
        messages[::2],
        [item["content"].strip() for item in items[::3]],
        [item["call_id"] for item in items[2::3]],
        [uuid for uuid, _ in found["claude"]],
    ]
    if agents.has_0_2_0:
        conversations.append([name for name, _ in found["adk"]])
        assert found["adk state"] == {"app:currency": "EUR"} | {
            f"user:{said}": 1 for said in [*SAID, "new"]
        }
    for said in conversations:
        assert (said[0], sorted(said[1:3]), said[3:]) == ("a before b", ["a", "b"], ["new"])
    assert sorted(found["store"]) == [*SAID, "new"]

    assert await agents.openai.get_items(limit=2) == items[-2:]
    await agents.openai.add_items([await agents.openai.pop_item()])
    await agents.openai.replace_items(await agents.openai.get_items())
    assert await agents.openai.get_items() == items


def test_an_interrupt_is_resumed_at_most_once(sample, regions, agents):
    graph = auto_merge(agents.builder.compile(agents.saver), resume_once=True, resume_timeout=60)
    recorded = sample.expected["read"]
    for name in "paused", "half-paid":
        [[asked, _]] = recorded["contents"]["threads"][name]["interrupts"]
        if not agents.has_0_2_0:
            agents.saver.take_over(thread(name))  # the adapter of 0.1.1 creates no rights
        answer = Command(resume={asked: "new"})
        assert texts(graph.invoke(answer, thread(name))["messages"])[1:] == ["ok"]
        with pytest.raises(ResumeRefused):
            graph.invoke(answer, thread(name))
    if agents.has_0_2_0:
        with pytest.raises(ResumeRefused) as refusal:
            approval = recorded["approval"]
            graph.invoke(Command(resume={approval["id"]: "again"}), approval["config"])
        assert refusal.value.resumed
    assert agents.payments == ["new", ["old", "new"]]
    agents.saver.prune(["paused"])
    assert texts(graph.get_state(thread("paused")).values["messages"]) == ["pay", "ok"]


def test_threads_are_listed_by_their_metadata(regions, agents):
    saver, space = agents.saver, regions.a.space("agents")

    def threads(user):
        return [each.thread_id for each in saver.list_threads({"user": user}).threads]

    def checkpoints(config=None, **metadata):
        return len(list(saver.list(config, filter=metadata)))

    assert (checkpoints(user="ada"), threads("ada")) == (10, ["one", "pruned", "two"])
    assert checkpoints(thread("one"), topic="tea") == 3
    assert space["summaries"]["one"].expiry() == space["checkpoints"]["one"].expiry()
    assert "deleted" not in space["summaries"]
    agents.say("two", "hi", user="bob")
    saver.reindex()
    assert threads("bob") == ["two"]
    saver.prune(["one"])
    assert checkpoints(topic="tea") == 1


@pytest.mark.parametrize("sample", releases_with("agents")[1:], indirect=True)
async def test_the_recent_events_of_an_adk_session_are_read(agents):
    async def check_recent():
        whole = await agents.adk.get_session(**TRIP)
        recent = await agents.adk.get_session(**TRIP, config=GetSessionConfig(num_recent_events=2))
        assert recent.events == whole.events[-2:]
        return recent.events[-1].id

    assert await check_recent() in ("a", "b")
    for said in "e", "f":
        await agents.add_turn(said)
        assert await check_recent() == said
