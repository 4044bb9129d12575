"""Writes over the admin socket. Each is one transaction that also increments its bucket's count."""

import time
from base64 import b64encode

from attached import content
from encrypted import MARKER
from real_nodes import put
from soak.ledger import COUNTER, Write
from soak.together.outcomes import Attempt, Refused

BUDGET = "/bounded_counter:budget"
DURABLE = {"wait": {"durable": True}, "timeout_ms": 2000}
LEASE_MS = 86_400_000  # longer than a run, and shorter than the largest error of a clock
KINDS = ["note"] * 5 + ["order", "line", "session"] * 2 + ["lease", "edit", "deletion", "file"]


def note_text(label, random):
    words = (f"x{random.randrange(2000)}" for _ in range(random.randrange(250)))
    return " ".join([label, MARKER, *words])


def file_content(label):
    """Up to three chunks, which fit into one request on a device."""
    number = int(label[1:])
    return MARKER.encode() + content(number, (1000, 5000, 20_000, 140_000)[number % 4])


def session_deadline(random):
    """Many sessions outlast a round, so that a verification finds them alive."""
    return int(time.time() * 1000) + random.randint(1000, 45_000)


def answer(node, command, **fields):
    """For the requests that precede a write."""
    try:
        found = node.answer(command, **fields)
    except OSError:
        raise Refused("unreachable") from None
    if not found["ok"]:
        raise Refused(found["error"]["code"], found["error"]["message"])
    return found


def write(node, bucket, kind, label, random):
    if bucket.space.startswith("tenant-"):
        answer(node, "open", space=bucket.space, history="full")  # a restored hub may lack it
    key, value, deadline, conditions = f"{kind}/{label}", "1", None, []
    if kind in ("edit", "deletion"):
        key = bucket.take_target(random)
        conditions = [{"path": f"{bucket.path}/{key}", "exists": True}]
    if kind in ("note", "edit"):
        value = note_text(label, random)
    elif kind == "file":
        data = b64encode(file_content(label)).decode()
        value = answer(node, "upload", space=bucket.space, data=data)["reference"]

    path = f"{bucket.path}/{key}"
    ops = [put(path, value)]
    if kind == "deletion":
        value, ops = None, [{"op": "delete", "path": path}]
    elif kind == "order":
        ops = [{"op": "insert", "path": f"{bucket.path}/list:order", "index": 0, "value": label}]
    elif kind == "line":
        ops = [{"op": "push", "path": f"{bucket.path}/log:line", "value": label}]
    elif kind == "session":
        deadline = session_deadline(random)
        ops.append({"op": "expire", "path": path, "at_ms": deadline})
    elif kind == "lease":
        ops.append({"op": "expire", "path": path, "in_ms": LEASE_MS})
    elif kind == "spending":
        ops.append({"op": "add", "path": BUDGET, "amount": -1})
    ops.append({"op": "add", "path": f"{bucket.path}/{COUNTER}"})

    attempted = Write(key, value, deadline)
    fields = {"space": bucket.space, "ops": ops, "if": conditions, "note": label}
    try:
        found = node.answer("apply", **fields, **DURABLE)
    except (ConnectionRefusedError, FileNotFoundError):
        raise Refused("unreachable") from None
    except OSError:
        return Attempt(attempted, is_acknowledged=False)
    if found["ok"] or "dot" in found:
        return Attempt(attempted, is_acknowledged=found["ok"])
    if kind == "spending" and found["error"]["code"] == "out_of_range":
        raise Refused("no rights")
    raise Refused(found["error"]["code"], found["error"]["message"])
