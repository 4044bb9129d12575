"""Three connected nodes and their faults."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from random import Random

from soak.member import Member

from rejoin.testing._network import Network

NAMES = ("n0", "n1", "n2")
PARTITIONS = ("isolate", "cut one link")
FAULTS = (*PARTITIONS, "kill", "terminate", "isolate and kill")


def schedule(seed: int, faults: Sequence[str] = FAULTS) -> Iterator[tuple[str, str]]:
    """Yield faults and their nodes. Each cycle has every fault, and none stops the first node."""
    random = Random(seed)
    while True:
        for fault in random.sample(faults, len(faults)):
            yield fault, random.choice(NAMES if fault in PARTITIONS else NAMES[1:])


class Cluster:
    def __init__(self, stack: ExitStack, folder: Path) -> None:
        self._network = stack.enter_context(closing(Network()))
        self.members: list[Member] = []
        for name in NAMES:
            peers = {
                peer.name: self._network.add(name, peer.name, partial(peer.ports.get, "peer"))
                for peer in self.members
            }
            self.members.append(Member(stack, folder, name, peers))

    def inject(self, fault: str, victim: Member, load: Callable[[], None]) -> None:
        """Inject a fault, call `load` twice, and repair the fault."""
        near, far = (name for name in NAMES if name != victim.name)
        if fault in ("isolate", "isolate and kill"):
            self._network.partition([{near, far}])
        elif fault == "cut one link":
            self._network.partition([{victim.name, near}, {near, far}])
        load()
        victim.check_running()
        if fault == "terminate":
            victim.stop()
        elif fault not in PARTITIONS:
            victim.kill()
        load()
        # Discard the data that the proxies hold, so that the nodes must repair the loss.
        self._network.disconnect(victim.name)
        self._network.partition([set(NAMES)])
        if fault not in PARTITIONS:
            victim.start()
