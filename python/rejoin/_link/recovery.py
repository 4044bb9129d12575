"""What is tried before a caller hears that a node has died, or has been restarted."""

from __future__ import annotations

import json

from rejoin._link.wire import Json, Steps
from rejoin.errors import ConnectionLost, Error, NotFound

_ATTEMPTS_MAX = 5
_WRITING_COMMANDS = ("apply", "revert", "undo", "redo", "erase", "stop")


def is_repeatable(request: Json) -> bool:
    return request["command"] not in _WRITING_COMMANDS or "once" in request


def is_stopping(line: bytes) -> bool:
    """Whether an answer only says that the node is going: its write may stand or not."""
    if b'"code":"closed"' not in line:
        return False
    error = json.loads(line).get("error")
    return bool(error and error["message"].startswith(("the node stop", "the node has stopped")))


def lost(request: Json, socket: str, cause: OSError) -> ConnectionLost:
    what = "did not answer" if isinstance(cause, TimeoutError) else "disconnected"
    if "once" in request:
        advice = "when it is back, node.repeat(error) completes the write exactly once"
    elif is_repeatable(request):
        advice = "call again when it is back"
    else:
        advice = "the call may have succeeded, so check before you repeat it"
    error = ConnectionLost(f"the node {what} during `{request['command']}`; {advice}", socket)
    error.request = request
    return error


def recover(request: Json, error: Error, spaces: dict[str, Json]) -> Steps[Json]:
    """The answer after all, or the error. `spaces` has the request that opens each."""
    in_doubt: ConnectionLost | None = None
    for _ in range(_ATTEMPTS_MAX):
        opening = None
        if isinstance(error, NotFound) and error.message.startswith("no space "):
            opening = spaces.get(request.get("space", ""))
        if isinstance(error, ConnectionLost) and error.request is request:
            in_doubt = error
        died = isinstance(error, ConnectionLost) and not isinstance(error.__cause__, TimeoutError)
        if not (opening or (died and is_repeatable(request))):
            break
        try:
            if opening:
                yield opening
            return (yield request)
        except Error as another:
            error = another
    if in_doubt and in_doubt is not error and not error.answer:
        raise in_doubt from error  # a later attempt that reached nobody settles nothing
    raise error
