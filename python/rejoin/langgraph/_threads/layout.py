"""Where the parts of a thread are, and what they hold. This is a format: it only ever grows.

docs/internals/formats.md lists the parts. A checkpoint is a `Record`, and each call of `put_writes`
adds an `Entry`. A value is stored under the hash of its bytes (`values`). Two nodes never write
different checkpoints or values under one name, so none overwrites another's.

LangGraph derives the ids of tasks, interrupts and subgraph namespaces from the checkpoint id
without its hyphens: its ORIGIN. A merge that continues a paused checkpoint gets an alias of that
checkpoint's id, which differs only in hyphens, so all derived ids stay valid.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from secrets import randbelow
from typing import Any, NamedTuple

from langchain_core.runnables import RunnableConfig

import rejoin
from rejoin.langgraph._threads.values import Ref

COMMAND_TASK = "00000000-0000-0000-0000-000000000000"  # LangGraph's id for what a Command writes
MERGE_TASK = "rejoin:merge"  # an entry without writes: a merge has taken this checkpoint in
LEFT_ENDS = "rejoin:left"  # in a stored checkpoint: the ids of the ends that time travel has left
UNSET_KEYS = (
    "rejoin:unset"  # in a stored checkpoint: metadata of its run that LangGraph has dropped
)
_ALIAS_PREFIX = 18  # the timestamp of a UUID, so that an alias sorts next to the original


class Record(NamedTuple):
    """A checkpoint. `rank` sorts behind the parents', and is the id where clocks are right."""

    namespace: str
    rank: str
    parents: list[str]  # several of a merge
    writer: str  # one run, or outside of runs one saver in one process
    saw: list[list[str]]  # writer and task of others' entries that it had loaded from the parent
    checkpoint: dict[str, Any]  # without its values
    metadata: dict[str, Any]
    values: dict[str, Ref]

    @property
    def id(self) -> str:
        return str(self.checkpoint["id"])

    @property
    def key(self) -> str:
        return key_of(self.namespace, self.id)


class Entry(NamedTuple):
    """What a task has written."""

    writer: str
    task: str
    task_path: str
    writes: list[tuple[int, str, Ref]]  # index, channel, value


class Write(NamedTuple):
    """The order of the fields is that in which LangGraph applies writes."""

    task_path: str
    task: str
    position: int
    channel: str
    value: Ref
    writer: str


class Paths:
    """Those of one thread."""

    def __init__(self, thread: str) -> None:
        step = "/map:" + rejoin.escape(thread)
        self.thread = thread
        self.checkpoints = "/checkpoints" + step
        self.writes = "/writes" + step
        self.ends = "/ends" + step
        self.values = "/values" + step
        self.stamp = "/stamps" + step
        self.reruns = "/reruns" + step
        self.resumes = "/resumes" + step
        self.labels = "/labels" + step
        self.summary = "/summaries" + step

    @property
    def parts(self) -> tuple[str, ...]:
        """All maps that make up the thread."""
        data = self.checkpoints, self.writes, self.ends, self.values
        return *data, self.stamp, self.reruns, self.resumes, self.labels, self.summary

    def checkpoint(self, key: str) -> str:
        return f"{self.checkpoints}/register:{rejoin.escape(key)}"

    def entries(self, key: str) -> str:
        return f"{self.writes}/log:{rejoin.escape(key)}"

    def end(self, key: str) -> str:
        return f"{self.ends}/register:{rejoin.escape(key)}"

    def rerun(self, key: str) -> str:
        return f"{self.reruns}/register:{rejoin.escape(key)}"

    def resume(self, checkpoint_id: str) -> str:
        return f"{self.resumes}/map:{rejoin.escape(origin_of(checkpoint_id))}"

    def label(self, key: str) -> str:
        return f"{self.labels}/register:{rejoin.escape(key)}"

    def summary_key(self, key: str) -> str:
        return f"{self.summary}/metadata/register:{rejoin.escape(key)}"

    def value(self, name: str) -> str:
        return f"{self.values}/register:{name}"


