"""Approvals through load balancers, with disconnects, killed workers and partitions.

Two regions have two nodes behind nginx, and two workers. REJOIN_APPROVALS=500 runs the full trial.
"""

import asyncio
import itertools
import json
import multiprocessing
import os
import random
import socket
import time
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack, suppress

import proxies
import pytest
from approval_service import agent_on, serve
from real_nodes import PATIENCE, Node, reserved_address, wait_until

import rejoin
from rejoin.langgraph import merge, stalled

APPROVALS = int(os.environ.get("REJOIN_APPROVALS", "24"))
SEED = int(os.environ.get("REJOIN_SEED", "1"))
REGIONS = [["eu1", "eu2"], ["us1", "us2"]]
TOKEN = "token-of-the-approval-service-0123456789"
CLIENTS = 6


def start_nodes(running, folder):
    """Returns the nodes by name, and the URL of each region's load balancer."""
    names = [name for region in REGIONS for name in region]
    peers, servers = ({name: reserved_address(running) for name in names} for _ in range(2))
    (folder / "token").write_text(TOKEN)
    (folder / "token").chmod(0o600)
    nodes, urls = {}, []
    for name in names:
        config = f'listen = "tcp://{peers[name]}"\n'
        config += "".join(f'peers.{n} = "tcp://{at}"\n' for n, at in peers.items() if n != name)
        config += f'[http]\nlisten = "{servers[name]}"\nhosts = ["rejoin"]\n'
        config += '[[spaces]]\nname = "threads"\n[[access]]\nname = "app"\nspaces = ["threads"]\n'
        config += f'may = "write"\ntoken_file = "{folder}/token"\n'
        nodes[name] = running.enter_context(Node(folder, name, config))
    for region in REGIONS:
        (home := folder / f"nginx-{region[0]}").mkdir()
        upstream = "".join(f"server {servers[name]};" for name in region)
        upstream = f"upstream rejoin {{ {upstream} keepalive 32; }}"
        location = (
            'proxy_pass http://rejoin; proxy_http_version 1.1; proxy_set_header Connection "";'
        )
        port = running.enter_context(proxies.nginx(home, f"location / {{ {location} }}", upstream))
        urls.append(f"http://127.0.0.1:{port}")
    return nodes, urls


def set_links(nodes, up):
    for here, there in itertools.product(*REGIONS):
        nodes[here].ask("link", peer=there, up=up)


def work(*arguments):
    asyncio.run(serve(*arguments))


class Workers:
    """Each region's workers accept connections from one socket."""

    def __init__(self, running, urls, ledger):
        self.listeners = [
            running.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in urls
        ]
        self.arguments = [(*each, TOKEN, ledger) for each in zip(self.listeners, urls, strict=True)]
        self.arguments *= 2
        self.deaths = 0
        self.processes = [self.start(each) for each in self.arguments]
        running.callback(lambda: [each.kill() or each.join() for each in self.processes])

    def start(self, arguments):
        process = multiprocessing.get_context("fork").Process(target=work, args=arguments)
        process.start()
        return process

    def replace_dead(self):
        for index, process in enumerate(self.processes):
            if not process.is_alive():
                self.deaths += 1
                self.processes[index] = self.start(self.arguments[index])


def request(listener, fields, *, leaves=False):
    """Returns the last response. A client that leaves disconnects at the first."""
    response = {"status": "retry", "reason": "the worker died"}
    with socket.create_connection(listener.getsockname(), PATIENCE) as connection:
        connection.sendall(json.dumps(fields).encode() + b"\n")
        with suppress(ConnectionError):
            for line in connection.makefile():
                if (received := json.loads(line))["status"] != "streaming" or leaves:
                    response = received
                    break
        with suppress(OSError):  # a forked worker can have a copy of the socket
            connection.shutdown(socket.SHUT_RDWR)
    assert response["status"] != "failed", response
    return response


def converse(listeners, thread, tool):
    """Asks for a payment and approves it, each in any region. It repeats a request if told to."""
    chance = random.Random(f"{SEED} {thread}")

    # In the other region, a repeated first message would begin a second payment.
    home = chance.choice(listeners)
    (asked,) = wait_until(lambda: request(home, {"thread": thread, "say": tool}).get("interrupts"))

    def approve():
        to, leaves = chance.choice(listeners), chance.random() < 0.3
        return request(to, {"thread": thread, "approve": asked}, leaves=leaves)["status"] != "retry"

    with ThreadPoolExecutor() as clicks:
        approvals = [clicks.submit(wait_until, approve) for _ in range(chance.choice([1, 1, 2]))]
    for each in approvals:
        each.result()


@pytest.mark.timeout(600 + 3 * APPROVALS)
@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_no_payment_runs_twice_and_no_thread_stays_locked(tmp_path):
    chance, ledger = random.Random(SEED), tmp_path / "ledger"
    tools = {f"t{n}": ["pay", "pay_with_key"][n % 2] for n in range(APPROVALS)}
    with ExitStack() as running:
        nodes, urls = start_nodes(running, tmp_path)
        workers, partitions = Workers(running, urls, ledger), 0
        with ThreadPoolExecutor(CLIENTS) as clients:
            pending = [clients.submit(converse, workers.listeners, *each) for each in tools.items()]
            is_cut, next_fault = False, time.monotonic() + 1
            while wait(pending, 0.05).not_done:
                workers.replace_dead()
                if time.monotonic() > next_fault:
                    is_cut, partitions = not is_cut, partitions + (not is_cut)
                    set_links(nodes, up=not is_cut)
                    chance.choice(workers.processes).kill()
                    next_fault = time.monotonic() + chance.uniform(1, 5 if is_cut else 12)
        set_links(nodes, up=True)
        for each in pending:
            each.result()

        node = running.enter_context(rejoin.connect(urls[0], token=TOKEN))
        agent, outcomes = agent_on(node.space("threads"), ledger), {}

        def outcome_of(thread):
            workers.replace_dead()
            merge(agent, config := {"configurable": {"thread_id": thread}})
            state = agent.get_state(config)
            if not state.tasks:
                return state.values["messages"][-1].content
            needs_decision = any(step.needs_decision for step in stalled(agent, config))
            return tools[thread] == "pay" and needs_decision and "listed"

        for thread in tools:
            outcomes[thread] = wait_until(lambda t=thread: outcome_of(t), f"the end of {thread}")
        listed = {thread for thread, outcome in outcomes.items() if outcome == "listed"}
        wait_until(lambda: listed <= {step.thread_id for step in stalled(agent)}, "the listing")

    payments = defaultdict(list)
    for thread, key in map(str.split, ledger.read_text().splitlines()):
        payments[thread].append(key)
    for thread, tool in tools.items():
        assert outcomes[thread] in ("Result: paid", "listed"), thread
        count = len(payments[thread] if tool == "pay" else set(payments[thread]))
        assert count == 1 or (count == 0 and thread in listed), thread
    repeats = sum(len(keys) > 1 for keys in payments.values())
    print(Counter(outcomes.values()), f"{repeats=} {partitions=} deaths={workers.deaths}")
    assert workers.deaths and partitions
