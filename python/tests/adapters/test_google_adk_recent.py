"""`num_recent_events` returns the end of the whole conversation, and downloads little else."""

import os
import random

import pytest
from google.adk.events import Event, EventActions
from google.adk.events.event_actions import EventCompaction
from google.adk.sessions.base_session_service import GetSessionConfig
from google.genai.types import Content, Part

from rejoin.google_adk import RejoinSessionService, _service

TRIP = {"app_name": "travel", "user_id": "ada", "session_id": "trip"}


def recent(service, count):
    return service.get_session(**TRIP, config=GetSessionConfig(num_recent_events=count))


async def append(service, *names):
    session = await recent(service, 0)
    await service.append_events(session, [Event(id=str(name), author="user") for name in names])


@pytest.fixture
def download(monkeypatch):
    """Gives the IDs of the recent events, and the number of events that were read for them."""
    texts, parse = [], _service._entries
    monkeypatch.setattr(_service, "_entries", lambda new: parse(texts.extend(new) or new))

    async def measure(service, count):
        texts.clear()
        return [event.id for event in (await recent(service, count)).events], len(texts)

    return measure


async def test_only_the_returned_and_the_concurrent_events_are_read(regions, download):
    a, b = map(RejoinSessionService, regions.spaces("s"))
    await a.create_session(**TRIP)
    await append(a, *range(200))
    assert await download(a, 3) == (["197", "198", "199"], 3)
    assert await download(a, 0) == ([], 1)
    regions.settle()
    regions.cut()
    for service, name in zip((a, b, a, b), "wxyz", strict=True):
        await append(service, name)
    regions.heal()
    assert await download(a, 3) == (list("xyz"), 5)
    await append(a, *"abc")
    assert await download(a, 3) == (list("abc"), 3)
    assert len((await recent(a, 2**70)).events) == 207


def random_event(chance, now):
    event = Event(author="user", invocation_id=f"run {now // 3}", timestamp=now)
    event.timestamp -= chance.choice([0, 0, 0, 7.5])  # a slow clock
    kind = chance.choice(["text", "text", "response", "call", "summary", "rewind"])
    if kind == "response":
        result = {chance.choice(["error", "result"]): "text"}
        event.content = Content(parts=[Part(function_response={"id": "c", "response": result})])
    elif kind == "call":
        event.content = Content(parts=[Part(function_call={"id": "c"})])
    elif kind == "summary":
        span = {"start_timestamp": now - 4, "end_timestamp": now - 1}
        event.actions = EventActions(compaction=EventCompaction(**span, compacted_content={}))
    elif kind == "rewind" and chance.random() < 0.3:
        event.actions = EventActions(rewind_before_invocation_id=f"run {now // 3 - 2}")
    return event


@pytest.mark.slow_over_http
@pytest.mark.parametrize("seed", range(int(os.environ.get("REJOIN_SEEDS", "3"))))
async def test_random_concurrent_writers_leave_the_same_recent_events(space, seed):
    chance = random.Random(seed)
    service = RejoinSessionService(space)
    await service.create_session(**TRIP)
    writers = [await recent(service, 0) for _ in range(3)]
    for now in range(60):
        writer = chance.choice([0, 0, 0, 0, 1, 2])
        if chance.random() < 0.7:
            writers[writer] = await recent(service, chance.choice([None, 0, 2]))
        await service.append_event(writers[writer], random_event(chance, now))
        count = chance.randint(1, 8)
        whole, end = await recent(service, None), await recent(service, count)
        assert end.events == whole.events[-count:]
        assert end._storage_update_marker == whole._storage_update_marker
