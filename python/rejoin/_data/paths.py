"""Names as steps of a path."""

import re
from urllib.parse import unquote

from rejoin.errors import WrongType

_SPECIAL = re.compile(r"[/:%\x00-\x1f\x7f]")


def escape(name: str) -> str:
    """A name as it is written in a path."""
    if not isinstance(name, str):
        raise WrongType(f"a name must be a str, and {name!r} is of type {type(name).__name__}")
    if name.isalnum():
        return name
    return _SPECIAL.sub(lambda found: f"%{ord(found[0]):02X}", name)


def path(*names: str) -> str:
    """The path through these names, whatever characters they have."""
    return "".join(f"/{escape(name) or 'map:'}" for name in names)


def names_of(text: str) -> tuple[str, ...]:
    """The names in a path, without their types."""
    return tuple(unquote(step.split(":", 1)[-1]) for step in text.split("/") if step)