def key_of(namespace: str, checkpoint_id: str = "") -> str:
    """Without an id: what the keys of this namespace, and no others, begin with."""
    return f"{len(namespace)} {namespace} {checkpoint_id}"


def parts_of(key: str) -> tuple[str, str]:
    length, rest = key.split(" ", 1)
    return rest[: int(length)], rest[int(length) + 1 :]


def origin_of(checkpoint_id: str) -> str:
    """The same for a checkpoint id and all its aliases."""
    return checkpoint_id.replace("-", "")


def new_alias(checkpoint_id: str) -> str:
    """One of 3**16 ids with the same origin. Each ends in a hyphen, which no UUID does."""
    digits = origin_of(checkpoint_id[_ALIAS_PREFIX:])
    return checkpoint_id[:_ALIAS_PREFIX] + "".join("-" * randbelow(3) + d for d in digits) + "-"


def is_alias(checkpoint_id: str) -> bool:
    return checkpoint_id.endswith("-")


def alias_prefix(checkpoint_id: str) -> str:
    """The prefix that a checkpoint id shares with all its aliases."""
    return checkpoint_id[:_ALIAS_PREFIX]


def is_single_call(namespace: str) -> bool:
    """Whether the namespace belongs to one call of a subgraph, and so contains a task id."""
    return ":" in namespace


def place_of(config: RunnableConfig) -> tuple[str, str, str | None]:
    """Thread, namespace and checkpoint id."""
    given = config.get("configurable", {})
    if given.get("thread_id") is None:
        raise rejoin.InvalidArgument(
            'the config has no thread; pass {"configurable": {"thread_id": ...}}'
        )
    return str(given["thread_id"]), given.get("checkpoint_ns") or "", given.get("checkpoint_id")


def root_checkpoint(config: RunnableConfig) -> str | None:
    """The root graph's checkpoint that the config addresses, also by way of a subgraph."""
    _, namespace, checkpoint_id = place_of(config)
    mapped: str | None = (config["configurable"].get("checkpoint_map") or {}).get("")
    return mapped if namespace else mapped or checkpoint_id


def config_of(thread: object, namespace: str, checkpoint_id: str | None) -> RunnableConfig:
    return {
        "configurable": {
            "thread_id": thread,
            "checkpoint_ns": namespace,
            "checkpoint_id": checkpoint_id,
        }
    }


def rank_after(parent_rank: str, checkpoint_id: str) -> str:
    """A hybrid logical clock over LangGraph's ids, which sort by the time of day."""
    if checkpoint_id > parent_rank:
        return checkpoint_id
    time, _, count = parent_rank.partition("\t")
    return f"{time}\t{int(count or 0) + 1:010}"


def newest_first(ends: Mapping[str, str] | None) -> list[str]:
    return sorted(ends, key=lambda key: (ends[key], key), reverse=True) if ends else []


def pending(entries: Iterable[Entry]) -> list[Write]:
    """The first result of each task; of errors, interrupts and resumes the last."""
    writes: dict[tuple[str, int], Write] = {}
    writers: dict[str, str] = {}  # the results of two that ran one task are not mixed
    for writer, task, task_path, written in entries:
        for index, channel, value in written:
            if index < 0 or (
                (task, index) not in writes
                and (writers.setdefault(task, writer) == writer or task == COMMAND_TASK)
            ):
                writes[task, index] = Write(task_path, task, index, channel, value, writer)
    return sorted(writes.values())


def leading_to(child: Record, entries: list[Entry]) -> list[Write]:
    """Of the entries of a checkpoint, the writes from which this child of it was made."""
    own = [entry for entry in entries if entry.writer == child.writer]
    return pending(own + [entry for entry in entries if [entry.writer, entry.task] in child.saw])
