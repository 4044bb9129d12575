"""Checks of search, history and backups, made while the writers pause."""

import shutil
from collections.abc import Iterator
from contextlib import ExitStack

from real_nodes import PATIENCE, wait_until
from soak.member import SPACE, Member, cli
from soak.writer import COMMON_WORD, Writer, timed

INDEX = "values"


def search(member: Member, writer: Writer) -> Iterator[str]:
    """The index must contain exactly the writer's keys, under their current words."""

    def find(text: str) -> dict[str, str]:
        hits = member.space.index(INDEX).search(text, limit=10_000, timeout=PATIENCE)
        return {hit.names[-1]: hit.value for hit in hits}

    reading = timed(lambda: find(COMMON_WORD))
    yield from writer.ledger.key_problems(reading)
    for key in sorted(reading.values.keys() & writer.ledger.writable)[:5]:
        if (found := list(find(reading.values[key].split()[-1]))) != [key]:
            yield f"the last word of {key} matches {found}"


def history(member: Member, version: str, expected: int) -> Iterator[str]:
    """The register /round must have had the value `expected` at `version`."""
    fields = {"path": "/round", "version": version, "timeout_ms": int(PATIENCE * 1000)}
    if (found := member.ask("at", space=SPACE, **fields)["json"]) != expected:
        yield f"/round was {expected}, but the history has {found}"


def verify_backup(member: Member, writers: list[Writer]) -> None:
    """Restore a backup as a node without peers, and verify all data there."""
    unwritten = f'rejoin_space_unwritten_writes{{space="{SPACE}"}}'
    wait_until(lambda: member.metrics()[unwritten] == 0, f"an fsync on {member.name}")
    folder = member.directory.with_name("restored")
    folder.mkdir()
    cli("backup", "--socket", member.socket, folder / "backup")
    cli("restore", "--directory", folder / member.name, folder / "backup")
    with ExitStack() as stack:
        restored = Member(stack, folder, member.name, {})
        for writer in writers:
            writer.verify(restored)
    shutil.rmtree(folder)
