"""Attachments on real nodes."""

import random
from base64 import b64decode, b64encode

from real_nodes import put, wait_until

CHUNK = 64 << 10
QUICK = "exchange_interval_ms = 100\npeer_timeout_ms = 1500\nforget_after_ms = 400\n"
ON_DEMAND = '[[attachments]]\nfetch = "on_demand"\n'


def content(seed, size=3 * CHUNK + 7):
    return random.Random(seed).randbytes(size)


def upload(node, data, path="", space="s"):
    """Also refers to it at `path`."""
    reference = node.ask("upload", space=space, data=b64encode(data).decode())["reference"]
    if path:
        node.ask("apply", space=space, ops=[put(path, reference)], wait={"durable": True})
    return reference


def download(node, reference, space="s"):
    fields = {"reference": reference, "length": 4 << 20, "timeout_ms": 100_000}
    return b64decode(node.ask("download", space=space, **fields)["data"])


def refusal(node, reference, space="s"):
    return node.answer("download", space=space, reference=reference, timeout_ms=0)["error"]


def status(node, reference, space="s"):
    return node.ask("attachment", space=space, reference=reference)


def arrives(node, reference, space="s"):
    wait_until(lambda: status(node, reference, space)["complete"], f"the content on {node.name}")


def files(node, reference=""):
    """The files of one attachment, or of all."""
    start = reference.split(":")[1] if reference else ""
    return list(node.directory.glob(f"attachments/*/{start}*-*"))
