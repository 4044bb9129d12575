"""A compiled graph that merges a thread's branches before each run."""

from __future__ import annotations

import asyncio
import inspect
import math
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import aclosing
from typing import Any, ClassVar, TypeVar

from langchain_core.runnables import RunnableConfig
from langgraph._internal._config import ensure_config
from langgraph._internal._constants import CONFIG_KEY_TASK_ID

import rejoin
from rejoin._http import waits
from rejoin.langgraph._merge.ancestry import Graph
from rejoin.langgraph._merge.branches import saver_of
from rejoin.langgraph._merge.report import Merged
from rejoin.langgraph._run import Options, Run
from rejoin.langgraph._waits import uncancelled

G = TypeVar("G", bound=Graph)


def auto_merge(
    graph: G,
    *,
    on_merge: Callable[[Merged], object] | None = None,
    resume_once: bool = False,
    resume_timeout: float = 5,
) -> G:
    """Makes the graph call `merge` before each run and state update, and returns the graph.

    `on_merge` receives each non-empty `Merged`; without it, the `unjoined` entries are logged. For
    async runs it is called in a worker thread.

    With `resume_once`, an interrupt is resumed at most once in the whole cluster, even during a
    partition. An answer waits up to `resume_timeout` seconds for its interrupt and for the right to
    resume it, and then raises `ResumeRefused`.
    """
    saver_of(graph)
    if on_merge is not None and (not callable(on_merge) or inspect.iscoroutinefunction(on_merge)):
        raise rejoin.WrongType("expected a synchronous function that takes a Merged", "on_merge")
    if not isinstance(resume_timeout, (int, float)) or not 0 <= resume_timeout < math.inf:
        raise rejoin.InvalidArgument("expected a number of seconds, 0 or more", "resume_timeout")
    # The options belong to the class, because `with_config` and `copy` keep only the class and
    # the constructor's arguments.
    kind = type(graph)
    bases = (kind,) if isinstance(graph, _AutoMerging) else (_AutoMerging, kind)
    options = Options(on_merge, resume_once, resume_timeout)
    graph.__class__ = type(kind.__name__, bases, {"_options": options})
    return graph


class _AutoMerging(Graph):
    """All other ways to run a graph, such as `invoke` and `astream_events`, call these methods."""

    _options: ClassVar[Options]

    def stream(self, input: Any, config: Any = None, **options: Any) -> Iterator[Any]:
        if not (run := self._new_run(config, input)):
            yield from super().stream(input, config, **options)
            return
        while True:
            waits.run(run.begin())
            try:
                yield from _plain(run).stream(run.input, _extended(config, run), **options)
            except BaseException as error:
                if not waits.run(run.end(error)):
                    raise
            else:
                if not waits.run(run.end(None)):
                    return

    async def astream(self, input: Any, config: Any = None, **options: Any) -> AsyncIterator[Any]:
        if not (run := self._new_run(config, input)):
            chunks: Any = super().astream(input, config, **options)
            async with aclosing(chunks):
                async for chunk in chunks:
                    yield chunk
            return
        while True:
            await waits.arun(run.begin())
            try:
                chunks = _plain(run).astream(run.input, _extended(config, run), **options)
                async with aclosing(chunks):
                    async for chunk in chunks:
                        yield chunk
            except BaseException as error:
                if not await _aend(run, error):
                    raise
            else:
                if not await _aend(run, None):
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
                if not waits.run(run.end(error)):
                    raise
            else:
                waits.run(run.end(None))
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
        self, config: RunnableConfig | None, given: Any = None, *, is_update: bool = False
    ) -> Run | None:
        """Returns None if this graph runs as a subgraph: the root graph has merged."""
        config = ensure_config(self.config, config)
        if CONFIG_KEY_TASK_ID in config["configurable"]:
            return None
        return Run(self, self._options, config, given, is_update=is_update)


def _plain(run: Run) -> Any:
    """The run's graph with LangGraph's own methods."""
    graph: Any = run.graph
    return super(_AutoMerging, graph)


def _extended(config: RunnableConfig | None, run: Run) -> RunnableConfig:
    config = config or {}
    return {**config, "configurable": {**config.get("configurable", {}), **run.additions}}


async def _aend(run: Run, error: BaseException | None) -> bool:
    if not (gate := run.gate):
        return False
    gate.close()

    async def end() -> bool:
        if gate.task:
            await asyncio.wait([gate.task])
        return await waits.arun(run.end(error))

    return await uncancelled(end())
