"""A compiled graph that merges a thread's branches before each run."""

from __future__ import annotations

import asyncio
import inspect
import math
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Generator, Iterable, Iterator
from contextlib import aclosing
from typing import Any, ClassVar, TypeVar

from langchain_core.runnables import RunnableConfig
from langgraph._internal._config import ensure_config
from langgraph._internal._constants import CONFIG_KEY_TASK_ID

import rejoin
from rejoin._http import waits
from rejoin.langgraph._head import Options
from rejoin.langgraph._merge.ancestry import Graph
from rejoin.langgraph._merge.branches import saver_of
from rejoin.langgraph._merge.report import Merged
from rejoin.langgraph._run import Run
from rejoin.langgraph._waits import afinishing, finishing, uncancelled

G = TypeVar("G", bound=Graph)

_LEASE_SECONDS_MAX = 86_400


def auto_merge(
    graph: G,
    *,
    on_merge: Callable[[Merged], object] | None = None,
    resume_once: bool = True,
    resume_timeout: float = 5,
    idempotent: Iterable[str] = (),
    lease: float = 15,
) -> G:
    """Makes the graph call `merge` before each run and state update, and returns the graph.

    `on_merge` receives each non-empty `Merged`; without it, the `unjoined` entries are logged. For
    async runs it is called in a worker thread.

    With `resume_once`, an interrupt is resumed at most once in the whole cluster, even during a
    partition. An answer waits up to `resume_timeout` seconds for its interrupt and for the right to
    resume it, and then raises `ResumeRefused`. A step is stalled if its run has not renewed its
    lease for `lease` seconds. `idempotent` names the tools and graph nodes that may then run again.
    """
    saver_of(graph)
    if on_merge is not None and (not callable(on_merge) or inspect.iscoroutinefunction(on_merge)):
        raise rejoin.WrongType("expected a synchronous function that takes a Merged", "on_merge")
    if not isinstance(resume_timeout, (int, float)) or not 0 <= resume_timeout < math.inf:
        raise rejoin.InvalidArgument("expected a number of seconds, 0 or more", "resume_timeout")
    if not isinstance(lease, (int, float)) or not 0 < lease <= _LEASE_SECONDS_MAX:
        raise rejoin.InvalidArgument("expected a number of seconds, up to a day", "lease")
    names = list(idempotent) if isinstance(idempotent, Iterable) else [idempotent]
    if isinstance(idempotent, str) or not all(isinstance(name, str) for name in names):
        raise rejoin.WrongType("expected a list of the names of tools and nodes", "idempotent")
    # The options belong to the class, because `with_config` and `copy` keep only the class and
    # the constructor's arguments.
    kind = type(graph)
    bases = (kind,) if isinstance(graph, _AutoMerging) else (_AutoMerging, kind)
    options = Options(on_merge, resume_once, resume_timeout, frozenset(names), lease)
    graph.__class__ = type(kind.__name__, bases, {"_options": options})
    return graph


def options_of(graph: Graph) -> Options:
    if not (isinstance(graph, _AutoMerging) and graph._options.resume_once):
        raise rejoin.InvalidArgument("expected the result of auto_merge, with resume_once", "graph")
    return graph._options


class _AutoMerging(Graph):
    """All other ways to run a graph, such as `invoke` and `astream_events`, call these methods."""

    _options: ClassVar[Options]

    def stream(self, input: Any, config: Any = None, **options: Any) -> Iterator[Any]:
        if not (run := self._new_run(config, input, has_breakpoints=_has_breakpoints(options))):
            yield from super().stream(input, config, **options)
            return
        while True:
            waits.run(run.begin())
            chunks = _attempt(run, config, options)
            yield from finishing(chunks) if run.lease.is_approved else chunks
            if not run.is_overtaken:
                return

    async def astream(self, input: Any, config: Any = None, **options: Any) -> AsyncIterator[Any]:
        run = self._new_run(config, input, has_breakpoints=_has_breakpoints(options))
        while True:
            if run:
                await waits.arun(run.begin())
                chunks: Any = _aattempt(run, config, options)
                chunks = afinishing(chunks) if run.lease.is_approved else chunks
            else:
                chunks = super().astream(input, config, **options)
            async with aclosing(chunks):
                async for chunk in chunks:
                    yield chunk
            if not (run and run.is_overtaken):
                return

    def bulk_update_state(self, config: RunnableConfig, supersteps: Any) -> RunnableConfig:
        if not (run := self._new_run(config, is_update=True)):
            return super().bulk_update_state(config, supersteps)
        while True:
            waits.run(run.begin())
            try:
                updated: RunnableConfig = _plain(run).bulk_update_state(
                    _extended(config, run), supersteps
                )
            except BaseException as error:
                if not _end(run, error):
                    raise
            else:
                _end(run, None)
                return updated

    async def abulk_update_state(self, config: RunnableConfig, supersteps: Any) -> RunnableConfig:
        if not (run := self._new_run(config, is_update=True)):
            return await super().abulk_update_state(config, supersteps)

        async def update() -> RunnableConfig | None:
            try:
                updated: RunnableConfig = await _plain(run).abulk_update_state(
                    _extended(config, run), supersteps
                )
            except BaseException as error:
                if not await _aend(run, error):
                    raise
                return None
            await _aend(run, None)
            return updated

        while True:
            await waits.arun(run.begin())
            # Between spending the right and writing the checkpoint, the thread is locked.
            if updated := await (uncancelled(update()) if run.gate else update()):
                return updated

    def _new_run(
        self, config: RunnableConfig | None, given: Any = None, **kind: bool
    ) -> Run | None:
        """Returns None if this graph runs as a subgraph: the root graph has merged."""
        config = ensure_config(self.config, config)
        if CONFIG_KEY_TASK_ID in config["configurable"]:
            return None
        return Run(self, self._options, config, given, **kind)


def _plain(run: Run) -> Any:
    """The run's graph with LangGraph's own methods."""
    graph: Any = run.graph
    return super(_AutoMerging, graph)


def _has_breakpoints(options: dict[str, Any]) -> bool:
    return bool(options.get("interrupt_before") or options.get("interrupt_after"))


def _attempt(run: Run, config: Any, options: dict[str, Any]) -> Generator[Any, None, None]:
    try:
        with run.lease.renewing():
            yield from _plain(run).stream(run.input, _extended(config, run), **options)
    except BaseException as error:
        if not _end(run, error):
            raise
    else:
        _end(run, None)


async def _aattempt(run: Run, config: Any, options: dict[str, Any]) -> AsyncGenerator[Any, None]:
    try:
        with run.lease.arenewing():
            chunks = _plain(run).astream(run.input, _extended(config, run), **options)
            async with aclosing(chunks):
                async for chunk in chunks:
                    yield chunk
    except BaseException as error:
        if not await _aend(run, error):
            raise
    else:
        await _aend(run, None)


def _extended(config: RunnableConfig | None, run: Run) -> RunnableConfig:
    config = config or {}
    return {**config, "configurable": {**config.get("configurable", {}), **run.additions}}


def _end(run: Run, error: BaseException | None) -> bool:
    """Returns True if the run is to begin again."""
    waits.run(run.end(error))
    return run.is_overtaken


async def _aend(run: Run, error: BaseException | None) -> bool:
    if gate := run.gate:
        gate.close()

    async def end() -> None:
        if gate and gate.task:
            await asyncio.wait([gate.task])
        await waits.arun(run.end(error))

    if gate or run.lease.held:
        await uncancelled(end())
    return run.is_overtaken
