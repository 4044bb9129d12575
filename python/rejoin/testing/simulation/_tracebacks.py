"""Locates errors and waits in the application's own code."""

from __future__ import annotations

import asyncio
import re
import sys
import sysconfig
import traceback
from collections.abc import Iterable, Iterator
from pathlib import Path
from types import FrameType
from typing import Any

import rejoin
from rejoin.testing.simulation._scheduler import Scheduler

_PACKAGE = str(Path(__file__).parent)
_LIBRARIES = (
    *(sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib")),
    str(Path(rejoin.__file__).parent) + "/",
    "<frozen",
)
_ADDRESS = re.compile(r" at 0x[0-9a-f]+")
_WAITS_SHOWN = 8


def name_of(error: BaseException) -> str:
    """The error's type and location. A shrunk run must fail with the same name."""
    error = _first(error)
    return f"{type(error).__name__} at {_location(traceback.extract_tb(error.__traceback__))}"


def message_of(error: BaseException) -> str:
    """One line that is the same in every process."""
    error = _first(error)
    return _ADDRESS.sub("", str(error).partition("\n")[0]) or type(error).__name__


def traceback_of(error: BaseException) -> str:
    """Omits the frames of libraries that lead to the application's code."""
    report = traceback.TracebackException.from_exception(error)
    own = [index for index, frame in enumerate(report.stack) if _is_own(frame)]
    if own:
        report.stack[: own[-1]] = [report.stack[index] for index in own[:-1]]
    return "".join(report.format()).rstrip()


def caller() -> str:
    """The application's line that called into this package."""
    frames = [frame for frame in traceback.extract_stack() if _is_own(frame)]
    return "".join(traceback.format_list(frames[-1:])).rstrip()


def waiting_tasks(loop: asyncio.AbstractEventLoop) -> str:
    stacks = [_summaries(_awaited(task.get_coro())) for task in asyncio.all_tasks(loop)]
    places = sorted({_location(stack) for stack in stacks if stack})
    return "Tasks were still waiting at " + ", ".join(places[:_WAITS_SHOWN])


def stall(scheduler: Scheduler, seconds: float) -> str:
    frames = sys._current_frames()
    running, others = "", []
    for thread, strand in list(scheduler.strands.items()):
        if frame := frames.get(thread.ident or 0):
            stack = [f for f in traceback.extract_stack(frame) if _PACKAGE not in f.filename]
            if strand is scheduler.running:
                own = [each for each in stack[:-1] if _is_own(each)]
                running = "".join(traceback.format_list([*own, *stack[-1:]]))
            else:
                others.append(f"Another thread is suspended at {_location(stack)}\n")
    return (
        f"virtual time has not advanced for {seconds:g} s of real time, because this code is "
        f"still running:\n{running}{''.join(others[:_WAITS_SHOWN])}"
        "It is a busy loop, real I/O, or a wait for a lock or thread that was created outside the "
        "run. Create locks inside the simulated function, and replace services with fakes. For "
        "slow code or a debugger, pass stall_timeout=None."
    )


def _first(error: BaseException) -> BaseException:
    while type(error).__name__ in ("ExceptionGroup", "BaseExceptionGroup"):
        error = error.exceptions[0]  # type: ignore[attr-defined]
    return error


def _is_own(frame: traceback.FrameSummary) -> bool:
    return not frame.filename.startswith(_LIBRARIES)


def _location(frames: Iterable[traceback.FrameSummary]) -> str:
    stack = list(frames)
    for frame in ([each for each in stack if _is_own(each)] or stack)[-1:]:
        return f"{Path(frame.filename).name}:{frame.lineno}"
    return "an unknown location"


def _awaited(coroutine: Any) -> Iterator[FrameType]:
    while frame := getattr(coroutine, "cr_frame", None):
        yield frame
        coroutine = coroutine.cr_await


def _summaries(frames: Iterable[FrameType]) -> traceback.StackSummary:
    return traceback.StackSummary.extract((frame, frame.f_lineno) for frame in frames)
