"""Certificates and token files are read again when they change, and health reports the expiry."""

import ssl
import subprocess
import tempfile
import time
from pathlib import Path

import pytest
from http_client import HTTP, SPACE, Client, token_of
from real_nodes import Node, wait_until
from resp import Connection

DAY = 86400
REDIS = '[redis]\nlisten = "127.0.0.1:0"\n'
AUTHORITY = (
    "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nserial=serial\nnew_certs_dir=.\n"
    "default_md=sha256\npolicy=any\n[any]\ncommonName=supplied\n"
)


def issue(not_after, not_before=None):
    """Returns the content of tls.crt and tls.key."""

    def date(seconds):
        return time.strftime("%Y%m%d%H%M%SZ", time.gmtime(seconds))

    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        for file, text in {"ca.conf": AUTHORITY, "index": "", "serial": "01\n"}.items():
            (folder / file).write_text(text)
        for command in [
            "req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -keyout tls.key "
            "-out request",
            "ca -batch -notext -config ca.conf -selfsign -keyfile tls.key -in request -out tls.crt "
            f"-startdate {date(not_before or time.time() - DAY)} -enddate {date(not_after)}",
        ]:
            subprocess.run(["openssl", *command.split()], cwd=name, check=True, capture_output=True)
        return {file: (folder / file).read_text() for file in ["tls.crt", "tls.key"]}


def write_in_place(folder, files):
    for name, text in files.items():
        (folder / name).write_text(text)


def rename(folder, files):
    for name, text in files.items():
        (folder / "new").write_text(text)
        (folder / "new").replace(folder / name)


def swap_link(folder, files):
    """As the kubelet updates a Secret."""
    version = Path(tempfile.mkdtemp(dir=folder))
    write_in_place(version, files)
    (folder / "..data_tmp").symlink_to(version.name)
    (folder / "..data_tmp").replace(folder / "..data")
    for name in files:
        if not (folder / name).is_symlink():
            (folder / name).symlink_to(f"..data/{name}")


UPDATES = pytest.mark.parametrize("update", [write_in_place, rename, swap_link])


def tls_node(folder):
    files = f'certificate_file = "{folder}/tls.crt"\nkey_file = "{folder}/tls.key"\n'
    return Node(folder, "a", HTTP + files + REDIS + files + '[metrics]\nlisten = "127.0.0.1:0"\n')


def port_of(node, listener):
    return int(node.ask("status")[listener].rpartition(":")[2])


def serves(node, files):
    return all(
        ssl.get_server_certificate(("127.0.0.1", port_of(node, listener))) == files["tls.crt"]
        for listener in ["http", "redis"]
    )


def problems(node):
    return "\n".join(node.ask("health")["reasons"])


@UPDATES
def test_a_renewed_certificate_is_served(folder, update):
    expiry = int(time.time()) + 90 * DAY
    old, new = issue(expiry - 60 * DAY), issue(expiry)
    update(folder, old)
    with tls_node(folder) as node:
        assert serves(node, old)
        update(folder, new)
        wait_until(lambda: serves(node, new))
        for listener in "http", "redis":
            name = f'rejoin_tls_certificate_expiry_timestamp_seconds{{listener="{listener}"}}'
            assert node.metric(name) == expiry
        wait_until(lambda: node.log().count("uses a new certificate") == 2)
        assert node.ask("health") == {"ok": True, "healthy": True, "reasons": [], "remarks": []}


@pytest.mark.parametrize("fault", ["mismatched", "truncated", "truncated chain", "missing"])
def test_an_unusable_certificate_is_reported_and_the_previous_one_stays(folder, fault):
    old, new = issue(time.time() + DAY), issue(time.time() + DAY)
    write_in_place(folder, old)
    with tls_node(folder) as node:
        if fault == "missing":
            (folder / "tls.key").unlink()
        elif fault == "mismatched":
            write_in_place(folder, {"tls.crt": new["tls.crt"]})
        else:
            leaf = new["tls.crt"] if fault == "truncated chain" else ""
            write_in_place(folder, new | {"tls.crt": leaf + old["tls.crt"][:200]})
        wait_until(lambda: problems(node).count("keeping the previous one") == 2)
        assert f"{folder}/tls." in problems(node) and serves(node, old)
        write_in_place(folder, new)
        wait_until(lambda: serves(node, new) and not problems(node))
        assert node.log().count("cannot reload the certificate") == 2


