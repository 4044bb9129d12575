"""The causal tokens of one space."""

from __future__ import annotations

import itertools

Entries = dict[int, str]

# Entries are numbered, because two threads that hold equivalent tokens would otherwise remove each
# other's. Each change below is one dict operation, and adds before it removes, so it needs no lock.
_numbers = itertools.count()


class Tokens:
    def __init__(self) -> None:
        self.seen: Entries = {}  # covers everything that the client has read or written
        self.durable: Entries = {}  # covers its writes that no crash can lose

    def fall_back(self, unreachable: Entries) -> None:
        """Give up on these entries, except for the durable writes among them."""
        for token in self.durable.copy().values():
            replace(self.seen, {}, token)
        for number in unreachable:
            self.seen.pop(number, None)


def replace(entries: Entries, covered: Entries, token: str) -> Entries:
    """Add a token in place of the entries that it covers, and return the new entry."""
    new = next(_numbers)
    entries[new] = token
    for number in covered:
        entries.pop(number, None)
    return {new: token}


def header_of(entries: Entries) -> bytes:
    return ",".join(dict.fromkeys(entries.values())).encode("latin-1")


def first_part(entries: Entries, bytes_max: int) -> Entries:
    """Return as many entries as fit in a header, but at least two."""
    part: Entries = {}
    for number, token in entries.items():
        bytes_max -= len(token) + 1
        if bytes_max < 0 and len(part) >= 2:
            break
        part[number] = token
    return part
