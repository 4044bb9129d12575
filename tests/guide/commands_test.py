"""Checks that docs/reference/commands.md and a running node describe the same API.

Both must have the same commands, request fields, defaults, response fields, operations with their
fields, and query views. The test also edits copies of the page to verify that it detects each kind
of difference.

usage: commands_test.py REJOIN
"""

import json
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

PAGE = pathlib.Path(__file__).parents[2] / "docs/reference/commands.md"
TIMEOUT_SECONDS = 60
# The page shows these responses as an example, which snippets_test.py compares with a real one.
SHOWN_BY_EXAMPLE = {"status", "traffic"}
# Each edit of the page, with the difference that it must produce.
MISTAKES = [
    ("| `stop` |", "| |", "missing from the page: command stop"),
    ("| `stop` |", "| `stop`, `halt` |", "unknown to the node: command halt"),
    ("| `peer`, `up` |", "| `peer` |", "missing from the page: link: field up is required"),
    ("| `config` |", "| `config`, `x` |", "unknown to the node: load_access: field x is required"),
    ("| `config` |", "| `config`? |", "unknown to the node: load_access: field config is optional"),
    ("`to`? (`now`)", "`to`?", "missing from the page: diff: field to defaults to now"),
    ("`prefix`?", "`prefix`? (`a`)", "unknown to the node: spaces: field prefix defaults to a"),
    ("| `10000` |", "| `5` |", "missing from the page: read: field timeout_ms defaults to 10000"),
    ("| `url` |", "| `link` |", "missing from the page: ticket: returns url"),
    ("| `url` |", "| `link` |", "unknown to the node: ticket: returns link"),
    ("| `reclaim` |", "| `refund` |", "missing from the page: operation reclaim"),
    ("| `reclaim` |", "| `refund` |", "unknown to the node: operation refund"),
    (
        "`count`? (1)",
        "`count`? (2)",
        "missing from the page: operation erase: field count defaults to 1",
    ),
    ("| `on` |", "| |", "missing from the page: operation flag: field on is required"),
    ("| `spans` |", "| `marks` |", "missing from the page: view spans"),
    ("| `spans` |", "| `marks` |", "unknown to the node: view marks"),
]

Call = Callable[..., dict[str, Any]]


# A name, whether the field is required, and its default or an empty string.
Field = tuple[str, bool, str]
# The page describes these fields of operations once, outside the tables.
IMPLIED = {"path", "session", "from_end"}


def field_facts(owner: str, fields: list[Field]) -> Iterator[str]:
    for name, required, default in fields:
        yield f"{owner}: field {name} is {'required' if required else 'optional'}"
        if default:
            yield f"{owner}: field {name} defaults to {default}"


def command_facts(command: str, fields: list[Field], response: list[str]) -> Iterator[str]:
    yield f"command {command}"
    yield from field_facts(command, fields)
    if command not in SHOWN_BY_EXAMPLE:
        yield from (f"{command}: returns {name}" for name in response)


def operation_facts(operation: str, fields: list[Field]) -> Iterator[str]:
    yield f"operation {operation}"
    yield from field_facts(f"operation {operation}", [f for f in fields if f[0] not in IMPLIED])


def rows(page: str, first_heading: str) -> Iterator[list[str]]:
    """The cells of each row of all tables whose first column has this heading."""
    for table in re.findall(rf"^\| {first_heading} \|.*\n.*\n((?:\|.*\n)+)", page, re.MULTILINE):
        yield from (row.split("|")[1:-1] for row in table.splitlines())


def names(cell: str) -> list[str]:
    return re.findall(r"`([^`]+)`", cell)


def fields_in(cell: str, common_defaults: dict[str, str]) -> list[Field]:
    cell = re.sub(r"(`\w+`) or (`\w+`)", r"\1?, \2?", cell)
    pattern = r"`(\w+)`(\??)(?: \((?:`([^`]*)`|(-?\d+|true|false)\b))?"
    return [
        (name, not optional, text or other or (common_defaults.get(name, "") if optional else ""))
        for name, optional, text, other in re.findall(pattern, cell)
    ]


def page_facts(page: str) -> Iterator[str]:
    common = {
        name: default.strip(" `")
        for cell, default, _ in rows(page, "Common field")
        for name in names(cell)
    }
    for commands, _, cell, response in rows(page, "Command"):
        for command in names(commands):
            yield from command_facts(command, fields_in(cell, common), names(response))
    for operations, *_, cell, _ in rows(page, "Operation"):
        for operation in names(operations):
            yield from operation_facts(operation, fields_in(cell, {}))
    yield from (f"view {name}" for row in rows(page, "View") for name in names(row[0]))


def listed_choices(response: dict[str, Any]) -> list[str]:
    """The valid names that an error message lists after it rejects an unknown one."""
    lists: list[str] = re.findall(r"\w+(?:, \w+)+", response["error"]["message"])
    return max(lists, key=len).split(", ")


def declared_fields(declaration: dict[str, Any]) -> list[Field]:
    fields = []
    for field in declaration["fields"]:
        default = field.get("otherwise", "")
        text = default if isinstance(default, str) else json.dumps(default)
        fields.append((field["name"], field["needed"], text))
    return fields


def node_facts(call: Call) -> Iterator[str]:
    declared = call("commands")
    for command in declared["commands"]:
        response = re.findall(r"\w+", command["answers"])
        yield from command_facts(command["command"], declared_fields(command), response)
    for operation in declared["operations"]:
        yield from operation_facts(operation["op"], declared_fields(operation))
    rejected = call("read", space="s", paths=[{"path": "/", "as": "?"}])
    yield from (f"view {name}" for name in listed_choices(rejected))


def ask_a_node(rejoin: str) -> set[str]:
    with tempfile.TemporaryDirectory() as folder:
        config = pathlib.Path(folder) / "node.toml"
        config.write_text(f'name = "a"\ndirectory = "{folder}"\n[[spaces]]\nname = "s"\n')
        node = subprocess.Popen([rejoin, "node", "--config", config], stdout=subprocess.PIPE)
        try:
            assert node.stdout and node.stdout.readline(), "the node did not start"
            with socket.socket(socket.AF_UNIX) as connection:
                connection.settimeout(TIMEOUT_SECONDS)
                connection.connect(f"{folder}/admin.sock")
                responses = connection.makefile()

                def call(command: str, **fields: Any) -> Any:
                    connection.sendall(json.dumps({"command": command, **fields}).encode() + b"\n")
                    return json.loads(responses.readline())

                return set(node_facts(call))
        finally:
            node.terminate()
            node.wait(TIMEOUT_SECONDS)


def differences(page: str, node: set[str]) -> list[str]:
    documented = set(page_facts(page))
    missing = [f"missing from the page: {fact}" for fact in sorted(node - documented)]
    return missing + [f"unknown to the node: {fact}" for fact in sorted(documented - node)]


def main() -> None:
    page, node = PAGE.read_text(), ask_a_node(sys.argv[1])
    if found := differences(page, node):
        sys.exit("\n".join([f"{PAGE} does not match the node:", *found]))
    for old, new, expected in MISTAKES:
        assert expected in differences(page.replace(old, new), node), f"not detected: {expected}"
    print(f"the page and the node agree on {len(node)} facts")


if __name__ == "__main__":
    main()
