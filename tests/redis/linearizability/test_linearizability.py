"""Porcupine checks the histories of exclusive commands on three nodes under faults.

REJOIN_FAULT_CYCLES=N repeats all faults N times. REJOIN_SEED selects their order, their victims
and the clients' commands; the timing is the machine's.
"""

import itertools
import json
import os
import shutil
import signal
import subprocess
import time
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from random import Random
from threading import Event

import pytest
from hubs import QUICK
from real_nodes import ROOT, wait_until
from redis_calls import plain
from redis_servers import LOCAL_RULES, redis_mesh
from resp import Connection

SEED = os.environ.get("REJOIN_SEED", "1")
CYCLES = int(os.environ.get("REJOIN_FAULT_CYCLES", "1"))
REQUIRED = 'exclusive.required = ["*"]\nexclusive.wait_ms = 200\nshutdown_timeout_ms = 1000\n'
CLIENTS_PER_NODE = 2
KINDS = "lock", "counter", "register", "queue"
STEP = 3 * len(KINDS)  # replies that each client gets before, during and after a fault

UNLOCK = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"
UNLOCK += " return 0"
SWAP = """local old = redis.call('GET', KEYS[1]) or ''
if old == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) end return old"""
PUSH = "return redis.call('RPUSH', KEYS[1], ARGV[1])"  # exclusive, unlike a plain RPUSH


def request_for(key, name, value, expected):
    return {
        "lock": ["SET", key, value, "NX"],
        "unlock": ["EVAL", UNLOCK, "1", key, expected],
        "increment": ["INCR", key],
        "swap": ["EVAL", SWAP, "1", key, expected, value],
        "push": ["EVAL", PUSH, "1", key, value],
        "pop": ["LPOP", key],
    }[name]


class Client:
    """Uses one key of each kind in turn. A refused command is left out, as it has no effect."""

    def __init__(self, node, number, workload):
        self.node, self.workload = node, workload
        self.name = f"{node.name}{number}"
        self.random = Random(f"{SEED} {self.name}")
        self.outcomes = Counter(done=0, refused=0, unknown=0)
        self.history = []
        self.steps = itertools.count()
        self.last_seen = {}

    def run(self):
        while not self.workload.end.wait(0.02):
            with suppress(ConnectionError), Connection(self.node.port) as connection:
                while not self.workload.end.wait(self.random.uniform(0, 0.01)):
                    self.operate(connection)

    def operate(self, connection):
        step = next(self.steps)
        kind = KINDS[step % len(KINDS)]
        key = f"{kind}:{self.workload.round}"
        if kind == "lock":
            name, value, expected = self.random.choice(["lock", "unlock"]), self.name, self.name
        else:
            names = {
                "counter": ["increment"],
                "register": ["swap"],
                "queue": ["push", "pop", "pop"],
            }
            name = self.random.choice(names[kind])
            value, expected = f"{self.name}.{step}", self.last_seen.get(key, "")
        operation = {"name": name, "value": value, "expected": expected}
        operation["begin"] = time.monotonic_ns()
        try:
            reply = connection.call(*request_for(key, name, value, expected))
        except ConnectionError:
            self.history.append((key, operation))
            self.outcomes["unknown"] += 1
            raise
        if reply.kind == "-":
            assert reply.value.startswith((b"TRYAGAIN", b"LOADING")), reply
            self.outcomes["refused"] += 1
            return
        text = "" if reply.value is None else str(plain(reply))
        self.history.append((key, operation | {"end": time.monotonic_ns(), "reply": text}))
        self.last_seen[key] = value if text == expected else text
        self.outcomes["done"] += 1


class Workload:
    def __init__(self, nodes):
        self.round = 0  # each has its own keys, which keeps the search short
        self.end = Event()
        self.clients = [Client(n, i, self) for n in nodes for i in range(CLIENTS_PER_NODE)]
        self.running = []

    def advance(self, nodes, *outcomes):
        """Waits until each client of `nodes` has had STEP more of these outcomes."""

        def counts():
            for future in self.running:
                assert not future.done(), future.result()
            return [sum(c.outcomes[o] for o in outcomes) for c in self.clients if c.node in nodes]

        goals = [count + STEP for count in counts()]
        wait_until(lambda: all(map(int.__ge__, counts(), goals)), f"{outcomes} in {self.round}")


# A fault yields the nodes that still reply.


@contextmanager
def kill(victim, *others):
    victim.kill()
    yield others
    victim.start()


@contextmanager
def kill_all(*nodes):
    with ExitStack() as stack:
        for node in nodes:
            stack.enter_context(kill(node))
        yield ()


