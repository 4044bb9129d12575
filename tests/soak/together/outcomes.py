"""The outcomes of a write."""

from typing import NamedTuple

from soak.ledger import Write


class Attempt(NamedTuple):
    """A write that is durable, or else has an unknown outcome."""

    write: Write
    is_acknowledged: bool


class Refused(Exception):
    """A write that must have no effect."""

    def __init__(self, code, message=""):
        super().__init__(code, message)
        self.code, self.message = code, message
