"""The adapters keep values that no request could hold, and another node reads them."""

import asyncio

from pydantic_ai import Conversation
from pydantic_ai.messages import ModelRequest

from rejoin.claude_agent import RejoinSessionStore
from rejoin.google_adk import RejoinSessionService
from rejoin.langgraph import RejoinStore
from rejoin.openai_agents import RejoinSession
from rejoin.pydantic_ai import RejoinConversationStore

LARGE = "0123456789abcdef" * ((1 << 20) + 1)


def test_every_adapter_keeps_a_large_value(regions):
    here, there = regions.spaces("agents")
    key = {"project_key": "p", "session_id": "s"}
    entries = [{"type": "user", "uuid": "1", "text": "small"}, {"type": "user", "text": LARGE}]
    session = {"app_name": "a", "user_id": "u", "session_id": "s"}
    items = [{"role": "user", "content": LARGE}]
    conversation = Conversation(
        conversation_id="c", messages=[ModelRequest.user_text_prompt(LARGE)]
    )

    async def write_here_and_read_there():
        await RejoinSessionStore(here).append(key, entries)
        await RejoinSession("s", here).add_items(items)
        await RejoinStore(here).aput(("files",), "a", {"text": LARGE})
        await RejoinSessionService(here).create_session(**session, state={"text": LARGE})
        await RejoinConversationStore(here).save(conversation)
        regions.settle()
        assert await RejoinConversationStore(there).load("c") == conversation
        assert (await RejoinSessionService(there).get_session(**session)).state == {"text": LARGE}
        assert await RejoinSessionStore(there).load(key) == entries
        assert await RejoinSession("s", there).get_items() == items
        assert (await RejoinStore(there).aget(("files",), "a")).value == {"text": LARGE}
        assert await RejoinSession("s", there).pop_item() == items[0]

    asyncio.run(write_here_and_read_there())
