"""Network namespaces, and a link between two of them that replays recordings packet by packet."""

import contextlib
import ctypes
import fcntl
import gzip
import itertools
import math
import os
import socket
import struct
from collections import deque
from pathlib import Path

CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
TUNSETIFF, SIOCSIFFLAGS, SIOCSIFADDR, SIOCSIFNETMASK = 0x400454CA, 0x8914, 0x8916, 0x891C
IFF_UP, IFF_TUN, IFF_NO_PI = 0x1, 0x1, 0x1000
INTERFACE = "radio"
OPPORTUNITY_BYTES = 1500


class NotAllowed(Exception):
    """This machine gives no network namespace, or no TUN device."""


def enter_namespace() -> None:
    user, group = os.geteuid(), os.getegid()
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET | (CLONE_NEWUSER if user else 0)):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    if user:
        Path("/proc/self/setgroups").write_text("deny")
        Path("/proc/self/uid_map").write_text(f"0 {user} 1")
        Path("/proc/self/gid_map").write_text(f"0 {group} 1")


def move_to_new_host(address: str) -> int:
    """Moves this process, for good. What is sent there can be read from the descriptor."""

    def request(value: bytes) -> bytes:
        return struct.pack("16s24s", INTERFACE.encode(), value)

    try:
        enter_namespace()
        tun = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(tun, TUNSETIFF, request(struct.pack("H", IFF_TUN | IFF_NO_PI)))
    except OSError as error:
        raise NotAllowed(f"no network namespace with a TUN device: {error}") from error
    with socket.socket(type=socket.SOCK_DGRAM) as control:
        for what, to in ((SIOCSIFADDR, address), (SIOCSIFNETMASK, "255.255.255.0")):
            value = struct.pack("H2x4s", socket.AF_INET, socket.inet_aton(to))
            fcntl.ioctl(control, what, request(value))
        fcntl.ioctl(control, SIOCSIFFLAGS, request(struct.pack("H", IFF_UP)))
    return tun


def read_recording(file: Path) -> list[int]:
    content = file.read_bytes()
    return list(map(int, (gzip.decompress(content) if file.suffix == ".gz" else content).split()))


class Direction:
    """As mahimahi has it: a queue without a bound, of which 1,500 bytes may leave at each time of
    the recording, then a fixed delay. What a cut drops is not counted."""

    def __init__(self, times_ms: list[int], delay: float, cut: tuple[int, int] | None) -> None:
        self.opportunities = (
            (start + at) / 1000 for start in itertools.count(0, times_ms[-1]) for at in times_ms
        )
        self.delay = delay
        self.cut = cut or (0, 0)
        self.leaves, self.room = -1.0, 0  # the opportunity that is being filled
        self.under_way: deque[tuple[float, bytes]] = deque()
        self.ip_bytes = self.overhead = 0
        self.streams: dict[int, tuple[int, int]] = {}  # by ports: first sequence, bytes since

    def is_cut(self, now: float) -> bool:
        return self.cut[0] <= now < self.cut[1]

    def take(self, tun: int, now: float) -> None:
        with contextlib.suppress(BlockingIOError):
            while packet := os.read(tun, 65536):
                if packet[0] >> 4 == 4 and not self.is_cut(now):  # IPv6 looks for routers
                    self.enqueue(packet, now)

    def count(self, packet: bytes) -> None:
        segment = packet[4 * (packet[0] & 15) :]
        ports, sequence = struct.unpack_from("!II", segment)
        payload = len(segment) - 4 * (segment[12] >> 4)
        first, sent = self.streams.get(ports, (sequence, 0))
        end = max(sent, (sequence + payload - first) % 2**32)
        self.streams[ports] = first, end
        self.ip_bytes += len(packet)
        self.overhead += len(packet) - min(payload, end - sent)

    def enqueue(self, packet: bytes, now: float) -> None:
        self.count(packet)
        while self.leaves < now:
            self.leaves, self.room = next(self.opportunities), OPPORTUNITY_BYTES
        self.room -= len(packet)
        while self.room < 0:
            self.leaves, self.room = next(self.opportunities), self.room + OPPORTUNITY_BYTES
        self.under_way.append((self.leaves + self.delay, packet))

    def next_arrival(self) -> float:
        return self.under_way[0][0] if self.under_way else math.inf

    def deliver(self, tun: int, now: float) -> None:
        while self.next_arrival() <= now:
            _, packet = self.under_way.popleft()
            if not self.is_cut(now):
                os.write(tun, packet)
