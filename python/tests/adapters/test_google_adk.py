"""The Google ADK's session service: through its Runner, and compared with its SQLite service."""

import asyncio
import os
import random
import re
from datetime import datetime

import pytest
from google.adk.agents import LlmAgent
from google.adk.apps.app import App, EventsCompactionConfig
from google.adk.apps.base_events_summarizer import BaseEventsSummarizer
from google.adk.errors.already_exists_error import AlreadyExistsError
from google.adk.errors.session_not_found_error import SessionNotFoundError
from google.adk.events import Event, EventActions
from google.adk.events.event_actions import EventCompaction
from google.adk.models import BaseLlm, LlmResponse
from google.adk.runners import Runner
from google.adk.sessions import Session
from google.adk.sessions.base_session_service import GetSessionConfig
from google.adk.sessions.sqlite_session_service import SqliteSessionService
from google.genai.types import Content, Part

from rejoin.google_adk import RejoinSessionService

TRIP = {"app_name": "travel", "user_id": "ada", "session_id": "trip"}


def said(role, text):
    return Content(role=role, parts=[Part(text=text)])


def book(city: str) -> str:
    """Book a trip."""
    return f"booked {city}"


class Model(BaseLlm):
    """Books the city that the user names, and rejects a history that a model API would reject."""

    model: str = "scripted"
    shown: list[Content] = []  # noqa: RUF012

    async def generate_content_async(self, llm_request, stream=False):
        self.shown = llm_request.contents
        parts = [part for content in self.shown for part in content.parts]
        for part, following in zip(parts, [*parts[1:], Part()], strict=True):
            assert bool(part.function_call) == bool(following.function_response)
            if part.function_call:
                assert following.function_response.response == {
                    "result": f"booked {part.function_call.args['city']}"
                }
        if parts[-1].function_response:
            yield LlmResponse(content=said("model", "done" + "." * 200))
        else:
            call = Part.from_function_call(name="book", args={"city": parts[-1].text})
            yield LlmResponse(content=Content(role="model", parts=[call]))


class Summarizer(BaseEventsSummarizer):
    async def maybe_summarize_events(self, *, events):
        cities = [event.content.parts[0].text for event in events if event.author == "user"]
        compaction = EventCompaction(
            start_timestamp=events[0].timestamp,
            end_timestamp=events[-1].timestamp,
            compacted_content=said("model", "summary " + "".join(cities)),
        )
        actions = EventActions(compaction=compaction)
        return Event(author="user", invocation_id=Event.new_id(), actions=actions)


class Agent:
    def __init__(self, space, compact_every=None):
        self.service, self.model = RejoinSessionService(space), Model()
        app = App(name="travel", root_agent=LlmAgent(name="agent", model=self.model, tools=[book]))
        if compact_every:
            app.events_compaction_config = EventsCompactionConfig(
                summarizer=Summarizer(), compaction_interval=compact_every, overlap_size=0
            )
        self.runner = Runner(app=app, session_service=self.service, auto_create_session=True)

    def run(self, city):
        message = said("user", city)
        return self.runner.run_async(user_id="ada", session_id="trip", new_message=message)

    async def rewind(self, city):
        events = (await self.service.get_session(**TRIP)).events
        (turn,) = (event for event in events if event.content == said("user", city))
        await self.runner.rewind_async(
            user_id="ada", session_id="trip", rewind_before_invocation_id=turn.invocation_id
        )

    async def say(self, cities):
        """Returns the cities that the model was last shown, with summaries in brackets."""
        for city in cities:
            assert [event async for event in self.run(city)]
        texts = [part.text for content in self.model.shown for part in content.parts if part.text]
        shown = [text for text in texts if not text.startswith("done")]
        return "".join(f"[{text[8:]}]" if text.startswith("summary") else text for text in shown)


async def test_the_model_sees_the_turns_of_both_regions_in_time_order(regions):
    a, b = map(Agent, regions.spaces("s"))
    await a.say("0")
    regions.settle()
    regions.cut()
    for agent, city in (a, "1"), (b, "2"), (a, "3"), (b, "4"):
        await agent.say(city)
    regions.heal()
    assert await a.service.get_session(**TRIP) == await b.service.get_session(**TRIP)
    assert await b.say("5") == "012345"


async def test_simultaneous_runs_on_one_node_neither_fail_nor_interleave(space):
    agent = Agent(space)
    await agent.say("0")
    runs = [Agent(space).run(city) for city in "12"]
    for _ in range(4):
        for run in runs:
            await anext(run, None)
    events = (await agent.service.get_session(**TRIP)).events
    assert [len({event.invocation_id for event in events[at : at + 4]}) for at in (0, 4, 8)] == [
        1
    ] * 3
    assert await agent.say("3") == "0123"


