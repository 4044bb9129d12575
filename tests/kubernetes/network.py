"""Stands in for the network plugin, kube-proxy, cluster DNS and external-dns.

Each Kubernetes namespace is a region with a subnet of its own. An address is never used twice.
"""

import itertools
import random
import signal
from pathlib import Path
from threading import Lock, Thread

from forwarder import forward
from helm.chart import run

NAME_SERVER = "10.96.0.10"
EXTERNAL_NAME = "external-dns.alpha.kubernetes.io/hostname"


def resolver_config(namespace):
    search = f"{namespace}.svc.cluster.local svc.cluster.local cluster.local"
    return f"nameserver {NAME_SERVER}\nsearch {search}\noptions ndots:5\n"


def ip(commands, *options):
    run("ip", *options, "-batch", "-", given=commands.replace("; ", "\n") + "\n")


def route_between_regions(enabled):
    """Pods can reach Services and their own region either way. The setting is per namespace."""
    Path("/proc/sys/net/ipv4/ip_forward").write_text(str(int(enabled)))


class Network:
    def __init__(self, plane):
        self._services = plane.watch("/api/v1/services")
        self._slices = plane.watch("/apis/discovery.k8s.io/v1/endpointslices")
        self._subnets = {}
        self._numbers = itertools.count(2)
        self._forwarded = set()
        self._lock = Lock()
        self._hosts = plane.folder / "hosts"
        self._hosts.touch()
        ip(f"address add {NAME_SERVER} dev lo")
        (plane.folder / "resolv.conf").write_text(resolver_config("default"))
        run("mount", "--bind", plane.folder / "resolv.conf", "/etc/resolv.conf")
        options = "--no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/#/"
        options += f" --bind-interfaces --listen-address={NAME_SERVER} --addn-hosts={self._hosts}"
        self._dns = plane.start("dnsmasq", *options.split())

    def attach(self, namespace):
        """Creates a network namespace, and returns its name and address."""
        with self._lock:
            if namespace not in self._subnets:
                n = self._subnets[namespace] = len(self._subnets) + 1
                ip(f"link add br{n} address 02:00:00:00:00:{n:02x} up type bridge")
                ip(f"address add 10.{n}.0.1/16 dev br{n}")
            n, number = self._subnets[namespace], next(self._numbers)
        name, address = f"pod{number}", f"10.{n}.{number // 256}.{number % 256}"
        ip(f"netns add {name}; link add {name} master br{n} up type veth peer eth0 netns {name}")
        inside = f"link set lo up; address add {address}/16 dev eth0; link set eth0 up"
        ip(f"{inside}; route add default via 10.{n}.0.1", "-netns", name)
        return name, address

    def detach(self, name):
        ip(f"link delete {name}; netns delete {name}")

    def _endpoints(self, service):
        return [
            (endpoint, {port["name"]: port["port"] for port in each["ports"]})
            for each in list(self._slices.values())
            if each["metadata"]["ownerReferences"][0]["uid"] == service["metadata"]["uid"]
            for endpoint in each["endpoints"] or []
            if endpoint["conditions"]["ready"]
        ]

    def _forward(self, service, port):
        def choose():
            targets = [(e["addresses"][0], ports[name]) for e, ports in self._endpoints(service)]
            return random.choice(targets) if targets else None

        name, address = port["name"], (service["spec"]["clusterIP"], port["port"])
        if address not in self._forwarded:
            self._forwarded.add(address)
            ip(f"address replace {address[0]} dev lo")
            Thread(target=forward, args=(address, choose), daemon=True).start()

    def reconcile(self):
        records = []
        for service in list(self._services.values()):
            metadata, address = service["metadata"], service["spec"]["clusterIP"]
            name = f"{metadata['name']}.{metadata['namespace']}.svc.cluster.local"
            if address == "None":
                for endpoint, _ in self._endpoints(service):
                    records += [f"{endpoint['addresses'][0]} {endpoint['hostname']}.{name} {name}"]
                continue
            external = metadata.get("annotations", {}).get(EXTERNAL_NAME, "")
            records += [f"{address} {name} {external}"]
            for port in service["spec"]["ports"]:
                self._forward(service, port)
        text = "\n".join(sorted(records)) + "\n"
        if text != self._hosts.read_text():
            self._hosts.with_suffix(".new").write_text(text)
            self._hosts.with_suffix(".new").replace(self._hosts)
            self._dns.send_signal(signal.SIGHUP)
