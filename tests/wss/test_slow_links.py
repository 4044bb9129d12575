"""Default timers on links with a round trip of 2 s, and on idle links."""

import asyncio
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from itertools import pairwise

import pytest
from hubs import output_of, rejoin
from real_nodes import wait_until
from wss.test_links import SPACE, port_of, proxy_to

ROUND_TRIP = 2.0


class Relays:
    """TCP relays on loopback. A new connection takes one round trip, as TCP's handshake does."""

    def __init__(self):
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever)
        self.servers = []
        self.round_trip = ROUND_TRIP
        self.sent_at = {}  # by port: the times at which its clients sent something

    def to(self, host, port):
        """Returns the port of a new relay."""
        listener = socket.create_server(("127.0.0.1", 0))
        times = self.sent_at[listener.getsockname()[1]] = []

        async def serve(near_in, near_out):
            with closing(near_out), suppress(OSError, asyncio.CancelledError):
                await asyncio.sleep(self.round_trip)
                far_in, far_out = await asyncio.open_connection(host, port)
                await asyncio.gather(
                    self.delay(near_in, far_out, times), self.delay(far_in, near_out, [])
                )

        starting = asyncio.start_server(serve, sock=listener)
        self.servers.append(asyncio.run_coroutine_threadsafe(starting, self.loop).result())
        return listener.getsockname()[1]

    async def delay(self, source, sink, times):
        try:
            with suppress(OSError):
                while data := await source.read(1 << 16):
                    times.append(time.monotonic())
                    self.loop.call_later(self.round_trip / 2, sink.write, data)
            await asyncio.sleep(self.round_trip / 2)
        finally:
            sink.close()

    async def close(self):
        for server in self.servers:
            server.close()
        tasks = asyncio.all_tasks() - {asyncio.current_task()}
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


@pytest.fixture
def relays():
    relays = Relays()
    relays.thread.start()
    yield relays
    asyncio.run_coroutine_threadsafe(relays.close(), relays.loop).result()
    relays.loop.call_soon_threadsafe(relays.loop.stop)
    relays.thread.join()
    relays.loop.close()


def https(chain):
    return (
        f'[http]\nlisten = "127.0.0.1:0"\ncertificate_file = "{chain.folder}/certificate.pem"\n'
        f'key_file = "{chain.folder}/key.pem"\n[wss]\naccept = true\n'
    )


def peer_relay(relays, endpoint):
    host, port = endpoint.removeprefix("tcp://").split(":")
    return f"127.0.0.1:{relays.to(host, int(port))}"


def test_every_kind_of_node_joins_at_a_round_trip_of_two_seconds(chain, relays):
    """They share one test, because each waits for about half a minute."""
    chain.timers = ""
    chain.key("cluster")
    key = f'key_file = "{chain.folder}/cluster.key"\n'
    trust = f'[wss]\nca_file = "{chain.folder}/certificate.pem"\n'

    def start_hub(name, overlay):
        endpoint = chain.address()
        hub = chain.host(name, f'listen = "{endpoint}"\n{key}{overlay}{https(chain)}{SPACE}')
        hub.start().put("s", "/tea", 2)
        return hub, peer_relay(relays, endpoint), relays.to("127.0.0.1", port_of(hub))

    # Nothing answers at this address, so the nodes have only the slow links.
    unreachable = f'advertise = "{chain.address()}"\n'
    _, static_tcp, static_wss = start_hub("static", "")
    hub, tcp, wss = start_hub("hub", "[overlay]\n" + unreachable)
    (devices_hub,) = chain.hubs("north")
    devices_hub.put("catalogue", "/tea", 2)
    direct, slow = devices_hub.endpoint, f"tcp://{peer_relay(relays, devices_hub.endpoint)}"
    device = chain.enrol(devices_hub, "shop-1")
    device.config_file.write_text(device.config_file.read_text().replace(direct, slow))
    devices_hub.stop()
    devices_hub.config_file.write_text(
        devices_hub.config_file.read_text().replace(
            "[overlay]\n", f'[overlay]\nadvertise = "{slow}"\n'
        )
    )
    token = devices_hub.start().invite("shop-2")

    with proxy_to(port_of(hub)) as proxy, ThreadPoolExecutor() as pool:
        enrolling = pool.submit(rejoin, "enrol", token, "--config", chain.folder / "shop-2.toml")
        via_proxy = f'proxy = "127.0.0.1:{relays.to("127.0.0.1", proxy.server.server_port)}"\n'
        leaf = "[overlay]\nleaf = true\n"
        configs = {
            "static-tcp": f'[peers]\nstatic = "tcp://{static_tcp}"\n',
            "static-wss": f'[peers]\nstatic = "wss://localhost:{static_wss}"\n{trust}',
            "leaf-tcp": f'{leaf}[peers]\nhub = "tcp://{tcp}"\n',
            "leaf-wss": f'{leaf}[peers]\nhub = "wss://localhost:{wss}"\n{trust}',
            "leaf-proxy": f'{leaf}[peers]\nhub = "wss://localhost:{port_of(hub)}"\n{trust}{via_proxy}',
            "discovering": f'{leaf}discover = ["{tcp}"]\n',
        }
        nodes = [
            chain.host(name, f'listen = ""\n{key}{config}{SPACE}').start()
            for name, config in configs.items()
        ]
        member = f'[overlay]\nadvertise = "{chain.address()}"\n[peers]\nhub = "tcp://{tcp}"\n'
        nodes.append(chain.host("member", f'listen = "{chain.address()}"\n{key}{member}{SPACE}'))
        nodes[-1].start()
        device.start()
        for node in nodes:
            node.wait_for("s", "/tea", 2)
        device.wait_for("catalogue", "/tea", 2)
        output_of(enrolling.result())


def test_a_quiet_link_is_pinged_within_30_seconds_unless_either_end_meters_it(chain, relays):
    relays.round_trip = 0
    chain.timers = ""
    chain.key("cluster")
    key = f'key_file = "{chain.folder}/cluster.key"\n'
    ports = {}
    for name in "plain", "hub", "edge":
        # With so long an interval, a plain link carries nothing but pings.
        quiet = "exchange_interval_ms = 40000\npeer_timeout_ms = 200000\n" * (name == "plain")
        metered = {end: "metered = true\n" * (end == name) for end in ("hub", "edge")}
        hub = chain.host(f"{name}-hub", f"{key}{quiet}{metered['hub']}{https(chain)}{SPACE}")
        hub.start().put("s", "/tea", 2)
        ports[name] = relays.to("127.0.0.1", port_of(hub))
        chain.host(
            f"{name}-edge",
            f'listen = ""\n{key}{quiet}{metered["edge"]}'
            f'[peers]\n{hub.name} = "wss://localhost:{ports[name]}"\n'
            f'[wss]\nca_file = "{chain.folder}/certificate.pem"\n{SPACE}',
        ).start().wait_for("s", "/tea", 2)

    def silence(name):
        return time.monotonic() - relays.sent_at[ports[name]][-1]

    def longest_gap(name):
        times = relays.sent_at[ports[name]]
        return max(later - earlier for earlier, later in pairwise(times))

    wait_until(lambda: longest_gap("plain") > 20, "a ping")
    assert longest_gap("plain") < 30
    for end in "hub", "edge":
        wait_until(lambda end=end: silence(end) > 27, f"quiet on the link that the {end} meters")