async def test_a_summary_never_hides_the_turns_of_another_region(regions):
    a, b = (Agent(space, compact_every=3) for space in regions.spaces("s"))
    await a.say("0")
    regions.settle()
    regions.cut()
    for agent, city in (a, "1"), (b, "2"), (a, "3"), (b, "4"):
        await agent.say(city)
    assert await a.say("5") == "[013]5"
    regions.heal()
    assert await b.say("6") == "0123456"
    assert await b.say("7") == "[0123456]7"


async def test_a_summary_stays_if_the_other_turns_are_later(regions):
    a, b = (Agent(space, compact_every=3) for space in regions.spaces("s"))
    await a.say("01")
    regions.settle()
    regions.cut()
    await a.say("2")
    await b.say("3")
    regions.heal()
    assert await b.say("4") == "[012]34"


async def say_and_compact(regions, seed):
    chance = random.Random(seed)
    agents = [Agent(space, chance.randint(2, 4)) for space in regions.spaces("s")]
    cities = "abcdefghijklmnopqrstuvwx"
    regions.cut()
    for city in cities[:-1]:
        await chance.choice(agents).say(city)
        if chance.random() < 0.2:
            regions.heal()
            regions.cut()
    regions.heal()
    shown = await agents[0].say(cities[-1])
    assert sorted(shown.replace("[", "").replace("]", "")) == list(cities)
    shown = await agents[0].say("1234")
    assert not set(re.sub(r"\[.*?]", "", shown)) & set(cities), "a turn was never summarized"


@pytest.mark.slow_over_http
@pytest.mark.parametrize("seed", range(int(os.environ.get("REJOIN_SEEDS", "3"))))
async def test_random_partitions_show_each_turn_once(regions, seed):
    await say_and_compact(regions, seed)


def test_simulated_partitions_show_each_turn_once(simulate_regions):
    simulate_regions(say_and_compact, 2)


async def test_the_next_summary_covers_the_turns_of_a_partition(regions):
    a, b = (Agent(space, compact_every=2) for space in regions.spaces("s"))
    await a.say("01")
    regions.settle()
    regions.cut()
    for agent, cities in (a, "2"), (b, "3"), (a, "456"):  # the summary of 5 and 6 hides no turn
        await agent.say(cities)
    regions.heal()
    assert await a.say("78") == "[01][234567]8"


async def test_a_rewind_annuls_only_what_its_region_had_seen(regions):
    a, b = map(Agent, regions.spaces("s"))
    await a.say("0")
    regions.settle()
    regions.cut()
    await a.say("1")
    await b.say("2")
    await a.rewind("1")
    regions.heal()
    assert await b.say("3") == "023"


async def test_a_concurrent_summary_does_not_restore_a_rewound_turn(regions):
    a, b = (Agent(space, every) for space, every in zip(regions.spaces("s"), (9, 3), strict=True))
    await a.say("01")
    regions.settle()
    regions.cut()
    assert await b.say("23") == "[012]3"
    await a.rewind("1")
    regions.heal()
    assert await a.say("4") == "0234"


async def test_a_rewind_annuls_the_rest_of_a_running_invocation(space):
    agent = Agent(space)
    await agent.say("0")
    run = Agent(space).run("1")
    await anext(run)
    await agent.rewind("1")
    assert [event async for event in run]
    await agent.say("2")
    assert len(agent.model.shown) == 7


@pytest.mark.slow_over_http
@pytest.mark.parametrize("seed", range(int(os.environ.get("REJOIN_SEEDS", "3"))))
async def test_random_rewinds_annul_exactly_the_turns_that_they_saw(regions, seed):
    chance = random.Random(seed)
    agents = [Agent(space) for space in regions.spaces("s")]
    cities, rewound = "abcdefghijklmnop", ""
    regions.cut()
    for city in cities:
        agent = chance.choice(agents)
        shown = await agent.say(city)
        if chance.random() < 0.35:
            tail = shown[-chance.randint(1, 3) :]
            await agent.rewind(tail[0])
            rewound += tail
        if chance.random() < 0.2:
            regions.heal()
            regions.cut()
    regions.heal()
    assert sorted(await agents[0].say("z")) == sorted({*cities, "z"} - {*rewound})


async def test_concurrent_calls_with_the_same_id_keep_their_own_responses(space):
    service = RejoinSessionService(space)
    await service.create_session(**TRIP)
    results = [{"error": "This tool call is rejected."}, {"status": "paid"}]
    for session, result in [(await service.get_session(**TRIP), each) for each in results]:
        call = Part(function_call={"id": "call_0", "name": "pay"})
        response = Part(function_response={"id": "call_0", "name": "pay", "response": result})
        events = [Event(author="agent", content=Content(parts=[p])) for p in (call, response)]
        await service.append_events(session, events)
    events = (await service.get_session(**TRIP)).events
    assert [each.response for event in events for each in event.get_function_responses()] == results


