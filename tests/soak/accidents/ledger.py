"""The acknowledged writes of a fleet, and what became of each."""

import json
import re
from collections import Counter
from dataclasses import dataclass, field

BUDGET = 30


def labels_in(value):
    """Every write stores a unique label, so a search of the JSON finds it wherever it is."""
    return re.findall(r"\bw\d+\b", json.dumps(value))


@dataclass
class Write:
    kind: str
    space: str
    node: str
    key: str = ""  # of a price
    target: str | None = None  # the label that it overwrote, deleted or erased


@dataclass
class Ledger:
    writes: dict[str, Write] = field(default_factory=dict)
    destroyed: set[str] = field(default_factory=set)  # labels that only a destroyed disk had

    def next_label(self):
        return f"w{len(self.writes)}"

    def overwrote(self, later, earlier):
        while later is not None and later != earlier:
            later = self.writes[later].target
        return later is not None

    def account(self, spaces, held):
        """Returns how many writes had each outcome, and the problems of the final state."""
        present = Counter(labels_in(spaces))
        held = set(labels_in(held))
        removers = {write.target: write for write in self.writes.values()}
        outcomes, problems = Counter(), []
        for label, write in self.writes.items():
            winner = spaces[write.space].get("prices", {}).get(write.key)
            if present[label]:
                outcome = "present"
            elif label in held:
                outcome = "held"
            elif write.kind == "session":
                outcome = "expired"
            elif label in removers:
                outcome = "erased" if removers[label].kind == "erasure" else "overwritten"
            elif winner and not self.overwrote(label, winner):
                outcome = "overwritten"
            elif label in self.destroyed:
                outcome = "only on a destroyed disk"
            else:
                outcome = "lost"
                problems.append(f"{label} is lost: {write}")
            outcomes[outcome] += 1
            if present[label] > 1:
                problems.append(f"{label} appears {present[label]} times: {write}")
            if present[label] and present[write.target]:
                problems.append(f"{write.target} exists after {label}: {write}")
            if present[label] and write.kind == "erasure" and write.target in held:
                problems.append(f"{write.target} is held after {label}: {write}")
        for name, state in spaces.items():
            spent = len(state.get("spending", {}))
            if "budget" in state and not state["budget"] == BUDGET - spent >= 0:
                problems.append(f"{name} has spent {spent} of {BUDGET}, and has {state['budget']}")
        return outcomes, problems
