"""Samples of members: their stores, histories and backups."""

import secrets
import shutil

from backed_up import WITH_HISTORY, BackedUp, now
from fake_s3 import FakeS3
from fleet import DURABLE
from many_spaces import DORMANCY, wait_for_dormancy
from real_nodes import put, wait_until
from upgrade import contents
from upgrade.releases import program_of
from upgrade.writes import REDIS, call_redis, op, write_everything

SPACE = '[[spaces]]\nname = "s"\n'
HOLDERS = "/rejoin.attachments"
WINDOW = SPACE + 'history = "window"\nhistory_days = 9\n'


def readers_of(recorder):
    readers = ["states", "hashes", "clock", "history"]
    readers += ["expiries"] if recorder.has("0.1.1") else []
    return readers + (["attachments", "searches", "redis"] if recorder.has("0.2.0") else [])


def write_past(node, value):
    version = node.ask("apply", space="s", ops=[put("/past", value)], wait=DURABLE)["token"]
    node.write("s", put("/past", "now"), put("/version", version))


def edit_concurrently(recorder, node):
    """Changes what both nodes have, in ways that conflict."""
    name = node.name
    node.write(
        "s",
        put("/shared/register", name),
        op("add", "/shared/counter:count", amount=ord(name)),
        op("push", "/shared/list:list", value=name),
        op("erase", "/shared/list:list", index=0),
        op("push", "/shared/log:log", value=name),
        op("remove", "/shared/map") if name == "a" else put("/shared/map/new", 1),
    )
    if recorder.has("0.2.0"):
        call_redis(node, ["INCRBYFLOAT", "checkpointed:float", "0.5"])
    if recorder.has("0.1.1"):
        node.write("s", op("add", "/bounded_counter:seats", amount=-1))
        write_everything(node, f"unsent-{name}", recorder.release)


def pair(recorder):
    """Every type, in the snapshot and in the commit log. Each node has writes that the other
    lacks; `a` is killed and `b` is stopped."""
    redis = REDIS if recorder.has("0.2.0") else ""
    a = recorder.member("a", tables=WINDOW + redis)
    b = recorder.member("b", tables=WITH_HISTORY + redis)
    # The commands of 0.1.0 cannot write some of its types, so it gets them from a peer.
    writer = a
    if not recorder.has("0.1.1"):
        writer = recorder.member("writer", tables=SPACE, program=program_of("0.1.1"))
    if recorder.has("0.3.0"):
        probe = [["DEL", "probe"], ["INCRBYFLOAT", "probe", "1"], ["OBJECT", "ENCODING", "probe"]]
        for node in a, b:
            wait_until(lambda n=node: call_redis(n, *probe)[-1] == "float_counter")

    def meet():  # a peer that is not connected would get state without its events
        a.ask("apply", space="s", ops=[put("/met", True)], wait={"peers": len(recorder.nodes) - 1})

    meet()
    write_everything(writer, "checkpointed", recorder.release)
    contents.wait_for_sync(recorder.nodes)
    if recorder.has("0.1.1"):
        a.stop()  # writes a snapshot
        a.start()
        meet()
        a.write("s", put("/brief", 1), op("expire", "/brief", in_ms=86_400_000))
    else:
        for letter in "abcde":  # a commit log of this size is replaced by a snapshot
            a.put("s", "/past", letter * 900_000)
    write_past(a, "then")
    write_everything(writer, "logged", recorder.release)
    a.put("s", "/shared", {"register": 0, "list": [1, 2], "map": {"old": 1}})
    for node in [a, b] if recorder.has("0.1.1") else []:
        node.write("s", op("add", "/bounded_counter:seats", amount=5))
    contents.wait_for_sync(recorder.nodes)
    if writer is not a:
        writer.kill()
        shutil.rmtree(writer.directory)
        writer.config_file.unlink()
    if recorder.has("0.2.0"):
        wait_until(lambda: all(len(one["holders"]) == 2 for one in b.get("s", HOLDERS).values()))

    b.ask("link", peer="a", up=False)
    readers = readers_of(recorder)
    for node in a, b:
        edit_concurrently(recorder, node)
        recorder.note_contents(node, [*readers, "past"])
    if recorder.has("0.1.1"):
        recorder.back_up(b, [*readers, "past"])
    a.kill()
    b.stop()
    recorder.save_files()
    # After a restart, the nodes write to recover their escrow rights.
    varying = ("hashes", "clock", "history")
    recorder.note_merged([a, b], [name for name in readers if name not in varying])


