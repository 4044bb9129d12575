"""Finds sessions by their IDs."""

from contextlib import suppress

from rejoin._data.paths import names_of
from rejoin._space import AsyncSpace
from rejoin.errors import InvalidArgument


async def ids_ever_used(space: AsyncSpace, prefix: str) -> list[str]:
    """Return the IDs with this prefix in the space's current state and in its history."""
    ids = set(await space["openai"].keys(prefix))
    with suppress(InvalidArgument):  # the space keeps no history
        page = await space.call("feed", path="/openai", limit=1000)
        while page["steps"]:
            paths = {write["path"] for step in page["steps"] for write in step.get("writes", ())}
            ids.update(name for path in paths for name in names_of(path)[1:2])
            page = await space.call("feed", path="/openai", limit=1000, cursor=page["cursor"])
    return sorted(each for each in ids if each.startswith(prefix))
