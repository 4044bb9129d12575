"""A copy of one writer's map that only an HTTP watch stream updates."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from real_nodes import PATIENCE
from soak.member import SPACE, TOKEN, Member
from soak.writer import Writer, timed

import rejoin


class Mirror:
    def __init__(self, stack: ExitStack, members: list[Member], writer: Writer) -> None:
        self.changes = 0
        self._ledger = writer.ledger
        thread = stack.enter_context(ThreadPoolExecutor(1))
        urls = [member.url for member in members]
        client = stack.enter_context(rejoin.connect(urls, token=TOKEN, retry_for=PATIENCE))
        watched = client.space(SPACE)[writer.interface.name]
        watch = stack.enter_context(watched.watch())
        self._values = watched.value({})
        self._following = thread.submit(self._follow, watch)

    def problems(self) -> Iterator[str]:
        assert not self._following.done(), f"the watch ended: {self._following.exception()!r}"
        return self._ledger.problems(timed(self._values.copy))

    def _follow(self, watch: Iterator[rejoin.Change]) -> None:
        for change in watch:
            self.changes += 1
            if len(change.names) == 1:
                self._values = change.value or {}
            elif change.removed:
                self._values.pop(change.names[1], None)
            else:
                self._values[change.names[1]] = change.value
