"""After an erasure, a session's text is nowhere on either of two nodes, and other text stays."""

import re
from pathlib import Path

import pytest
from google.adk.events import Event, EventActions
from google.genai.types import Content, Part
from pydantic_ai import Conversation
from pydantic_ai.messages import ModelRequest

import rejoin
from rejoin._offload import offload_large_values
from rejoin.claude_agent import RejoinSessionStore
from rejoin.google_adk import RejoinSessionService
from rejoin.openai_agents import RejoinSession
from rejoin.pydantic_ai import RejoinConversationStore


class OpenAI:
    indexed = "/openai/*/*"

    def __init__(self, space):
        self.space = space

    def session(self, user, name):
        return RejoinSession(f"{user}:{name}", self.space)

    async def write(self, user, name, texts):
        await self.session(user, name).add_items([{"role": "user", "content": t} for t in texts])

    async def read(self, user, name):
        return await self.session(user, name).get_items()

    async def delete(self, user, name):
        await self.session(user, name).clear_session()

    async def erase_session(self, user, name):
        await self.session(user, name).erase_session()

    async def erase_user(self, user):
        await RejoinSession.erase_user(self.space, prefix=f"{user}:")


class Claude:
    indexed = "/claude/*/*/main/batches/*"

    def __init__(self, space):
        self.store = RejoinSessionStore(space)
        self.erase_user = self.store.erase_project

    async def write(self, user, name, texts):
        key = {"project_key": user, "session_id": name}
        for text in texts:
            await self.store.append(key, [{"type": "user", "message": {"content": text}}])
        await self.store.append(key, [{"type": "tag", "tag": texts[0]}])
        await self.store.append(key | {"subpath": "subagents/1"}, [{"type": texts[0]}])

    async def read(self, user, name):
        return await self.store.load({"project_key": user, "session_id": name})

    async def delete(self, user, name):
        await self.store.delete({"project_key": user, "session_id": name})

    async def erase_session(self, user, name):
        await self.store.erase_session({"project_key": user, "session_id": name})


class Adk:
    indexed = "/adk/*/users/*/sessions/*/events/*"

    def __init__(self, space):
        self.service = RejoinSessionService(space)

    async def write(self, user, name, texts):
        session = await self.service.create_session(app_name="app", user_id=user, session_id=name)
        # Only `erase_user` covers the user's state, and the test's single erasure is of "first".
        state = {"note" if name == "first" else f"user:{name}": texts[0]}
        for text in texts:
            content, actions = Content(parts=[Part(text=text)]), EventActions(state_delta=state)
            await self.service.append_event(session, Event(content=content, actions=actions))

    async def read(self, user, name):
        return await self.service.get_session(app_name="app", user_id=user, session_id=name)

    async def delete(self, user, name):
        await self.service.delete_session(app_name="app", user_id=user, session_id=name)

    async def erase_session(self, user, name):
        await self.service.erase_session(app_name="app", user_id=user, session_id=name)

    async def erase_user(self, user):
        await self.service.erase_user(app_name="app", user_id=user)


class PydanticAI:
    indexed = "/pydantic_ai/conversations/*/messages/*"

    def __init__(self, space):
        self.store = RejoinConversationStore(space)
        self.erase_user = self.store.erase_scope

    async def write(self, user, name, texts):
        messages = list(map(ModelRequest.user_text_prompt, texts))
        conversation = Conversation(conversation_id=f"{user}:{name}", messages=messages)
        await self.store.save(conversation, scope=user)
        await self.store.update(conversation.conversation_id, title=texts[0])

    async def read(self, user, name):
        return await self.store.load(f"{user}:{name}")

    async def delete(self, user, name):
        await self.store.delete(f"{user}:{name}")

    async def erase_session(self, user, name):
        await self.store.erase_conversation(f"{user}:{name}")


SESSIONS = {
    "secretfirst": ("a/1", "first"),
    "secretsecond": ("a/1", "second"),
    "secretdeleted": ("a/1", "deleted"),
    "secretother": ("a/12", "first"),
}


def secrets_in(value):
    return set(re.findall("|".join(SESSIONS), str(value)))


async def traces(space, adapter, references):
    """The secrets that each way of reading finds."""
    files = (file for file in Path(space.node.status()["directory"]).rglob("*") if file.is_file())
    held = [each for each in references if space.attachments.status(each).complete]
    found = {
        "adapter": [await adapter(space).read(*key) for key in SESSIONS.values()],
        "read": space.value(),
        "search": [space.index("text").search(secret) for secret in SESSIONS],
        "feed": space.feed(limit=1000),
        "history": space.call("history", limit=1000),
        "attachments": [space.attachments.read(each) for each in held],
        "files": [file.read_bytes() for file in files],
    }
    return {way: secrets_in(value) for way, value in found.items()}


@pytest.mark.parametrize("adapter", [OpenAI, Claude, Adk, PydanticAI])
async def test_erasing_a_session_and_then_a_user_leaves_no_trace(regions, until, adapter):
    spaces = [node.space("agents", history=True) for node in (regions.a, regions.b)]
    spaces[0].index("text").create(adapter.indexed, text="/")
    here = adapter(offload_large_values(spaces[0], above=16384))
    for secret, key in SESSIONS.items():
        await here.write(*key, [secret, secret + " " * 20_000])
    references = set(re.findall(r"rejoin-offloaded::([^'\"]+)", str(spaces[0].value())))
    for reference in references:
        spaces[0].attachments.wait(reference, peers=1, timeout=60)
    await here.delete("a/1", "deleted")

    async def require_only(secrets):
        regions.settle()
        until(lambda: not any(each["open"] for each in spaces[0].call("erasures")["erasures"]))
        for space in spaces:
            for way, found in (await traces(space, adapter, references)).items():
                is_current = way in ("adapter", "read", "search")
                ignored = {"secretdeleted"} & secrets if is_current else set()
                assert found - ignored == secrets - ignored, way

    await require_only({*SESSIONS})
    await here.erase_session("a/1", "first")
    await require_only({*SESSIONS} - {"secretfirst"})
    await adapter(spaces[1]).erase_user("a/1")
    await require_only({"secretother"})

    await here.write("a/1", "first", ["new"])
    assert "new" in str(await here.read("a/1", "first"))


async def test_a_prefix_selects_whole_user_ids_in_a_space_without_history(space):
    for name in "u1:a", "u1:b", "u12:a":
        await RejoinSession(name, space).add_items([{}])
    for prefix in "", "u1", "ü", None:
        with pytest.raises(rejoin.InvalidArgument, match="separator"):
            await RejoinSession.erase_user(space, prefix=prefix)
    assert await RejoinSession.erase_user(space, prefix="u1:") == ["u1:a", "u1:b"]
    assert await RejoinSession.erase_user(space, prefix="u1:") == []
    assert space["openai"].keys() == ["u12:a"]


async def test_an_expired_session_is_found_late_in_a_long_history(node, until):
    space = node.space("expired", history=True)
    busy = RejoinSession("bob:1", node.space("expired", history=True, wait="applied"))
    for _ in range(1100):
        await busy.add_items([{}])
    await RejoinSession("ada:1", space, ttl=0.05).add_items([{}])
    until(lambda: space["openai"].keys() == ["bob:1"])
    assert await RejoinSession.erase_user(space, prefix="ada:") == ["ada:1"]
