"""The checks after a round. Each one yields the problems that it finds."""

import json
from base64 import b64decode

from soak.accidents.ledger import labels_in
from soak.checks import differences, logged_errors
from soak.together.buckets import QUERY_MS
from soak.together.tree_writes import file_content

SEARCHED_WORDS = 3
DISK_ERRORS = ("store_refuses", "history_refused", "index_failed")


def divergent(space, statuses):
    """`statuses` has the status of the space on each of its replicas, or None."""
    if lacking := [name for name, status in statuses.items() if status is None]:
        yield f"{space} is missing on {lacking}"
        return
    # Nodes need not omit the same retired ids: see docs/internals/protocol.md.
    shared = set.intersection(*(set(status["clock"]) for status in statuses.values()))
    comparable = {
        name: status | {"clock": {id: status["clock"][id] for id in shared}}
        for name, status in statuses.items()
    }
    yield from (f"{space}: {problem}" for problem in differences(comparable))
    for name, status in statuses.items():
        if status["clock"] != status["durable_clock"]:
            yield f"{space} is not durable on {name}"


def search(bucket, node):
    """The index must contain exactly the verified notes, under their current labels."""
    notes = bucket.keys("note")
    if wrong := set(bucket.search(node)) ^ set(notes):
        yield f"the index and the state differ in {sorted(wrong)[:5]}"
    labels = {bucket.verified[key].split()[0]: key for key in notes}
    for label in sorted(labels, key=lambda label: -int(label[1:]))[:SEARCHED_WORDS]:
        if (found := bucket.search(node, label)) != [labels[label]]:
            yield f"a search for {label} finds {found}"


def history(bucket, node):
    recorded = bucket.recorded(node, bucket.events)
    if missing := [f"{e.label} of {e.node}" for e in bucket.events if e.label not in recorded]:
        yield f"the history lacks {len(missing)} events, such as {missing[:3]}"


def attachments(bucket, node, keys):
    for key in keys:
        entry = bucket.files.get(key)
        if entry is None or "content" in entry.destroyed:
            continue
        fields = {"reference": bucket.verified[key], "timeout_ms": QUERY_MS}
        answer = node.answer("download", space=bucket.space, **fields)
        if not answer["ok"]:
            yield f"{key} of {entry.node} cannot be read: {answer['error']}"
        elif b64decode(answer["data"]) != file_content(entry.label):
            yield f"{key} has the wrong content"


def undeleted(bucket, node):
    """The sessions that had expired at the verification must also leave the store."""
    answer = bucket.stored_sessions(node)
    if not answer["ok"]:
        yield f"the history cannot show the present: {answer['error']}"
    elif kept := {f"session/{name}" for name in answer["json"]} - bucket.verified.keys():
        yield f"expired entries are not deleted: {sorted(kept)[:5]}"


def budget(left, rights, funded, spent, overspending=0):
    """`rights` is the sum of the positive balances, which exceeds `left` if one is negative."""
    if left != funded - spent:
        yield f"the budget is {left} after {spent} of {funded} were spent"
    if spent > funded + overspending:
        yield f"{spent} of {funded} were spent"
    elif rights > left + overspending:
        yield f"{rights - left} rights were spent twice"


def held_writes(held, required):
    """`required` has the labels that the hubs have lost, and that this device had."""
    for write in held:
        is_lost = write["reason"] == "lost_by_hubs" and write["space"] == "catalogue"
        is_session = "session" in write["path"] or "set-pxat" in write["path"]
        if not (is_lost or (write["reason"] == "entry_expired" and is_session)):
            yield f"a write is held without cause: {write}"
    if missing := set(required) - set(labels_in(held)):
        yield f"writes that the hubs have lost are not held: {sorted(missing)}"


def unsynced(states, exempt):
    """`states` has the list of devices of each hub. One hub must report each device as synced."""
    for name in sorted({device["name"] for devices in states for device in devices} - exempt):
        reports = [device for devices in states for device in devices if device["name"] == name]
        if not any(report["state"] == "synced" for report in reports):
            yield f"{name} is not synced: {[(r['state'], r['reason']) for r in reports]}"


def memory(peak, limit):
    if peak > limit:
        yield f"the resident memory reached {peak / 1e6:.1f} MB of {limit / 1e6:.0f} MB"


def log(text, had_full_disk):
    for line in logged_errors(text):
        if not (
            had_full_disk and line.startswith("{") and json.loads(line)["event"] in DISK_ERRORS
        ):
            yield f"the log has {line}"


def omissions(required, happened):
    return (f"this never happened: {name}" for name in required if not happened[name])
