"""Access rules on a hub and on a device: system spaces, held writes and the commands for them."""

import pytest
from held_writes import SHOP, held_writes
from http_client import HTTP, Client, query, rule
from real_nodes import wait_until

SECRET = "only-for-others"
RESTRICTED = {
    "writer": ("write", "* rejoin.* rejoin.devices rejoin.local", "/"),
    "keeper": ("operate", "shop-* rejoin.* rejoin.devices rejoin.local", "/"),
    "partial": ("operate", "*", "/mine /shop-1 /synced"),
    "ann": ("write", SHOP, "/mine"),
}
ACCESS = rule("root", "operate") + "".join(rule(name, *terms) for name, terms in RESTRICTED.items())
NOTES = {"/mine/order": "late", "/theirs/order": SECRET}


@pytest.fixture
def fleet(folder):
    with held_writes(folder, NOTES, ACCESS + HTTP) as hub_and_device:
        yield hub_and_device


def replies(client, command, fields):
    yield client.post(command, **fields)
    by_get = client.request("GET", f"/v1/{command}?{query(fields)}", Accept="text/event-stream")
    if by_get.status != 405:
        yield by_get


def test_only_an_administrator_reaches_a_system_space(fleet):
    hub, device = fleet
    for node, space, path in [
        (hub, "rejoin.devices", "/shop-1"),
        (device, "rejoin.local", "/synced"),
    ]:
        assert Client(node).get("export", space=space, path=path)["json"]
        values = {"space": space, "token": node.ask("token", space=space)["token"], "path": path}
        requests = {}
        for command in node.ask("commands")["commands"]:
            fields = {one["name"] for one in command["fields"]} & set(values)
            if fields & {"space", "token"}:
                requests[command["command"]] = {name: values[name] for name in fields}
        assert {"apply", "export", "watch", "history", "open", "wait_token"} <= set(requests)
        for name in RESTRICTED:
            client = Client(node, name)
            for command, fields in requests.items():
                statuses = {reply.status for reply in replies(client, command, fields)}
                assert statuses == {403}, (name, command, space)
            listed = [one["name"] for one in client.get("spaces")["spaces"]]
            assert SHOP in listed and not any(one.startswith("rejoin.") for one in listed)


def test_local_spaces_are_not_replicated(fleet):
    hub, device = fleet
    hub.ask("open", space="rejoin.local")
    device.ask("open", space="rejoin.devices")

    def local_keys(node):
        return set(node.ask("export", space="rejoin.local")["json"])

    wait_until(lambda: "held" in local_keys(hub), "the hub's count of held writes")
    for writer, reader in [(hub, device), (device, hub)] * 2:
        token = writer.ask("apply", space=SHOP, ops=[{"op": "add", "path": "/n"}])["token"]
        reader.ask("wait_token", token=token, timeout_ms=60_000)
    assert local_keys(hub) == {"held", "registry"}
    assert "synced" in local_keys(device)
    assert "held" not in local_keys(device)
    assert device.ask("export", space="rejoin.devices")["json"] == {}


def test_only_an_administrator_manages_devices_and_held_writes(fleet):
    hub, _ = fleet
    held = {one["path"]: one for one in Client(hub).get("held")["held"]}
    mine, theirs = held["/map:mine/map:order"], held["/map:theirs/map:order"]
    requests = {
        "held": {"spaces": SHOP},
        "reapply_held": {"space": SHOP, "write": mine["id"]},
        "discard_held": {"space": SHOP, "write": theirs["id"]},
        "invite_device": {"name": "shop-2"},
        "revoke_device": {"name": SHOP},
    }
    only_refused = {
        "merge_cluster": {"peer": "other"},
        "admit_member": {"member": "other"},
        "remove_device": {"name": SHOP},
        "confirm_restore": {},
        "reclaim_rights": {"space": SHOP, "path": "/mine/budget", "holder": SHOP},
        "reclaim_ownership": {"space": SHOP},
    }
    for name in RESTRICTED:
        for command, fields in (requests | only_refused).items():
            statuses = {reply.status for reply in replies(Client(hub, name), command, fields)}
            assert statuses == {403}, (name, command)
    assert hub.ask("held")["matching"] == len(NOTES)
    assert [one["name"] for one in Client(hub, "keeper").get("devices")["devices"]] == [SHOP]

    for command, fields in requests.items():
        assert Client(hub).post(command, **fields).status == 200, command
    assert hub.ask("held")["held"] == []
    assert hub.ask("export", space=SHOP)["json"] == {"mine": {"order": {"note": "late"}}}
    assert hub.ask("history", space=SHOP, path="/mine")["events"][0]["author"] == "root"
    hub.wait_for_state(SHOP, "revoked")
    assert Client(hub).post("devices")["summary"] == {"invited": 1, "revoked": 1}


def test_a_token_cannot_read_held_writes_outside_its_paths(fleet):
    hub, _ = fleet
    held = next(one for one in hub.ask("held")["held"] if one["value"] == {"note": SECRET})
    hidden = ["/", "/rejoin.held", f"/rejoin.held/map:{held['id'].replace(':', '%3A')}/theirs"]
    assert SECRET in str(hub.ask("export", space=SHOP, path=hidden[-1]))
    for node in fleet:
        ann = Client(node, "ann")
        for path in [*hidden, "/mine", "/map:mine/map:order"]:
            at = {"space": SHOP, "path": path}
            requests = [
                *((name, at) for name in ["export", "children", "history", "why", "feed"]),
                *((name, at) for name in ["branches", "sessions", "writers"]),
                ("at", at | {"version": "now", "timeout_ms": 0}),
                ("diff", at | {"from": "1970-01-01T00:00:01Z", "timeout_ms": 0}),
                ("read", {"space": SHOP, "paths": [path]}),
            ]
            for command, fields in requests:
                reply = ann.post(command, **fields)
                assert (reply.status == 403) == (path in hidden), (command, path, reply.body)
                assert SECRET.encode() not in reply.body, (command, path)
        for command in ["watch", "erase", "remove_in_steps"]:
            assert {ann.post(command, space=SHOP, path=path).status for path in hidden} == {403}


def test_a_writer_of_the_whole_space_cannot_remove_held_writes(fleet):
    hub, _ = fleet
    writer = Client(hub, "writer")
    for command in ["erase", "remove_in_steps"]:
        assert writer.post(command, space=SHOP, path="/rejoin.held").status == 400, command
    delete = {"op": "delete", "path": "/rejoin.held"}
    assert writer.post("apply", space=SHOP, ops=[delete]).status == 400
    empty = {"op": "import", "json": {}, "replace_space": True}
    assert writer.post("apply", space=SHOP, ops=[empty]).status == 200
    assert hub.ask("held")["matching"] == len(NOTES)