async def test_state_merges_by_key_and_a_deletion_keeps_concurrent_events(regions):
    a, b = map(RejoinSessionService, regions.spaces("s"))
    regions.cut()
    for service, key in (a, "a"), (b, "b"):
        await service.create_session(**TRIP, state={key: 1, f"user:{key}": 2, "app:last": key})
    regions.heal()
    session = await b.get_session(**TRIP)
    assert session.state == {"a": 1, "b": 1, "user:a": 2, "user:b": 2, "app:last": "b"}
    await b.append_event(session, Event(id="old", author="user"))
    regions.settle()
    regions.cut()
    await a.delete_session(**TRIP)
    await b.append_event(session, Event(id="new", author="user"))
    regions.heal()
    assert [event.id for event in (await a.get_session(**TRIP)).events] == ["new"]


async def test_a_slow_clock_does_not_reorder_events(space):
    service = RejoinSessionService(space)
    session = await service.create_session(**TRIP)
    for name, timestamp in ("c", 30), ("b", 20), ("a", 10):
        await service.append_event(session, Event(id=name, author="user", timestamp=timestamp))
        session = Session.model_validate_json(session.model_dump_json())
    assert [event.id for event in (await service.get_session(**TRIP)).events] == list("cba")


async def test_sessions_work_without_the_private_attribute_for_services(space, monkeypatch):
    monkeypatch.delitem(Session.__private_attributes__, "_storage_update_marker")
    assert await Agent(space).say("012") == "012"


async def test_an_event_that_is_sent_twice_is_stored_once(space):
    service = RejoinSessionService(space)
    session = await service.create_session(**TRIP)
    one, two = (Event(author="user", actions=EventActions(state_delta={"n": n})) for n in (1, 2))
    await service.append_events(session, [one, two])
    await service.append_event(session, one)
    stored = await service.get_session(**TRIP)
    assert (stored.events, stored.state) == ([one, two], {"n": 2})


async def test_a_session_expires_and_the_user_state_stays(space, until):
    service = RejoinSessionService(space, ttl=0.05)
    session = await service.create_session(**TRIP, state={"user:name": "Ada"})
    await asyncio.to_thread(until, lambda: not asyncio.run(service.get_session(**TRIP)))
    with pytest.raises(SessionNotFoundError):
        await service.append_event(session, Event(author="user"))
    assert await service.get_user_state(app_name="travel", user_id="ada") == {"name": "Ada"}


NAMES = ["", "a", "a/b:c%", "ü\n"]
VALUES = [None, False, 0.1 + 0.2, 2**70, "", {"$bytes": "AA=="}, [{}], b"x", datetime(2030, 1, 1)]


def random_call(chance, now):
    def state():
        keys = [chance.choice(["", "app:", "user:", "temp:"]) + name for name in NAMES]
        return {key: chance.choice(VALUES) for key in chance.sample(keys, 2)}

    app, user = chance.choice(NAMES[1:3]), chance.choice(NAMES[::2])
    key = {"app_name": app, "user_id": user, "session_id": chance.choice(["s/1", " s/1\n", "ü"])}
    image = Content(role="user", parts=[Part.from_bytes(data=b"\xff\x00", mime_type="image/png")])
    events = [
        Event(
            author="user",
            timestamp=now + offset,
            content=image,
            partial=chance.random() < 0.2,
            long_running_tool_ids={"call"},
            actions=EventActions(state_delta=state()),
        )
        for offset in (0.25, 0.5)
    ]
    config = GetSessionConfig(
        num_recent_events=chance.choice([None, 0, 1, 99]),
        after_timestamp=chance.choice([None, now - 20]),
    )
    initial, whose = state(), chance.choice([None, user])

    async def append(service):
        if session := await service.get_session(**key):
            await service.append_events(session, [event.model_copy(deep=True) for event in events])
        return session

    return chance.choice(
        [
            append,
            append,
            append,
            lambda service: service.create_session(**key, state=initial),
            lambda service: service.create_session(**key),
            lambda service: service.get_session(**key, config=config),
            lambda service: service.get_session(**key),
            lambda service: service.list_sessions(app_name=app, user_id=whose),
            lambda service: service.get_user_state(app_name=app, user_id=user),
            lambda service: service.delete_session(**key),
        ]
    )


async def test_random_calls_give_the_results_of_the_sqlite_service(space, monkeypatch):
    async def outcome(service):
        try:
            result = await call(service)
        except AlreadyExistsError:
            return "exists"
        return result.model_dump() if hasattr(result, "model_dump") else result

    chance = random.Random(1)
    ours, theirs = RejoinSessionService(space), SqliteSessionService(":memory:")
    for now in range(300):
        for clock in "rejoin.google_adk._service.get_time", "google.adk.platform.time.get_time":
            monkeypatch.setattr(clock, lambda now=now: float(now))
        call = random_call(chance, now)
        assert await outcome(ours) == await outcome(theirs)
    await theirs.close()