def large(recorder):
    """Segments, a history window that has moved, dormant spaces, and more than 256 removals of
    subtrees that `b` lacks."""
    tables = f'[overlay]\n[[carry]]\nspaces = "t*"\n{SPACE}'
    window = 'history = "window"\nhistory_bytes = 1048576\n'
    a = recorder.member("a", DORMANCY if recorder.has("0.3.0") else "", tables + window)
    b = recorder.member("b", tables=tables)
    tenants = [f"t{number}" for number in range(4)]
    for name in tenants:
        a.ask("open", space=name)
        a.put(name, "/name", name)
    a.write("s", *(put(f"/sessions/{n}/text", "v") for n in range(320)))
    wait_until(lambda: len(contents.spaces(b)) == 1 + len(tenants))
    contents.wait_for_sync([a, b])
    recorder.note_contents(b, ["states", "hashes", "clock"])
    b.kill()

    def grow(numbers):
        for number in numbers:
            values = [f"{number}.{n}".ljust(4000, "v") for n in range(25)]
            members = (op("include", "/set:set", value=value) for value in values)
            push = op("push", "/list:list", values=[value[:2000] for value in values[:3]])
            a.write("s", push, op("erase", "/list:list", index=0), *members)

    grow(range(24))
    a.write("s", *(op("remove", f"/sessions/{n}") for n in range(300)))
    wait_until(lambda: a.ask("history", space="s", limit=1).get("begins_ms"), "the window to move")
    write_past(a, "then")
    a.stop()
    a.start()
    grow([24])
    a.put("t1", "/unsent", True)
    recorder.note_contents(a, ["states", "hashes", "clock", "past"])
    if recorder.has("0.3.0"):
        wait_for_dormancy(a)
    a.kill()
    if recorder.has("0.3.0"):
        assert a.sql("PRAGMA user_version") == [(6,)]
    recorder.save_files()
    recorder.note_merged([a, b], ["hashes"])


def retired(recorder):
    """A removal that `b` lacks, of entries whose replica ids are retired."""
    keys = 'forget_after_ms = 200\nmembers = ["a", "b"]\n'
    a, b = (recorder.member(name, keys, SPACE) for name in "ab")
    for path in "/removed/x", "/kept/x":
        a.put("s", path, "old")
        contents.wait_for_sync([a, b])
        a.stop()
        a.start()
    for node in a, b:  # a clock may keep as many ids as there are members
        node.put("s", f"/kept/{node.name}", "new")
    contents.wait_for_sync([a, b])
    wait_until(lambda: len(contents.clock(a)) == len(contents.clock(b)) == 2, "retired ids")
    recorder.note_contents(b, ["states", "hashes"])
    b.stop()
    a.put("s", "/removed/y", "new")
    a.write("s", op("remove", "/removed"))
    recorder.note_contents(a, ["states", "hashes"])
    a.kill()
    recorder.save_files()
    recorder.note_merged([a, b], ["states"])


def encrypted(recorder):
    """A killed node that encrypts its files, and its backup."""
    key = recorder.folder / "store.key"
    key.touch(0o600)
    key.write_text(secrets.token_hex(32) + "\n")
    a = recorder.member("a", tables=f'[encryption]\nkey_file = "{key}"\n{REDIS}{SPACE}')
    write_everything(a, "checkpointed", recorder.release, attachment_bytes=1000)
    # Ciphertext does not compress, so the history begins after the backup.
    recorder.back_up(a, [name for name in readers_of(recorder) if name != "history"])
    a.stop()
    a.edit_config(tables='history = "full"\n')
    a.start()
    a.put("s", "/logged", 1)
    recorder.note_contents(a, readers_of(recorder))
    a.kill()
    recorder.save_files()


def s3(recorder):
    """An encrypted chain of a full and an incremental backup, and the node that made it."""
    secret = secrets.token_hex(32)
    with FakeS3() as service:
        node = BackedUp(
            recorder.folder, service.endpoint, "a", WITH_HISTORY + REDIS, recorder.program
        )
        node.change(encryption_secret=secret)
        with node:
            backups = []
            for tag, kind in ("checkpointed", "full"), ("logged", "incremental"):
                write_everything(node, tag, recorder.release, attachment_bytes=1000)
                assert node.upload()[0] == kind
                backups.append({"at": now(), "contents": contents.read(node, readers_of(recorder))})
            node.stop()
        node.config_file.unlink()
        for key, body in service.objects.items():
            file = recorder.folder / "bucket" / key
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(body)
    recorder.expected |= {"secret": secret, "backups": backups}
    recorder.save_files()
