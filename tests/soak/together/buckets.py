"""The run's data, in parts that are small enough to verify after every round.

A bucket is a subtree of a space, or the Redis keys with one prefix. It has a ledger of its own, in
which each write is a key of the form KIND/NAME.
"""

import threading
import time
from collections import Counter
from dataclasses import dataclass, field

from encrypted import MARKER
from real_nodes import wait_until
from soak.ledger import COUNTER, Ledger, Reading, Write
from soak.together.outcomes import Refused

INDEX = "notes"
INDEX_DEFINITION = {"path": "/buckets/*/note/*", "text": ["/"]}
QUERY_MS = 60_000


@dataclass
class Entry:
    """A write that was not refused."""

    label: str  # unique in the run
    kind: str
    node: str
    write: Write
    is_acknowledged: bool
    ended: float = field(default_factory=time.monotonic)
    # The parts of "value", "event" and "content" that only a destroyed disk had.
    destroyed: set[str] = field(default_factory=set)

    @property
    def is_certain(self):
        return self.is_acknowledged and "value" not in self.destroyed


def flatten(groups):
    """A list's element becomes a key whose value is the number of its occurrences."""
    values = {}
    for kind, group in groups.items():
        if isinstance(group, list):
            group = {element: str(count) for element, count in Counter(group).items()}
        if kind == COUNTER:
            values[kind] = group
        else:
            values |= {f"{kind}/{name}": value for name, value in group.items()}
    return values


class Bucket:
    """Subclasses implement `values` and `recorded` for their interface."""

    is_indexed = False
    editable = ()  # the kinds of keys that later rounds overwrite and delete

    def __init__(self, space, name):
        self.space, self.name = space, name
        self.ledger = Ledger()
        self.pending = []  # the entries since the last verification
        self.verified = {}  # the values at the last verification
        # A key changes at most once. A restored node may have an earlier version, and would
        # remove only that.
        self.targets = []
        self._changed = set()
        self.events = []  # the entries that the history must have
        self.files = {}  # the entry of each attachment, by key
        self._lock = threading.Lock()

    def __str__(self):
        return f"{self.space}:{self.name}"

    def read(self, node):
        start = time.time() * 1000
        return Reading(self.values(node), start, time.time() * 1000)

    def take_target(self, random, prefix=""):
        with self._lock:
            if not (keys := [key for key in self.targets if key.startswith(prefix)]):
                raise Refused("no target")
            self.targets.remove(key := random.choice(keys))
            self._changed.add(key)
            return key

    def is_traceable(self, entry):
        """Whether `recorded` can find the entry's event."""
        return True

    def at_risk(self, node, backup_began):
        """The entries that the loss of a node's disk may destroy.

        All replicas have the writes of earlier rounds, and other writers still have their own.
        """
        return [e for e in self.pending if e.node == node.name and e.ended >= backup_began]

    def excuse(self, entries, survivors, historians):
        """Marks the parts of these entries that no surviving node has."""
        states = [self.values(node) for node in survivors]
        recorded = set().union(*(self.recorded(node, entries, 0) for node in historians))
        for entry in entries:
            key, value = entry.write.key, entry.write.value
            if not any(state.get(key) == value for state in states):
                entry.destroyed.add("value")
            if entry.label not in recorded:
                entry.destroyed.add("event")
            if entry.kind == "file" and not any(self.has_file(n, value) for n in survivors):
                entry.destroyed.add("content")

    def has_file(self, node, reference):
        return node.answer("attachment", space=self.space, reference=reference).get("complete")

    def book(self):
        """Moves the pending entries into the ledger, and returns them."""
        entries, self.pending = self.pending, []
        for entry in entries:
            self.ledger.attempt(entry.write)
            if entry.is_certain:
                self.ledger.acknowledge(entry.write)
                if self.is_traceable(entry) and "event" not in entry.destroyed:
                    self.events.append(entry)
            if entry.kind == "file":
                self.files[entry.write.key] = entry
        return entries

    def settle(self, reading):
        self.ledger.settle(reading)
        self.verified = reading.values
        unchanged = (key for key in self.ledger.writable if key not in self._changed)
        self.targets = [key for key in unchanged if key.split("/")[0] in self.editable]

    def keys(self, kind):
        return [key for key in self.verified if key.startswith(f"{kind}/")]


class TreeBucket(Bucket):
    """The subtree /buckets/NAME, which clients of the admin socket write."""

    editable = ("note",)

    def __init__(self, space, name, is_indexed=True):
        super().__init__(space, name)
        self.is_indexed = is_indexed
        self.path = f"/buckets/{name}"

    def values(self, node):
        answer = node.answer("export", space=self.space, path=self.path)
        assert answer["ok"] or answer["error"]["code"] == "not_found", (node.name, self, answer)
        return flatten(answer.get("json") or {})

    def recorded(self, node, entries, timeout_ms=QUERY_MS):
        """The labels of the events that the node's history has."""
        fields = {"path": self.path, "limit": 100_000, "timeout_ms": timeout_ms}
        answer = node.answer("history", space=self.space, **fields)
        return {event["note"] for event in answer.get("events", [])}

    def search(self, node, text=MARKER):
        fields = {"path": self.path, "text": text, "values": False, "timeout_ms": QUERY_MS}

        def answer():
            """An index that has failed on a full disk resumes only at its next attempt."""
            found = node.answer("search", space=self.space, index=INDEX, limit=10_000, **fields)
            assert found["ok"] or found["error"]["code"] == "disk_full", (node.name, found)
            return found["ok"] and found

        hits = wait_until(answer, f"the index of {self.space} on {node.name}")["hits"]
        return sorted("note/" + hit["path"].rpartition("/")[2].split(":")[-1] for hit in hits)

    def stored_sessions(self, node):
        """The response of `at`, which shows an expired entry until it is deleted."""
        fields = {"path": f"{self.path}/map:session", "version": "now", "timeout_ms": 0}
        answer = node.answer("at", space=self.space, **fields)
        if not answer["ok"] and answer["error"]["where"].endswith("session"):
            return {"ok": True, "json": {}}
        return answer
