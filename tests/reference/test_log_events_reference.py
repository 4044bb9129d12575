"""docs/reference/log-events.md lists exactly the events that a node logs, with their levels."""

import json
import re

from real_nodes import ROOT, Node, wait_until

PAGE = (ROOT / "docs/reference/log-events.md").read_text()
DOCUMENTED = {
    event: set(levels.split(", "))
    for event, levels in re.findall(r"^\| `(\w+)` \| ([a-z, ]+) \| .+ \|$", PAGE, re.MULTILINE)
}
LEVEL = r"\blog_(trace|debug|info|warn|error)\b"
# The start of a LogEntry: a level or a choice of two, then the event's name or a variable.
ENTRY = re.compile(rf'{LEVEL}(?:\s*:\s*{LEVEL})?,\s*(?:"(\w+)"|(\w+))')
# Notices that Runtime::take_notices handles without logging them.
NEVER_LOGGED = {"changed", "progress", "storage_failed"}


def events_in_source():
    events = {}
    for file in [
        *ROOT.glob("node/**/*.cpp"),
        *ROOT.glob("support/**/*.cpp"),
        *ROOT.glob("command/src/**/*.cpp"),
    ]:
        text = file.read_text()
        for level, other_level, event, variable in ENTRY.findall(text):
            names = re.findall(r'\bsay\(\s*"(\w+)"', text) if variable else [event]
            assert names, f"{file}: cannot find the values of `{variable}`"
            for name in set(names) - NEVER_LOGGED:
                events.setdefault(name, set()).update({level, other_level} - {""})
    return events


def test_the_page_lists_exactly_the_events_in_the_source():
    assert events_in_source() == DOCUMENTED


def test_json_lines_have_the_documented_fields_events_and_levels(tmp_path):
    config = 'log_format = "json"\n'
    with (
        Node(tmp_path, "a", config + '[[carry]]\nspaces = "*"\n') as a,
        Node(tmp_path, "b", config + '[[spaces]]\nname = "s"\n') as b,
    ):
        a.dial(b)
        wait_until(lambda: "space_opened" in a.log(), "the peer's space")
        a.reload()
        a.stop()
    lines = [json.loads(line) for line in a.log().splitlines() if line.startswith("{")]
    assert {"peer_up", "space_opened", "config_read"} <= {line["event"] for line in lines}
    assert [line for line in lines if line["level"] not in DOCUMENTED[line["event"]]] == []
    fields = re.findall(r"^\| `(\w+)` \| [^|]+ \|$", PAGE, re.MULTILINE)
    assert {field for line in lines for field in line} == set(fields)
