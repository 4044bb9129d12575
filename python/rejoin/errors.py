"""Exceptions. Each one also derives from the closest built-in exception."""

from __future__ import annotations

from typing import Any


class Error(Exception):
    """The base class. `code` is stable, `message` is for people, `where` is a path or file."""

    code = "error"

    def __init__(self, message: str, where: str = "") -> None:
        super().__init__(message)
        self.message = message
        self.where = where
        self.answer: dict[str, Any] = {}
        """The node's complete answer, if the node reported the error."""

    def __str__(self) -> str:
        return f"{self.where}: {self.message}" if self.where else self.message


class InvalidArgument(Error, ValueError):
    """An argument is invalid; retrying will not help."""

    code = "invalid_argument"


class NotFound(Error, KeyError):
    """The value does not exist."""

    code = "not_found"


class WrongType(Error, TypeError):
    """A value cannot be stored, or the data type has no such operation."""

    code = "wrong_type"


class OutOfRange(Error, IndexError):
    """An index or an amount is out of range."""

    code = "out_of_range"


class OutOfReach(OutOfRange):
    """A budget or bounded counter has the amount, but its holders are unreachable. Retry later."""


class LimitExceeded(Error, ValueError):
    """A name, value or transaction is too large."""

    code = "limit_exceeded"


class Conflict(Error):
    """A condition of the transaction does not hold. Nothing was written."""

    code = "conflict"


class Timeout(Error, TimeoutError):
    """A wait timed out."""

    code = "timeout"


class CausalTimeout(Timeout):
    """No reachable node has everything that this client wrote or read. The call did not run."""

    code = "causal_timeout"


class Unauthorized(Error, PermissionError):
    """The access token is unknown or has expired."""

    code = "unauthorized"


class Forbidden(Error, PermissionError):
    """The access token's rule does not allow the call."""

    code = "forbidden"


class Busy(Error):
    """A resource is in use, or the owner of the space is unreachable. Nothing was written."""

    code = "busy"


class Expired(Error):
    """The version is older than the retained history."""

    code = "expired"


class Closed(Error):
    """The node was closed, or the transaction has ended."""

    code = "closed"


class Unsupported(Error):
    """The node does not support a format, such as that of a directory from a later release."""

    code = "unsupported_version"


class Unavailable(Error, ConnectionError):
    """No node could be started or reached. Nothing was written."""

    code = "unavailable"


class ConnectionLost(Error, ConnectionError):
    """A request was sent and not answered. `Node.repeat` sends it again."""

    code = "connection_lost"
    request: dict[str, Any]


class OutcomeUnknown(ConnectionLost):
    """Over HTTP, a write may or may not have run, and no reachable node can tell."""

    code = "outcome_unknown"


_BY_CODE = {kind.code: kind for kind in Error.__subclasses__()} | {
    "address_in_use": Busy,
    "malformed": InvalidArgument,
}


def error_of(code: str, message: str, where: str = "") -> Error:
    """Return the exception for one of the node's error codes."""
    error = _BY_CODE.get(code, Error)(message, where)
    error.code = code
    return error
