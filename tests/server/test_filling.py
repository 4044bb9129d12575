"""A space that started empty is not served while a reachable peer fills it."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from http_client import HTTP, SPACE, Client, rule, token_of
from real_nodes import Node, put, wait_until
from redis_servers import free_port
from slow_peer import QUICK, SlowPeer

import rejoin

SERVER = rule("root", "operate") + HTTP
CONFIG = SPACE + SERVER
USER = [put("/user", "guest")]


@pytest.fixture
def source(folder):
    with SlowPeer(folder, CONFIG) as node:
        node.ask("apply", space="s", ops=USER)
        node.add_bulk()
        yield node


def fixed_port():
    """Discovery requires one."""
    return f'listen = "tcp://127.0.0.1:{free_port()}"\n'


def read_user(client, space="s"):
    return client.get("export", space=space, path="/user")


def is_refused(reply):
    return reply.status == 503 and reply["error"]["code"] == "busy"


def wait_for_user(client):
    """Every response until then must be a refusal."""
    reply = wait_until(lambda: not is_refused(reply := read_user(client)) and reply)
    assert reply["json"] == "guest"


def test_requests_are_refused_until_the_space_is_filled(folder, source):
    reference = source.ask("upload", space="s", data="AAAA")["reference"]
    other = '[[spaces]]\nname = "other"\n'
    with Node(folder, "empty", QUICK + other + CONFIG + source.as_peer) as node:
        client = Client(node)
        for reply in [
            read_user(client),
            client.post("apply", space="s", ops=[put("/refused", 1)]),
            client.get("watch", space="s"),
            client.get("feed", space="s"),
            client.get("history", space="s"),
            client.get("sessions", space="s"),
            client.get("token", space="s"),
            client.post("search", space="s", index="i", text="guest"),
            client.get("attachments", space="s", reference=reference),
            client.request("POST", "/v1/attachments?space=s", b"content"),
        ]:
            assert is_refused(reply) and "copying the space s" in reply["error"]["message"]
        assert client.post("apply", space="other", ops=USER).status == 200
        assert client.post("open", space="s").status == 200
        assert client.request("GET", "/healthz").status == 200
        assert client.request("GET", "/readyz").status == 503
        assert node.metric("rejoin_spaces_filling") == 1
        assert "filled these spaces: s" in str(node.ask("health")["remarks"])

        source.restart_without_limit()
        wait_until(lambda: read_user(client).status == 200)
        assert client.get("export", space="s", path="/refused").status == 404
        assert client.request("GET", "/readyz").status == 200
        assert node.metric("rejoin_spaces_filling") == 0


def test_a_slow_fill_does_not_lock_local_clients_out(folder, source):
    with (
        Node(folder, "empty", QUICK + CONFIG + source.as_peer) as node,
        rejoin.connect(node.socket) as local,
    ):
        space = local.space("s")
        with pytest.raises(rejoin.Timeout):
            space.wait_for(source.ask("token", space="s")["token"], timeout=0.1)
        space["own"] = 1
        assert node.metric("rejoin_spaces_filling") == 1
        assert is_refused(read_user(Client(node)))


def test_a_local_client_that_began_offline_is_not_stalled_by_the_fill(folder, source):
    source.kill()
    with Node(folder, "empty", QUICK + CONFIG + source.as_peer) as node:
        assert node.ask("export", space="s")["json"] == {}
        source.start()
        wait_until(lambda: node.metric("rejoin_spaces_filling") == 1)
        node.ask("apply", space="s", ops=[put("/own", 1)])
        assert is_refused(read_user(Client(node)))


def test_the_python_client_moves_to_the_next_url(folder, source):
    with Node(folder, "empty", QUICK + CONFIG + source.as_peer) as node:
        urls = [Client(node).url, Client(source).url]
        with rejoin.connect(urls, token=token_of("root")) as reader:
            assert reader.space("s")["user"].value() == "guest"
        with rejoin.connect(urls, token=token_of("root")) as writer:
            writer.space("s")["written"] = 1
        assert source.ask("export", space="s", path="/written")["json"] == 1
        assert node.metric("rejoin_spaces_filling") == 1


@pytest.mark.parametrize("spaces", [SPACE, '[[carry]]\nspaces = "*"\n'], ids=["listed", "carried"])
@pytest.mark.parametrize("discovers", [False, True], ids=["peers", "discovery"])
def test_a_request_before_the_first_contact_is_not_served(folder, spaces, discovers):
    with SlowPeer(folder, CONFIG + "[overlay]\n" * discovers) as source:
        source.add_bulk()
        peers = source.as_discovered if discovers else source.as_peer
        with Node(folder, "empty", fixed_port() + QUICK + spaces + SERVER + peers) as node:
            assert is_refused(read_user(Client(node)))


def test_a_space_that_a_client_opens_later_is_filled_first(folder, source):
    with Node(folder, "empty", QUICK + SERVER + source.as_peer) as node:
        client = Client(node)
        wait_until(lambda: "s" in node.ask("status")["spaces_elsewhere"])
        assert client.post("open", space="s").status == 200
        assert is_refused(read_user(client))


def test_a_peer_whose_clock_omits_retired_writers_is_not_taken_for_empty(folder):
    with SlowPeer(folder, CONFIG, "forget_after_ms = 100\n") as source:
        source.ask("apply", space="s", ops=USER)
        source.add_bulk()
        source.stop()
        source.start().ask("apply", space="s", ops=[put("/later", 1)])
        wait_until(lambda: 'rejoin_space_replicas{space="s"} 1' in source.ask("metrics")["text"])
        source.stop()
        source.use_overlay()  # only now, because a lone member of an overlay retires nothing
        source.start()
        with Node(folder, "empty", fixed_port() + QUICK + CONFIG + source.as_discovered) as node:
            client = Client(node)
            assert is_refused(read_user(client))
            assert client.request("GET", "/readyz").status == 503
            source.restart_without_limit()
            wait_until(lambda: read_user(client).status == 200)


def test_it_serves_without_its_peer_and_resumes_the_fill_after_a_kill(folder, source):
    with Node(folder, "empty", QUICK + CONFIG + source.as_peer) as node:
        client = Client(node)
        assert is_refused(read_user(client))
        source.kill()
        wait_until(lambda: read_user(client).status == 404)
        for number in range(20):  # more writes than the peer has
            ops = [put("/own", number)]
            assert client.post("apply", space="s", ops=ops, wait={"durable": True}).status == 200
        node.kill()
        source.start()
        client = Client(node.start())
        assert is_refused(read_user(client))

        source.restart_without_limit()
        wait_until(lambda: read_user(client).status == 200)
        wait_until(lambda: not (node.directory / "filling.json").exists())


def test_a_peer_that_keeps_writing_does_not_prolong_the_fill(folder):
    def write():
        while not done.is_set():
            source.ask("apply", space="s", ops=[put("/busy", "x" * 1000)])

    done = threading.Event()
    with SlowPeer(folder, CONFIG) as source, ThreadPoolExecutor() as pool:
        source.ask("apply", space="s", ops=USER)
        writing = pool.submit(write)
        try:
            with Node(folder, "empty", QUICK + CONFIG + source.as_peer) as node:
                wait_for_user(Client(node))
        finally:
            done.set()
            writing.result()


def test_a_restarted_node_serves_while_it_catches_up(folder):
    with SlowPeer(folder, CONFIG) as source:
        source.ask("apply", space="s", ops=USER)
        with Node(folder, "b", QUICK + CONFIG + source.as_peer) as node:
            wait_for_user(Client(node))
            node.stop()
            source.add_bulk()
            client = Client(node.start())
            wait_until(lambda: knows_that_it_lags(node))
            assert read_user(client)["json"] == "guest"


def knows_that_it_lags(node):
    (space,) = node.ask("status")["spaces"]
    return any(
        count > space["clock"].get(replica, 0)
        for peer in space["peers"]
        for replica, count in peer["applied"].items()
    )


def test_of_two_nodes_that_were_written_apart_the_larger_keeps_serving(folder, source):
    with Node(folder, "large", QUICK + CONFIG) as node:
        for number in range(20):
            node.ask("apply", space="s", ops=[put("/own", number)])
        node.dial(source)
        wait_until(lambda: knows_that_it_lags(node))
        assert Client(node).get("export", space="s", path="/own")["json"] == 19


@pytest.mark.parametrize("discovers", [False, True], ids=["peers", "discovery"])
def test_a_node_that_reaches_no_peer_serves_its_first_request(folder, discovers):
    absent = SlowPeer(folder, "")
    peers = absent.as_discovered if discovers else absent.as_peer
    with Node(folder, "a", fixed_port() + CONFIG + peers) as node:
        assert Client(node).post("apply", space="s", ops=USER).status == 200


def test_a_new_cluster_and_new_spaces_refuse_no_request(folder):
    with SlowPeer(folder, CONFIG) as a, Node(folder, "b", QUICK + CONFIG + a.as_peer) as b:
        for space in ["s", "t", "u", "v"]:
            for client in Client(a), Client(b):
                assert client.post("open", space=space).status == 200
                assert client.post("apply", space=space, ops=USER).status == 200


def test_requests_wait_for_the_report_of_a_connected_peer(folder):
    rare_rounds = "exchange_interval_ms = 4000\n"
    with (
        Node(folder, "a", fixed_port() + rare_rounds + CONFIG) as a,
        Node(folder, "b", rare_rounds + '[[carry]]\nspaces = "*"\n' + SERVER) as b,
    ):
        b.dial(a)
        wait_until(lambda: "s" in b.hashes())
        assert Client(a).post("open", space="new").status == 200
        assert Client(a).get("export", space="new")["json"] == {}