@contextmanager
def stop(victim, *others):
    victim.stop()
    yield others
    victim.start()


@contextmanager
def pause(victim, *others):
    victim.suspend()
    try:
        yield others
    finally:
        victim.process.send_signal(signal.SIGCONT)


@contextmanager
def cut_link(one, other, third):
    other.ask("link", peer=one.name, up=False)
    yield one, other, third
    other.ask("link", peer=one.name, up=True)


@contextmanager
def isolate(victim, second, third):
    with cut_link(victim, second, third), cut_link(victim, third, second) as nodes:
        yield nodes


@contextmanager
def restart_in_isolation(victim, *others):
    with isolate(victim, *others) as nodes:
        victim.kill()
        victim.start()
        yield nodes


FAULTS = [kill, kill_all, stop, pause, cut_link, isolate, restart_in_isolation]


def record(folder, rules, faults):
    """Returns the history of each key, and the number of each outcome."""
    random = Random(SEED)
    with redis_mesh(folder, QUICK + rules) as nodes, ThreadPoolExecutor(16) as pool:
        workload = Workload(nodes)
        workload.running = [pool.submit(client.run) for client in workload.clients]
        try:
            for workload.round, fault in enumerate(random.sample(faults, len(faults))):
                victims = random.sample(nodes, len(nodes))
                print(f"round {workload.round}: {fault.__name__}", *(n.name for n in victims))
                workload.advance(nodes, "done")
                with fault(*victims) as replying:
                    workload.advance(replying, "done", "refused")
                workload.advance(nodes, "done")
        finally:
            workload.end.set()
        for future in workload.running:
            future.result()
    histories = defaultdict(list)
    for client in workload.clients:
        for key, operation in client.history:
            histories[key].append(operation)
    (folder / "histories.json").write_text(json.dumps(histories))
    return histories, sum((client.outcomes for client in workload.clients), Counter())


@pytest.fixture(scope="module")
def check(tmp_path_factory):
    if not shutil.which("go"):
        install = [ROOT / "packaging/install-packages", "/dev/stdin"]
        subprocess.run(install, input="golang-go builds Porcupine\n", text=True, check=True)
    program = tmp_path_factory.mktemp("porcupine") / "check"
    subprocess.run(["go", "build", "-o", program], cwd=Path(__file__).parent, check=True)
    return lambda histories: json.loads(
        subprocess.check_output([program], input=json.dumps(histories), text=True)
    )


@pytest.mark.timeout(600 * CYCLES)
def test_exclusive_commands_are_linearizable(check, tmp_path):
    histories, outcomes = record(tmp_path, REQUIRED, FAULTS * CYCLES)
    print(f"seed {SEED}: {dict(outcomes)} in {tmp_path}")
    assert outcomes["refused"] and outcomes["unknown"]
    assert len(histories) == len(KINDS) * len(FAULTS) * CYCLES
    assert check(histories) == dict.fromkeys(histories, "Ok")


def test_local_rules_are_not_linearizable(check, tmp_path):
    histories, outcomes = record(tmp_path, LOCAL_RULES, [isolate])
    assert not outcomes["refused"]
    assert check(histories)["counter:0"] == "Illegal"


def test_the_model_accepts_only_what_one_redis_could_reply(check):
    def history(text):
        """Consecutive operations as NAME/VALUE/EXPECTED/REPLY, with ? for an unknown outcome."""
        for number, words in enumerate(text.split()):
            fields = zip(["name", "value", "expected", "reply"], words.split("/"), strict=True)
            end = None if words.endswith("?") else 2 * number + 1
            yield dict(fields, begin=2 * number, end=end)

    verdicts = {
        "lock/a//OK lock/b// unlock//b/0 unlock//a/1 lock/b//OK": "Ok",
        "lock/a//OK lock/b//OK": "Illegal",
        "lock/a//OK unlock//a/1 lock/b//": "Illegal",
        "increment///1 increment///? increment///2": "Ok",
        "increment///1 increment///? increment///3": "Ok",
        "increment///1 increment///1": "Illegal",
        "increment///1 increment///3": "Illegal",
        "swap/a// swap/b//a swap/b/a/a swap/c/a/b": "Ok",
        "swap/a// swap/b//": "Illegal",
        "push/a//1 push/b//2 pop///a pop///b pop///": "Ok",
        "push/a//1 pop///a pop///a": "Illegal",
        "push/a//1 pop///": "Illegal",
    }
    assert check({text: list(history(text)) for text in verdicts}) == verdicts
