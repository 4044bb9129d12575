"""The spaces of the run, and a rate-limited client on each node."""

import itertools
import threading
from collections import Counter
from contextlib import ExitStack, contextmanager
from random import Random

from real_nodes import wait_until
from soak.together import redis_writes, tree_writes
from soak.together.buckets import INDEX, INDEX_DEFINITION, Entry, TreeBucket
from soak.together.outcomes import Refused
from soak.together.redis_writes import RedisBucket
from soak.together.tree_writes import BUDGET

FUNDS_PER_ROUND = 2  # less than the clients try to spend
# The reasons for which the manual lets a node refuse these writes, and those of the test itself.
REFUSALS = {"busy", "closed", "conflict", "LOADING", "TRYAGAIN"}
REFUSALS |= {"unreachable", "no rights", "no target"}
DISK_REFUSALS = {"disk_full", "MISCONF"}


class Workload:
    def __init__(self, fleet, seed, rate):
        self.fleet = fleet
        self.random = Random(seed)
        self.buckets = []
        self.tenants = []
        self.funds = dict.fromkeys(["catalogue", *(device.name for device in fleet.devices)], 0)
        self.refusals = Counter()
        self.problems = []
        self.had_full_disk = set()  # in this round
        self._current, self._earlier = {}, {}  # buckets, by class and space
        self._labels = (f"w{number}" for number in itertools.count())
        self._lock = threading.Lock()
        self._client_locks = {node: threading.Lock() for node in fleet.nodes}
        self._end = threading.Event()
        self._is_paused = True
        # Half of the writes are on the hubs.
        self._clients = [
            threading.Thread(target=self._run, args=(node, rate / 2 / len(nodes), seed))
            for nodes in (fleet.hubs, fleet.devices)
            for node in nodes
        ]

    def __enter__(self):
        for client in self._clients:
            client.start()
        return self

    def __exit__(self, *_):
        self._end.set()
        for client in self._clients:
            client.join()

    def set_up(self):
        hub = self.fleet.hubs[0]
        for space in self.funds:
            hub.ask("create_index", space=space, index=INDEX, definition=INDEX_DEFINITION)
            hub.write(space, {"op": "bound", "path": BUDGET, "value": 0})

    def begin_round(self, number):
        """The clients write a new bucket of each space, and one of its earlier buckets."""
        new = [TreeBucket(space, f"b{number}") for space in self.funds]
        databases = self.fleet.databases
        new += [
            RedisBucket(name, f"r{number}", databases) for name in databases[self.fleet.hubs[0]]
        ]
        for bucket in new:
            place = type(bucket), bucket.space
            earlier = [old for old in self.buckets if (type(old), old.space) == place]
            self._current[place] = bucket
            self._earlier[place] = self.random.choice(earlier or [bucket])
        self.buckets += new
        self.had_full_disk.clear()
        self._is_paused = False

    def pause(self):
        self._is_paused = True
        with ExitStack() as stack:
            for lock in self._client_locks.values():
                stack.enter_context(lock)

    @contextmanager
    def without_client(self, node):
        with self._client_locks[node]:
            yield

    def add_tenants(self, count):
        """Only hubs replicate these spaces. Every tenth has a search index."""
        for number in range(len(self.tenants), len(self.tenants) + count):
            bucket = TreeBucket(f"tenant-{number}", "b0", is_indexed=number % 10 == 0)
            hub = self.random.choice(self.fleet.hubs)
            self.insist(hub, bucket)
            if bucket.is_indexed:
                fields = {"index": INDEX, "definition": INDEX_DEFINITION}
                self._until_ok(hub, "create_index", space=bucket.space, **fields)
            self.buckets.append(bucket)
            self.tenants.append(bucket)

    def fund(self):
        for space in self.funds:
            node = self.random.choice(self.fleet.writers_of(space))
            ops = [{"op": "add", "path": BUDGET, "amount": FUNDS_PER_ROUND}]
            self._until_ok(node, "apply", space=space, ops=ops)
            self.funds[space] += FUNDS_PER_ROUND

    def write_everywhere(self):
        """Each node must accept writes again."""
        for node in self.fleet.nodes:
            space = "catalogue" if node in self.fleet.hubs else node.name
            self.insist(node, self._current[TreeBucket, space])

    def insist(self, node, bucket):
        wait_until(
            lambda: self._write(node, bucket, "note", self.random), f"a write on {node.name}"
        )

    @staticmethod
    def _until_ok(node, command, **fields):
        def is_done():
            answer = node.answer(command, **fields, wait={"durable": True}, timeout_ms=100_000)
            assert answer["ok"] or answer["error"]["code"] == "busy", (node.name, answer)
            return answer["ok"]

        wait_until(is_done, f"{command} on {node.name}")

    def _run(self, node, rate, seed):
        random = Random(f"{seed} {node.name}")
        while not self._end.wait(random.expovariate(rate)):
            with self._client_locks[node]:
                if self._is_paused or not node.is_running:
                    continue
                try:
                    self._write(node, *self._choose(node, random), random)
                except Exception as error:
                    self.problems.append(f"the client of {node.name} failed: {error!r}")

    def _choose(self, node, random):
        is_hub = node in self.fleet.hubs
        if node in self.fleet.databases and random.random() < 0.4:
            spaces = self.fleet.databases[node]
            place = RedisBucket, spaces[0] if random.random() < 0.6 else random.choice(spaces)
            kinds = redis_writes.KINDS
        elif is_hub and self.tenants and random.random() < 0.5:
            # Both hubs often write the first few, and most others are dormant.
            tenants = self.tenants[: random.choice([20, None])]
            return random.choice(tenants), random.choice(tree_writes.KINDS)
        else:
            shop = random.choice(self.fleet.devices).name
            place = TreeBucket, random.choice(["catalogue", shop, shop]) if is_hub else node.name
            kinds = tree_writes.KINDS + ["spending"] * 3
        kind = random.choice(kinds)
        is_edit = kind in ("edit", "deletion", "set-xx", "remove")
        return (self._earlier if is_edit or random.random() < 0.2 else self._current)[place], kind

    def _write(self, node, bucket, kind, random):
        """Returns whether the write was acknowledged."""
        with self._lock:
            label = next(self._labels)
        module = tree_writes if isinstance(bucket, TreeBucket) else redis_writes
        try:
            attempt = module.write(node, bucket, kind, label, random)
        except Refused as refusal:
            with self._lock:
                self.refusals[refusal.code] += 1
            if refusal.code not in REFUSALS | (
                DISK_REFUSALS if node in self.had_full_disk else set()
            ):
                self.problems.append(f"{node.name} refused {kind} in {bucket.space}: {refusal}")
            return False
        bucket.pending.append(Entry(label, kind, node.name, *attempt))
        return attempt.is_acknowledged
