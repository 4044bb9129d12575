"""What can go wrong, as exceptions. Each is also the built-in exception that it resembles."""

from __future__ import annotations

from typing import Any


class Error(Exception):
    """`code` is for programs, `message` says what happened, `where` names the path or file."""

    code = "error"

    def __init__(self, message: str, where: str = "") -> None:
        super().__init__(message)
        self.message = message
        self.where = where
        self.answer: dict[str, Any] = {}
        """All that the node answered, where the error is the node's."""

    def __str__(self) -> str:
        return f"{self.where}: {self.message}" if self.where else self.message


class InvalidArgument(Error, ValueError):
    """The call can never work."""

    code = "invalid_argument"


class NotFound(Error, KeyError):
    """Nothing is there."""

    code = "not_found"


class WrongType(Error, TypeError):
    """A value cannot be kept, or the data type has no such operation."""

    code = "wrong_type"


class OutOfRange(Error, IndexError):
    """An index or an amount is beyond its bound."""

    code = "out_of_range"


class LimitExceeded(Error, ValueError):
    """A name, value or transaction is too large."""

    code = "limit_exceeded"


class Conflict(Error):
    """A condition of the transaction does not hold. Nothing was written."""

    code = "conflict"


class Timeout(Error, TimeoutError):
    """What was waited for did not happen in time."""

    code = "timeout"


class Busy(Error):
    """Somebody else has what is needed: the directory, a port, all connections."""

    code = "busy"


class Expired(Error):
    """The history does not reach back so far."""

    code = "expired"


class Closed(Error):
    """The node was closed, or the transaction is over."""

    code = "closed"


class Unsupported(Error):
    """The node is older than this package, or than its directory."""

    code = "unsupported_version"


class Unavailable(Error, ConnectionError):
    """No node could be started or reached. Nothing was sent."""

    code = "unavailable"


class ConnectionLost(Error, ConnectionError):
    """A request was sent and not answered. `Node.repeat` sends it again."""

    code = "connection_lost"
    request: dict[str, Any]


_BY_CODE = {kind.code: kind for kind in Error.__subclasses__()} | {
    "address_in_use": Busy,
    "malformed": InvalidArgument,
}


def error_of(code: str, message: str, where: str = "") -> Error:
    """The exception for one of the node's error codes."""
    error = _BY_CODE.get(code, Error)(message, where)
    error.code = code
    return error
