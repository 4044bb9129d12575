"""A node with dormant spaces, on its way back to release 0.2.0."""

from fleet import DURABLE
from many_spaces import DORMANCY, wait_for_dormancy
from real_nodes import put

CARRY = '[[carry]]\nspaces = "t*"\n'


def with_dormant_spaces(fleet, count):
    node = fleet.add("new", DORMANCY, space=CARRY)
    for number in range(count):
        node.ask("open", space=f"t{number}")
        node.ask("apply", space=f"t{number}", ops=[put("/n", number)])
    wait_for_dormancy(node)
    return node


def test_the_store_is_converted_for_a_downgrade(fleet, third_release):
    node = with_dormant_spaces(fleet, 20)
    before = node.hashes()
    node.stop()
    sleepy = node.config_file.read_text()
    node.config_file.write_text(sleepy.replace(DORMANCY, ""))
    assert "format 6" in node.refusal(program=third_release)
    assert node.run("--downgrade", "--store-format", "5").returncode == 0
    program = node.program
    node.start_as(third_release)
    assert node.hashes() == before
    node.ask("apply", space="t3", ops=[put("/old", True)], wait=DURABLE)
    after = node.hashes()
    node.stop()
    node.config_file.write_text(sleepy)
    node.start_as(program)
    wait_for_dormancy(node)
    assert node.hashes() == after
