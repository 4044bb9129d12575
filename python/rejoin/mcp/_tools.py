"""The tools. Models read their names, docstrings and field descriptions."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from importlib.metadata import distributions
from typing import Annotated

from mcp.server.mcpserver import Context, MCPServer
from mcp.server.mcpserver.exceptions import ToolError
from mcp.types import ToolAnnotations
from pydantic import Field

from rejoin.errors import CausalTimeout, Error
from rejoin.mcp._store import (
    MEMORY_CHARACTERS_MAX,
    PAGE_CHARACTERS,
    Found,
    Listing,
    Page,
    Scope,
    Store,
)

_INSTRUCTIONS = """\
Long-term memory that is shared with the user's other sessions, agents and machines. Search it \
before you start a task. Save single facts with remember, and longer documents as notes. Other \
writers may edit a note at any time, and their edits merge with yours."""

_READS = ToolAnnotations(read_only_hint=True, open_world_hint=False)
_ADDS = ToolAnnotations(destructive_hint=False, open_world_hint=False)
_CHANGES = ToolAnnotations(destructive_hint=True, open_world_hint=False)

NotePath = Annotated[str, Field(description='Such as "projects/shop.md"', max_length=200)]
Cursor = Annotated[str, Field(description="The previous page's next_cursor", max_length=20_000)]
Passage = Annotated[str, Field(max_length=PAGE_CHARACTERS)]


def create_server(store_of: Callable[[Context], Store]) -> MCPServer:
    version = next((each.version for each in distributions(name="rejoin")), "source")
    server = MCPServer(
        "rejoin",
        version=version,
        instructions=_INSTRUCTIONS,
        log_level="WARNING",
        subscriptions=False,
    )

    @contextmanager
    def opened(context: Context) -> Iterator[Store]:
        try:
            store = store_of(context)
            try:
                yield store
            except CausalTimeout:
                store.node.reset_tokens()  # the node with those writes may never return
                raise ToolError(
                    "the call did not run, because no reachable node has your latest writes; "
                    "call again to continue without them"
                ) from None
        except Error as error:
            raise ToolError(str(error)) from error

    @server.tool(annotations=_ADDS, structured_output=False)
    def remember(
        text: Annotated[str, Field(pattern=r"\S", max_length=MEMORY_CHARACTERS_MAX)],
        context: Context,
    ) -> str:
        """Save one fact, preference or decision for later sessions.

        Word it so that it makes sense without this conversation. To correct a memory, forget it and
        remember the new text.
        """
        with opened(context) as store:
            return f"Remembered with id {store.remember(text)}"

    @server.tool(annotations=_READS)
    def search(
        context: Context,
        query: Annotated[str, Field(max_length=2_000)] = "",
        scope: Scope = "all",
        cursor: Cursor = "",
    ) -> Found:
        """Find memories and notes that contain any of the query's words, best match first.

        This matches words and not meanings, so include synonyms. Without a query, it lists the
        newest memories first. A result is a memory with its id, or an excerpt of a note.
        """
        with opened(context) as store:
            return store.search(query, scope, cursor)

    @server.tool(annotations=_CHANGES, structured_output=False)
    def forget(
        id: Annotated[
            str, Field(description="From remember or search", min_length=1, max_length=200)
        ],
        context: Context,
    ) -> str:
        """Permanently erase a memory on all machines."""
        with opened(context) as store:
            store.forget(id)
        return "Forgotten"

    @server.tool(annotations=_READS)
    def list_notes(
        context: Context,
        prefix: Annotated[str, Field(description='Such as "projects/"', max_length=200)] = "",
        cursor: Cursor = "",
    ) -> Listing:
        """List the paths of the notes that start with the prefix, in sorted order."""
        with opened(context) as store:
            return store.list_notes(prefix, cursor)

    @server.tool(annotations=_READS)
    def read_note(
        path: NotePath,
        context: Context,
        offset: Annotated[int, Field(description="In characters", ge=0)] = 0,
    ) -> Page:
        """Read a note. If next_offset is not null, pass it as offset to read the next page."""
        with opened(context) as store:
            return store.read_note(path, offset)

    @server.tool(annotations=_ADDS, structured_output=False)
    def append_note(
        path: NotePath, text: Annotated[Passage, Field(min_length=1)], context: Context
    ) -> str:
        """Create a note, or add lines at the end of an existing one."""
        with opened(context) as store:
            store.append_note(path, text)
        return "Saved"

    @server.tool(annotations=_CHANGES, structured_output=False)
    def edit_note(
        path: NotePath,
        old_text: Annotated[Passage, Field(min_length=1)],
        new_text: Passage,
        context: Context,
    ) -> str:
        """Replace old_text, which must occur exactly once in the note, with new_text.

        Concurrent edits by other writers are kept. If two writers replaced the same words, the note
        has both replacements side by side; edit it to keep the right one.
        """
        with opened(context) as store:
            store.edit_note(path, old_text, new_text)
        return "Saved"

    @server.tool(annotations=_CHANGES, structured_output=False)
    def delete_note(path: NotePath, context: Context) -> str:
        """Delete a note on all machines. To change a note, use edit_note instead."""
        with opened(context) as store:
            store.delete_note(path)
        return "Deleted"

    return server
