import os
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from debian import PACKAGES, System, bootstrap, download


@pytest.fixture(scope="session")
def debian_12() -> Path:
    root = bootstrap("bookworm", "--variant=apt", "--include=systemd-sysv,dbus,python3-venv")
    download(root, *PACKAGES.glob("rejoin_*.deb"))
    return root


@pytest.fixture(scope="session")
def network() -> Iterator[str]:
    """A namespace with nothing but a loopback interface."""
    name = f"rejoin-{os.getpid()}"
    subprocess.run(["ip", "netns", "add", name], check=True)
    subprocess.run(["ip", "-n", name, "link", "set", "lo", "up"], check=True)
    yield f"/run/netns/{name}"
    subprocess.run(["ip", "netns", "delete", name], check=True)


@pytest.fixture
def boot(
    debian_12: Path, network: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Callable[..., System]]:
    systems: list[System] = []

    def new(name: str = "kiosk", base: Path = debian_12, systemd: bool = True) -> System:
        systems.append(System(base, tmp_path_factory.mktemp(name), name, network, systemd))
        systems[-1].start()
        systems[-1].run("! command -v cc gcc g++ c++ clang rejoin")
        return systems[-1]

    yield new
    for system in systems:
        system.end()
