"""`list_sessions_advanced`, compared with that of the ADK's in-memory service."""

from itertools import count, product

import pytest
from google.adk.sessions import InMemorySessionService, base_session_service

from rejoin.google_adk import RejoinSessionService, _service

Config = getattr(base_session_service, "ListSessionsConfig", None)
pytestmark = pytest.mark.skipif(not Config, reason="new in ADK 2.18")


async def pages(services, user, first_size, later_size):
    """Each page comes from the next service."""
    found, config = [], Config(page_size=first_size)
    for number in count():
        service = services[number % len(services)]
        page = await service.list_sessions_advanced(app_name="app", user_id=user, config=config)
        found.append([session.model_dump() for session in page.sessions])
        if not page.next_page_token:
            return found
        config = Config(page_size=later_size, page_token=page.next_page_token)


async def test_pages_from_two_regions_equal_those_of_the_adk(regions, monkeypatch):
    ours, theirs = [*map(RejoinSessionService, regions.spaces("s"))], InMemorySessionService()
    monkeypatch.setattr(_service, "_LISTED_PER_READ", 7)
    for number in range(48):
        for clock in "rejoin.google_adk._service.get_time", "google.adk.platform.time.get_time":
            monkeypatch.setattr(clock, lambda number=number: number % 5 + 0.1)
        user, state = ["ada", "a/ü"][number % 2], dict.fromkeys(["n", "user:n", "app:n"], number)
        for service in ours[0], theirs:
            key = {"app_name": "app", "user_id": user, "session_id": f"s{number}"}
            await service.create_session(**key, state=state)
    regions.settle()
    for user, sizes in product([None, "a/ü", "nobody"], [(None, None), (1, None), (6, 6), (24, 5)]):
        assert await pages(ours, user, *sizes) == await pages([theirs], user, *sizes)


async def test_a_malformed_token_or_that_of_another_listing_is_refused(space):
    service = RejoinSessionService(space)
    for _ in range(2):
        await service.create_session(app_name="app", user_id="ada")
    page = await service.list_sessions_advanced(app_name="app", config=Config(page_size=1))
    for token in page.next_page_token, "x", "é", "e30", "W1tb" * 5000:
        with pytest.raises(ValueError, match="page_token"):
            config = Config(page_token=token)
            await service.list_sessions_advanced(app_name="app", user_id="ada", config=config)
