"""One run of the application, in lock step with the simulator."""

from __future__ import annotations

import gc
import os
import threading
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import ExitStack, contextmanager
from itertools import chain
from typing import Any
from unittest import mock

from rejoin._link.wire import Json
from rejoin.errors import WrongType
from rejoin.testing.simulation import _clock, _loop, _randomness, _threads, _tracebacks
from rejoin.testing.simulation._narration import Narrator
from rejoin.testing.simulation._network import Network
from rejoin.testing.simulation._scheduler import NotSimulated, Scheduler, Stopped
from rejoin.testing.simulation._simulation import Simulation

Application = Callable[[Simulation], Awaitable[object]]
Exchange = Callable[[Json], Json | None]
"""Sends an answer, and returns the simulator's next message, or None if it has exited."""

_WATCHDOG_SECONDS = 0.25
_one_at_a_time = threading.Lock()


class Run:
    def __init__(self, application: Application, begin: Json, exchange: Exchange) -> None:
        self.seed: int = begin["seed"]
        self.passed = False
        self.traceback = ""
        """The location of the failure in the application, if it has one."""
        self._application = application
        self._begin = begin
        self._exchange = exchange
        self._commands: list[list[Any]] = []
        self._is_over = False  # whether the application has finished or failed
        self._turns = 0
        self._error: BaseException | None = None  # of this package
        self._scheduler = Scheduler(self._advance, self._fail)
        self._network = Network(self._scheduler, begin["nodes"], self._command)
        self._loop = self._new_loop()
        self._sim = Simulation(begin, self._network, self._note_failure)

    def play(self, stall_timeout: float | None) -> None:
        with self._environment():
            try:
                self._scheduler.start(threading.Thread(target=self._main, name="simulation"))
                self._scheduler.begin()
                self._watch(stall_timeout)
            finally:
                self._is_over = True
                self._scheduler.unwind()
                gc.collect()
        if self._error:
            raise self._error

    @contextmanager
    def _environment(self) -> Iterator[None]:
        if not _one_at_a_time.acquire(blocking=False):
            raise NotSimulated("a process can run only one simulation at a time")
        with ExitStack() as stack:
            stack.callback(_one_at_a_time.release)
            if gc.isenabled():
                gc.disable()
                stack.callback(gc.enable)
            gc.freeze()  # collections during the run see only its own objects
            stack.callback(gc.unfreeze)
            variables = {"REJOIN_URL": ",".join(self._sim.urls), "REJOIN_TOKEN": self._sim.token}
            stack.enter_context(mock.patch.dict(os.environ, variables))
            stack.enter_context(_randomness.seeded(self.seed))
            self._set_wall_clock = stack.enter_context(_clock.wall_clock(self._begin["wall_us"]))
            for owner, name, value in chain(
                _randomness.replacements(),
                _clock.replacements(),
                _threads.replacements(),
                _loop.replacements(self._new_loop),
                self._network.replacements(),
                Narrator(self._network, self._begin["wall_us"]).replacements(),
            ):
                stack.callback(setattr, owner, name, getattr(owner, name))
                setattr(owner, name, value)
            yield

    def _new_loop(self) -> _loop.Loop:
        return _loop.Loop(self._network, self._fail)

    def _main(self) -> None:
        async def main() -> None:
            try:
                work: object = self._application(self._sim)
                if not isinstance(work, Awaitable):
                    raise WrongType("expected `async def`; run sync code with asyncio.to_thread")
                await work
            except BaseException as error:
                self._fail(error)
            else:
                gc.collect()  # reports the tasks that failed unobserved
                self._command("done")
                self._is_over = True

        self._loop.run_then_discard(main())

    def _watch(self, stall_timeout: float | None) -> None:
        turns, since = self._turns, time.monotonic()
        while not self._scheduler.halted.wait(_WATCHDOG_SECONDS):
            if turns != self._turns or not self._scheduler.running:
                turns, since = self._turns, time.monotonic()
            elif stall_timeout is not None and time.monotonic() - since > stall_timeout:
                stall = _tracebacks.stall(self._scheduler, stall_timeout)
                raise NotSimulated(f"seed {self.seed}: {stall}")

    def _command(self, *command: Any) -> None:
        if not self._is_over:
            self._commands.append(list(command))

    def _fail(self, error: BaseException) -> None:
        if not (self._is_over or isinstance(error, Stopped)):
            self._command("fail", _tracebacks.name_of(error), _tracebacks.message_of(error))
            self._note_failure(_tracebacks.traceback_of(error))

    def _note_failure(self, traceback: str) -> None:
        if not self._is_over:
            self._is_over, self.traceback = True, traceback

    def _advance(self, wake_at: int | None) -> bool:
        try:
            return self._take_turn(wake_at)
        except BaseException as error:
            self._error = error
            return False

    def _take_turn(self, wake_at: int | None) -> bool:
        commands, self._commands = self._commands, []
        turn = self._exchange({"commands": commands, "wake_at": None if self._is_over else wake_at})
        self._turns += 1
        if not turn or "end" in turn:
            self.passed = bool(turn and turn["end"]["ok"])
            self._note_failure("" if self._is_over else _tracebacks.waiting_tasks(self._loop))
            return False
        self._scheduler.now = turn["now"]
        self._set_wall_clock(turn["now"])
        for kind, *details in turn["events"]:
            if details:
                self._network.deliver(kind, *details)
            else:
                self._loop.call_soon_threadsafe(self._sim._notify, kind)
        return True
