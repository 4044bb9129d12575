"""What the model reads about a tool call after two regions have continued an ADK session."""

import asyncio

import pytest
from google.adk.agents import LlmAgent
from google.adk.apps.app import App
from google.adk.events import Event, EventActions
from google.adk.events.event_actions import EventCompaction
from google.adk.models import BaseLlm, LlmResponse
from google.adk.runners import Runner
from google.adk.sessions.base_session_service import GetSessionConfig
from google.adk.tools import FunctionTool
from google.genai.types import Content, FunctionResponse, Part

from rejoin.google_adk import RejoinSessionService

TRIP = {"app_name": "travel", "user_id": "ada", "session_id": "trip"}
PAID = {"status": "paid"}
UNKNOWN = {
    "error": "The outcome of this call is unknown: it may have taken effect. "
    "Do not repeat it; tell the user that it needs to be checked."
}


class Cashier(BaseLlm):
    model: str = "scripted"
    results: list[dict] = []  # noqa: RUF012

    async def generate_content_async(self, llm_request, stream=False):
        parts = [part for content in llm_request.contents for part in content.parts]
        self.results = [part.function_response.response for part in parts if part.function_response]
        call = Part.from_function_call(name="pay", args={})
        part = call if parts[-1].text == "pay" else Part(text="ok")
        yield LlmResponse(content=Content(role="model", parts=[part]))


class Desk:
    """One agent in two regions. Its tool returns `outcome`, once `may_finish` is set."""

    def __init__(self, regions, outcome=PAID, confirmation=True):
        self.regions, self.model, self.payments = regions, Cashier(), 0
        self.started, self.may_finish = asyncio.Event(), asyncio.Event()
        self.may_finish.set()

        async def pay() -> dict:
            """Pay the bill."""
            self.payments += 1
            self.started.set()
            await self.may_finish.wait()
            return outcome

        tools = [FunctionTool(pay, require_confirmation=confirmation)]
        app = App(name="travel", root_agent=LlmAgent(name="agent", model=self.model, tools=tools))
        self.services = [RejoinSessionService(space) for space in regions.spaces("s")]
        self.runners = [
            Runner(app=app, session_service=each, auto_create_session=True)
            for each in self.services
        ]

    async def send(self, region, part):
        message = Content(role="user", parts=[Part(text=part) if isinstance(part, str) else part])
        run = self.runners[region].run_async(user_id="ada", session_id="trip", new_message=message)
        return [call async for event in run for call in event.get_function_calls()]

    async def partition_after(self, text):
        """Returns the approval and the rejection of the last call."""
        calls = await self.send(0, text)
        self.regions.settle()
        self.regions.cut()
        return [
            Part(
                function_response=FunctionResponse(id=c.id, name=c.name, response={"confirmed": v})
            )
            for c in calls[-1:]
            for v in (True, False)
        ]

    async def start_paying(self, part):
        self.may_finish.clear()
        run = asyncio.create_task(self.send(0, part))
        await self.started.wait()
        return run

    async def results(self):
        """What the model reads after healing. Every window must be the end of the whole session."""
        self.regions.heal()
        events = (await self.services[1].get_session(**TRIP)).events
        for count in range(1, len(events) + 1):
            config = GetSessionConfig(num_recent_events=count)
            recent = await self.services[0].get_session(**TRIP, config=config)
            assert recent.events == events[-count:]
        await self.send(1, "Is it paid?")
        return self.model.results


@pytest.mark.parametrize("outcome", [PAID, {"error": "the card was declined"}])
@pytest.mark.parametrize("other", ["rejects", "chats"])
@pytest.mark.parametrize("order", [1, -1])
async def test_the_model_reads_the_result_of_an_approved_call(regions, order, other, outcome):
    desk = Desk(regions, outcome)
    approval, rejection = await desk.partition_after("pay")
    for region, part in enumerate([approval, rejection if other == "rejects" else "hi"][::order]):
        await desk.send(region, part)
    assert await desk.results() == [outcome]
    await desk.send(0, approval)
    assert desk.payments == 1


async def test_the_model_reads_the_result_although_a_summary_sorts_the_prompt_by_time(regions):
    desk = Desk(regions)
    await desk.send(0, "hello")
    session = await desk.services[0].get_session(**TRIP)
    summary = EventCompaction(
        start_timestamp=session.events[0].timestamp,
        end_timestamp=session.events[-1].timestamp,
        compacted_content=Content(role="model", parts=[Part(text="summary")]),
    )
    event = Event(author="user", invocation_id="summary", actions=EventActions(compaction=summary))
    await desk.services[0].append_event(session, event)
    approval, rejection = await desk.partition_after("pay")
    await desk.send(1, rejection)
    await desk.send(0, approval)
    assert await desk.results() == [PAID]


async def test_a_call_that_nobody_approved_is_not_reported_as_unknown(regions):
    desk = Desk(regions)
    _, rejection = await desk.partition_after("pay")
    await desk.send(1, "hi")
    await desk.send(0, rejection)
    assert await desk.results() == [{"error": "This tool call is rejected."}]


@pytest.mark.parametrize("other", ["rejects", "chats", "chats, and no approval is needed"])
async def test_a_started_call_has_an_unknown_outcome_until_it_finishes(regions, other):
    needs_approval = "no approval" not in other
    desk = Desk(regions, confirmation=needs_approval)
    answers = await desk.partition_after("pay" if needs_approval else "hello")
    await desk.send(1, answers[1] if other == "rejects" else "hi")
    run = await desk.start_paying(answers[0] if needs_approval else "pay")
    for _ in range(2):
        assert await desk.results() == [UNKNOWN]
    desk.may_finish.set()
    await run
    assert await desk.results() == [PAID]
