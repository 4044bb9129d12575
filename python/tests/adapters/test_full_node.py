"""On a node at `memory_max`, the adapters still read and clean up."""

import pytest
from ballast import ballast
from pydantic_ai import Conversation
from pydantic_ai.messages import ModelRequest

import rejoin
from rejoin.claude_agent import RejoinSessionStore
from rejoin.openai_agents import RejoinSession
from rejoin.pydantic_ai import RejoinConversationStore

KEY = {"project_key": "p", "session_id": "s"}
SUBAGENT = KEY | {"subpath": "sub"}
ITEMS = [{"role": "user", "content": letter * 300_000} for letter in "abc"]  # too long to send back


def adapters(node, ttl):
    space = node.space("s", wait="applied")
    sessions = (RejoinSession(name, space, ttl=ttl) for name in ("long", "last", "other"))
    return RejoinSessionStore(space, ttl=ttl), RejoinConversationStore(space, ttl=ttl), *sessions


@pytest.mark.parametrize("ttl", [None, 3600])
@pytest.mark.slow_over_http
async def test_reads_and_removals_are_not_refused(tmp_path, ttl, open_node):
    messages = [ModelRequest.user_text_prompt(item["content"]) for item in ITEMS]
    with rejoin.open(tmp_path) as node:
        store, conversations, long, last, other = adapters(node, ttl)
        await conversations.save(Conversation(conversation_id="c", messages=messages))
        await long.add_items(ITEMS)
        await long.add_items([await long.pop_item()])
        for session in last, other:
            await session.add_items([{"content": "only"}])
        for key in KEY, SUBAGENT:
            await store.append(key, [{"type": "user", "uuid": "u"}])

    with ballast(), open_node(tmp_path, memory_max="48MB") as node:
        store, conversations, long, last, other = adapters(node, ttl)
        with pytest.raises(rejoin.LimitExceeded):
            await long.replace_items([{"content": "summary"}])
        assert await long.get_items() == ITEMS
        assert len(await store.load(KEY)) == len(await store.list_session_summaries("p")) == 1
        assert await store.list_subkeys(KEY) == ["sub"]
        assert (await conversations.load("c")).messages == messages

        assert [await long.pop_item(), await long.pop_item()] == ITEMS[:0:-1]
        await long.clear_session()
        await last.pop_item()
        await other.replace_items([])
        await store.delete(SUBAGENT)
        await store.delete(KEY)
        await conversations.delete("c")
        assert await conversations.list_conversations() == []
        assert [await session.get_items() for session in (long, last, other)] == [[], [], []]
        assert await store.list_sessions("p") == []
        with pytest.raises(rejoin.LimitExceeded):
            await long.add_items([{"content": "still full"}])
