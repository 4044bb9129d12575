"""Random writes through C++, JSON commands, Python and Redis on one node read like a dictionary.

usage: dictionary_test.py TYPED_API_PROGRAM [SEED [STEPS]]
"""

import json
import random
import subprocess
import sys
import tempfile
from collections import Counter

from resp import Connection

import rejoin

OPERATIONS = (
    "assign",
    "add",
    "remove",
    "assign_array",
    "push",
    "set_first",
    "include",
    "set_field",
)


def is_number(value):
    return isinstance(value, (int, float))


def expected_after(before, operation, argument):
    """The name's next value: None if it is removed, and `TypeError` if the write is refused."""
    if operation in ("assign", "remove"):
        return argument
    if operation == "assign_array":
        keeps_set = isinstance(before, set) and len(set(argument)) == len(argument)
        return set(argument) if keeps_set else argument
    empty = {"add": 0, "include": set(), "set_field": {}}.get(operation, [])
    value = empty if before is None else before
    if operation == "add":
        return value + argument if is_number(value) else TypeError
    if type(value) is not type(empty):
        return TypeError
    if operation == "set_first":
        return [argument, *value[1:]]
    if operation == "push":
        return [*value, argument]
    return value | ({argument} if operation == "include" else {"field": argument})


class Cpp:
    def __init__(self, process):
        self.process = process

    def call(self, *request):
        print(json.dumps(request), file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def write(self, name, operation, argument, _):
        answer = self.call(operation, name, argument)
        assert answer in ("ok", "wrong_type"), answer
        return answer == "ok"

    def read(self, name):
        [value] = self.call("read", name) or [None]
        return value


class Commands:
    def __init__(self, node):
        self.node = node

    def write(self, name, operation, argument, _):
        path = f"/redis/{name}"
        op = {
            "add": {"op": "add", "path": path, "amount": argument},
            "remove": {"op": "remove", "path": path},
            "push": {"op": "push", "path": path, "value": argument},
            "set_first": {"op": "replace", "path": path, "index": 0, "value": argument},
            "include": {"op": "include", "path": path, "value": argument},
            "set_field": {"op": "set", "path": f"{path}/field", "value": argument},
        }.get(operation, {"op": "put", "path": path, "value": argument})
        try:
            self.node.call("apply", space="redis", ops=[op], wait={"durable": False})
        except rejoin.WrongType:
            return False
        return True

    def read(self, name):
        [result] = self.node.call("read", space="redis", paths=[f"/redis/{name}"])["results"]
        return result and result["value"]


class Python:
    def __init__(self, node):
        self.keys = node.space("redis", wait="applied")["redis"]

    def write(self, name, operation, argument, _):
        keys = self.keys
        try:
            if operation == "add":
                keys[name] += argument
            elif operation == "remove":
                del keys[name]
            elif operation == "push":
                keys[name].append(argument)
            elif operation == "set_first":
                keys[name][0] = argument
            elif operation == "include":
                keys.set(name).add(argument)
            elif operation == "set_field":
                keys[name]["field"] = argument
            else:
                keys[name] = argument
        except (TypeError, rejoin.WrongType):
            return False
        return True

    def read(self, name):
        return self.keys.get(name)


class Redis:
    def __init__(self, connection):
        self.call = connection.call

    def write(self, name, operation, argument, after):
        if operation == "assign_array":
            self.call("DEL", name)
            command = "SADD" if isinstance(after, set) else "RPUSH"
            return self.call(command, name, *argument).kind != "-"
        command, *words = {
            "assign": ("SET", argument),
            "add": ("INCRBY" if isinstance(after, int) else "INCRBYFLOAT", argument),
            "remove": ("DEL",),
            "push": ("RPUSH", argument),
            "set_first": ("LSET", 0, argument),
            "include": ("SADD", argument),
            "set_field": ("HSET", "field", argument),
        }[operation]
        return self.call(command, name, *map(str, words)).kind != "-"

    def read(self, name):
        kind = self.call("TYPE", name).value
        if kind in (b"none", b"string"):
            value = self.call("GET", name).value
            return value and value.decode()
        command, *words = {b"list": ("LRANGE", "0", "-1"), b"set": ("SMEMBERS",)}.get(
            kind, ("HGETALL",)
        )
        items = [item.value.decode() for item in self.call(command, name, *words).value]
        return dict([items]) if kind == b"hash" else items


def is_equal(found, expected):
    if isinstance(expected, set):
        return isinstance(found, list) and sorted(found) == sorted(expected)
    # Redis clients write and read numbers as text.
    return (float(found) if is_number(expected) and isinstance(found, str) else found) == expected


def argument_for(operation, rng):
    words = ("a", "b", "c", "é")
    number = rng.choice((rng.randint(-9, 9), rng.randint(-36, 36) / 4))
    if operation == "assign_array":
        return rng.choices(words, k=rng.randint(1, 4))
    by_operation = {"add": number, "assign": rng.choice((number, "word")), "remove": None}
    return by_operation.get(operation, rng.choice(words))


def run(interfaces, rng, steps):
    model = {}
    accepted = Counter()
    for step in range(steps):
        name, operation, writer = rng.choice("xyz"), rng.choice(OPERATIONS), rng.choice(interfaces)
        before, argument = model.get(name), argument_for(operation, rng)
        if operation == "set_first" and before is None:
            continue
        after = expected_after(before, operation, argument)
        what = f"step {step}: {type(writer).__name__} {operation} {argument!r} on {before!r}"
        assert writer.write(name, operation, argument, after) == (after is not TypeError), what
        if after is not TypeError:
            model[name] = after
            accepted[writer, operation] += 1
        for reader in interfaces:
            found = reader.read(name)
            assert is_equal(found, model.get(name)), f"{what}: {type(reader).__name__}: {found!r}"
    assert len(accepted) == len(interfaces) * len(OPERATIONS), "an operation was never accepted"


def main(program, seed="1", steps="3000"):
    with (
        tempfile.TemporaryDirectory() as directory,
        subprocess.Popen(
            [program, directory], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        ) as process,
    ):
        port = int(process.stdout.readline().rpartition(":")[2])
        with rejoin.connect(directory) as node, Connection(port) as connection:
            interfaces = [Cpp(process), Commands(node), Python(node), Redis(connection)]
            run(interfaces, random.Random(seed), int(steps))


if __name__ == "__main__":
    main(*sys.argv[1:])
