"""The experiment with two processes and the kernel's TCP, in real time."""

import contextlib
import math
import os
import random
import select
import time
from collections import deque
from pathlib import Path

from experiment import HUB, MOBILE, PERCENTILES, WAYS, Commit, Experiment, Failed, Figures
from link import Direction, read_recording
from node import PATIENCE_S, Node, made_up_text, write_configs


def play(
    experiment: Experiment,
    turns: deque[tuple[Commit, str]],
    nodes: dict[str, Node],
    link: dict[str, Direction],
) -> None:
    """Until the time is over and each node shows all turns of the other, as a simulated run."""
    sources = [
        source
        for node in nodes.values()
        for source in (node.tun, node.writing.fileno(), node.watching.fileno())
    ]
    count, deadline = len(turns), experiment.seconds + PATIENCE_S
    start, now = time.monotonic(), 0.0
    while now < experiment.seconds or sum(len(node.shown) for node in nodes.values()) < count:
        if now >= deadline:
            raise Failed(f"the real nodes do not agree {PATIENCE_S} s after the end")
        end = experiment.seconds if now < experiment.seconds else deadline
        due = min(turns[0][0].at if turns else end, *(way.next_arrival() for way in link.values()))
        ready, _, _ = select.select(sources, [], [], max(0, start + due - time.monotonic()))
        now = time.monotonic() - start
        for way, (sender, receiver) in WAYS.items():
            link[way].take(nodes[sender].tun, now)
            link[way].deliver(nodes[receiver].tun, now)
        while turns and turns[0][0].at <= now:
            commit, text = turns.popleft()
            nodes[commit.node].write(text, now)
        for node in nodes.values():
            if node.writing.fileno() in ready:
                node.writing.answers()
            if node.watching.fileno() in ready:
                node.note_changes(now)


def figures_of(
    experiment: Experiment, nodes: dict[str, Node], link: dict[str, Direction]
) -> Figures:
    delays, all_turns = {}, []
    for way, (writer, reader) in WAYS.items():
        turns = list(zip(nodes[writer].written, nodes[reader].shown, strict=True))
        took = sorted(shown - written for written, shown in turns)
        delays[way] = [took[math.ceil(len(took) * percent / 100) - 1] for percent in PERCENTILES]
        all_turns += turns
    agreed_after = None
    if experiment.cut:
        _, end = experiment.cut
        agreed_after = max([0.0] + [shown - end for written, shown in all_turns if written < end])
    ip_bytes = {way: link[way].ip_bytes for way in WAYS}
    return Figures(delays, ip_bytes, {way: link[way].overhead for way in WAYS}, agreed_after)


def replay(experiment: Experiment, commits: list[Commit], folder: Path) -> Figures:
    """Leaves this process in another network namespace."""
    luck = random.Random(experiment.seed)
    turns = deque((commit, made_up_text(experiment.turn_bytes, luck)) for commit in commits)
    link = {
        way: Direction(read_recording(file), experiment.delay_ms / 1000, experiment.cut)
        for way, file in experiment.recordings.items()
    }
    write_configs(experiment, folder)
    # The link and the nodes sleep nearly always, and should not wait for other work when they wake.
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(1))
    with contextlib.ExitStack() as stack:
        nodes = {name: Node(experiment, name, folder, stack) for name in (HUB, MOBILE)}
        play(experiment, turns, nodes, link)
    return figures_of(experiment, nodes, link)