def test_an_expired_certificate_is_unhealthy_but_passes_the_probes(folder):
    now = time.time()
    write_in_place(folder, issue(now + DAY, now - 89 * DAY))
    with tls_node(folder) as node:
        assert not problems(node)
        assert "http listener expires at" in str(node.ask("health")["remarks"])
        write_in_place(folder, issue(time.time() + 4))
        wait_until(lambda: problems(node).count("listener expired at") == 2)
        assert node.metric("rejoin_unhealthy") == 2
        probes = Client(node, token="").through(port_of(node, "metrics"))
        assert [probes.request("GET", url).status for url in ["/healthz", "/readyz"]] == [200, 200]
        write_in_place(folder, issue(now + 90 * DAY))
        wait_until(lambda: not problems(node))


def token_node(folder, *names):
    rules = "".join(
        f'[[access]]\nname = "{name}"\nspaces = ["*"]\ntoken_file = "{folder}/{name}"\n'
        for name in names
    )
    return Node(folder, "a", SPACE + rules + HTTP + REDIS)


def accepts(node, name):
    return Client(node, name).get("hello").status == 200


@UPDATES
def test_a_replaced_token_stops_working(folder, update):
    update(folder, {"app": token_of("old"), "other": token_of("other")})
    with token_node(folder, "app", "other") as node, Connection(port_of(node, "redis")) as redis:
        assert redis.call("AUTH", token_of("old")).value == b"OK"
        ended, kept = (Client(node, name).get("watch", space="s") for name in ["old", "other"])
        update(folder, {"app": f"\ufeff{token_of('new')}\r\n", "other": token_of("other")})
        wait_until(lambda: accepts(node, "new"))
        assert not accepts(node, "old") and ended.event() is None
        assert redis.call("GET", "k").value.startswith(b"NOAUTH")
        node.ask("apply", space="s", ops=[{"op": "put", "path": "/a", "value": 1}])
        assert kept.event()["value"] == 1


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        (None, "No such file"),
        ("", "is empty"),
        ("short", "at least 16"),
        (token_of("other"), "used by another rule"),
    ],
)
def test_an_unusable_token_file_revokes_its_token_and_is_reported(folder, content, cause):
    write_in_place(folder, {"app": token_of("old"), "other": token_of("other")})
    with token_node(folder, "app", "other") as node:
        stream = Client(node, "old").get("watch", space="s")
        (folder / "app").unlink() if content is None else write_in_place(folder, {"app": content})
        wait_until(lambda: cause in problems(node))
        assert not accepts(node, "old") and stream.event() is None
        assert Client(node, "other").get("whoami")["name"] == "other"
        write_in_place(folder, {"app": token_of("old")})
        wait_until(lambda: accepts(node, "old") and not problems(node))


def test_deleting_the_only_token_file_leaves_the_listeners_closed(folder):
    write_in_place(folder, {"app": token_of("old")})
    with token_node(folder, "app") as node, Connection(port_of(node, "redis")) as redis:
        assert redis.call("AUTH", token_of("old")).value == b"OK"
        (folder / "app").unlink()
        wait_until(lambda: not accepts(node, "old"))
        assert redis.call("GET", "k").value.startswith(b"NOAUTH")
        assert Client(node, token="").get("hello").status == 401


def test_two_rules_can_exchange_their_tokens(folder):
    write_in_place(folder, {"app": token_of("one"), "other": token_of("two")})
    with token_node(folder, "app", "other") as node:
        write_in_place(folder, {"app": token_of("two"), "other": token_of("one")})

        def owner(token):
            reply = Client(node, token).get("whoami")
            return reply.status == 200 and reply["name"]

        wait_until(lambda: (owner("one"), owner("two")) == ("other", "app"))


def test_a_rule_that_a_reload_has_removed_does_not_return_with_its_file(folder):
    write_in_place(folder, {"app": token_of("old"), "other": token_of("other")})
    with token_node(folder, "app", "other") as node:
        token_node(folder, "other")
        node.reload()
        write_in_place(folder, {"app": token_of("new"), "other": token_of("next")})
        wait_until(lambda: accepts(node, "next"))
        assert not accepts(node, "old") and not accepts(node, "new")
