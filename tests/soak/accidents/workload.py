"""The writes of shops and hubs. Each waits for its own node's disk, and for no replication."""

import time

from real_nodes import put
from soak.accidents.ledger import BUDGET, Write

BUDGET_PATH = "/bounded_counter:budget"
SESSION_MS = 3000
SHOP_WRITES = ["sale"] * 4 + ["order"] * 3 + ["line", "deletion", "session", "customer", "spending"]
HUB_WRITES = ["price"] * 4 + ["sale", "order", "line", "deletion", "erasure", "spending"]


def create_budget(node, space):
    node.write(
        space,
        {"op": "bound", "path": BUDGET_PATH, "value": 0},
        {"op": "add", "path": BUDGET_PATH, "amount": BUDGET},
        {"op": "push", "path": "/list:orders", "values": ["first"]},
    )


def write(ledger, random, node, space, kind):
    """Attempts a write, and records it if it is acknowledged."""
    label = ledger.next_label()
    entry = Write(kind, "catalogue" if kind == "price" else space, node.name)
    if entry.space not in node.spaces():
        return
    ops = [put(f"/{kind}/{label}", True)]
    if kind == "price":
        entry.key = f"item-{random.randrange(20)}"
        entry.target = node.get("catalogue", f"/prices/{entry.key}")
        ops = [put(f"/prices/{entry.key}", label)]
    elif kind == "order":
        orders = node.get(space, "/orders") or []
        index = random.randint(0, len(orders))
        ops = [{"op": "insert", "path": "/list:orders", "index": index, "value": label}]
    elif kind == "line":
        ops = [{"op": "push", "path": "/log:journal", "values": [label]}]
    elif kind == "session":
        # A wrong clock could extend a relative TTL beyond the end of the run.
        deadline = int(time.time() * 1000) + SESSION_MS
        ops.append({"op": "expire", "path": f"/session/{label}", "at_ms": deadline})
    elif kind == "spending":
        ops.append({"op": "add", "path": BUDGET_PATH, "amount": -1})
    elif kind in ("deletion", "erasure"):
        parent = "/sale" if kind == "deletion" else "/customer"
        candidates = sorted(node.get(space, parent) or {})
        if not candidates:
            return
        entry.target = random.choice(candidates)
        path = f"{parent}/register:{entry.target}"
        if kind == "deletion":
            ops.append({"op": "remove", "path": path})
        else:
            node.ask("erase", space=space, path=path)
    answer = node.answer("apply", space=entry.space, ops=ops, wait={"durable": True})
    if answer["ok"]:
        ledger.writes[label] = entry
    else:
        # A refused write has no effect. Any other error would leave its outcome unknown.
        assert answer["error"]["code"] in ("insufficient_rights", "busy", "out_of_range"), answer
