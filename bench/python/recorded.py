"""Any number of sessions, generated from a file of recorded conversations."""

import gzip
import json
import random
import string
from pathlib import Path

import rejoin

FILE_FORMAT = "gzipped JSON lines, each with `turns`"
LETTERS = string.ascii_lowercase + string.digits
SPACE = "s"

Turns = list[tuple[str, str]]  # role and content


class Sessions:
    """Repeats the recordings, each time with the alphabet permuted so that copies do not match."""

    def __init__(self, recording: Path, count: int) -> None:
        self.count = count
        with gzip.open(recording, "rt") as lines:
            self._recorded = [
                [
                    (
                        "user" if turn["role"] == "user" else "assistant",
                        turn.get("content") or json.dumps(turn.get("tool_calls")),
                    )
                    for turn in json.loads(line)["turns"]
                    if turn["role"] != "system"
                ]
                for line in lines
            ]

    def turns(self, number: int) -> Turns:
        table = str.maketrans(LETTERS, "".join(random.Random(number).sample(LETTERS, len(LETTERS))))
        recorded = self._recorded[number % len(self._recorded)]
        return [(role, content.translate(table)) for role, content in recorded]

    def sample(self) -> list[int]:
        """Returns the numbers of up to 2,000 distinct sessions."""
        return random.Random(1).sample(range(self.count), min(2000, self.count))

    def write_to(self, node: rejoin.Node) -> int:
        """Writes one session per request. Returns the bytes of content, once all are durable."""
        written = 0
        for number in range(self.count):
            turns = self.turns(number)
            ops = [
                {"op": "turn", "session": f"s{number}", "turn": {"role": role, "content": content}}
                for role, content in turns
            ]
            remaining = self.count - 1 - number
            wait = {"durable": remaining % 100 == 0}
            node.call("apply", space=SPACE, ops=ops, wait=wait)
            written += sum(len(content.encode()) for _, content in turns)
        return written


def read_turns(node: rejoin.Node, session: str) -> Turns:
    query = {"path": f"/sessions/{session}", "as": "turns"}
    (found,) = node.call("read", space=SPACE, paths=[query])["results"]
    return [(turn["role"], turn["content"]) for turn in found["value"]]
