"""The packages of build/dist on clean systems, by the commands of docs/how-to/installing.md."""

import json
import re
import shutil
import subprocess
import tempfile
from collections.abc import Callable
from pathlib import Path

import deploying_test
import pytest
from debian import PACKAGES, System, bootstrap, download
from real_nodes import ROOT, wait_until

Boot = Callable[..., System]
CONFIG = "--config /etc/rejoin/node.toml"
PID = "systemctl show --value -p MainPID rejoin"
INSTALL = "apt-get install -y ./rejoin_*.deb"
# The same files as a later version.
MAKE_NEXT = """dpkg-deb -R rejoin_*.deb next; sed -i '/^Version/s/$/.1/' next/DEBIAN/control
dpkg-deb -Znone -b next next.deb"""


def commands(heading: str) -> list[str]:
    section = (ROOT / "docs/how-to/installing.md").read_text().split(f"\n## {heading}\n")[1]
    return re.findall(r"^\$ (.*)", section.split("```")[1], re.MULTILINE)


def provide_wheel_dependencies(system: System) -> None:
    """The system has no network, so its pip uses a directory in place of PyPI."""
    pip = [ROOT / "build/venv-wheel/bin/python", "-m", "pip", "download", "--quiet"]
    subprocess.run([*pip, "--dest", system.root / "wheels", *PACKAGES.glob("*.whl")], check=True)
    (system.root / "etc/pip.conf").write_text("[global]\nno-index = true\nfind-links = /wheels\n")


def test_the_deb_gives_a_node_in_two_commands_and_leaves_its_data(boot: Boot) -> None:
    system = boot()
    install, status = commands("Debian")
    system.run(install)
    assert "kiosk" in system.says(status)
    assert system.says(f"stat -c %U /proc/$({PID})") == "rejoin"
    assert system.says("dpkg --verify rejoin") == ""
    system.run(f"rejoin set {CONFIG} /kept 17; systemctl reload rejoin; rejoin sim partition_heal")
    alive = "systemctl show --value -p WatchdogTimestampMonotonic rejoin"
    pid = system.says(PID)
    system.until(f"(($({alive}) > {system.says(alive)}))")
    assert system.says(PID) == pid

    system.kill()
    system.start()
    assert system.says(f"rejoin get {CONFIG} /kept") == "17"
    for removal in ("remove", "purge"):
        assert "node's data in /var/lib/rejoin" in system.says(f"apt-get {removal} -y rejoin")
        system.run("test ! -e /usr/bin/rejoin; ! pgrep -u rejoin")
        assert (system.root / "etc/rejoin").exists() == (removal == "remove")
        system.run(install)
        assert system.says(f"rejoin get {CONFIG} /kept") == "17"


def test_a_package_over_a_running_node_loses_nothing(boot: Boot) -> None:
    system = boot()
    system.run(f"{INSTALL}; {MAKE_NEXT}; echo '# mine' >> /etc/rejoin/node.toml")
    before = system.says(PID)
    system.run(f"""touch acknowledged; for ((n = 0; ; ++n)); do [[ ! -e enough ]] || break
        if rejoin set {CONFIG} /written/n$n 1; then echo n$n >> acknowledged; fi
        done &>/dev/null &""")
    system.until("test -s acknowledged")
    system.run("dpkg --unpack next.deb")  # half of an upgrade
    assert system.says(PID) == before
    assert "restarting the node with the new version" in system.says("dpkg --configure -a")
    assert system.says(f"readlink /proc/$({PID})/exe") == "/usr/bin/rejoin"
    system.until(f"(($(wc -l < acknowledged) > {system.says('wc -l < acknowledged')} + 1))")
    acknowledged = set(system.says("touch enough; cat acknowledged").split())
    assert acknowledged <= json.loads(system.run(f"rejoin get {CONFIG} /written")).keys()
    assert system.says("tail -1 /etc/rejoin/node.toml") == "# mine"

    # A version that would not start must not end the one that runs.
    before = system.says(PID)
    said = system.says("sed -i '1i of_tomorrow = 1' /etc/rejoin/node.toml; dpkg -i rejoin_*.deb")
    assert re.search("rejects the config: .*of_tomorrow", said)
    assert system.says(PID) == before

    system.run("sed -i 1d /etc/rejoin/node.toml; systemctl disable --now rejoin; dpkg -i next.deb")
    assert system.says(PID) == "0"


def test_without_systemd_the_deb_names_the_second_command(boot: Boot) -> None:
    system = boot(systemd=False)
    (start,) = re.findall(r"start the node with: (.*\S)", system.says(INSTALL))
    system.run(f"{start} &>log &")
    system.until(f"rejoin set {CONFIG} /kept 17")
    assert "still running the previous version" in system.says("dpkg -i rejoin_*.deb")
    assert system.says(f"rejoin get {CONFIG} /kept") == "17"

    completion = """. /usr/share/bash-completion/completions/rejoin
        COMP_LINE='rejoin hea' COMP_POINT=10 COMP_WORDS=(rejoin hea); _rejoin; echo $COMPREPLY"""
    assert system.says(completion) == "health"
    pages = system.root / "usr/share/man/man1"
    assert (pages / "rejoin-sim-plan.1.gz").exists()
    for page in pages.glob("rejoin*"):
        shown = subprocess.check_output(["mandoc", "-Wwarning", "-Tascii", page], text=True)
        shown = re.sub(r".\x08", "", shown)
        command = re.findall(r"SYNOPSIS\s+([a-z -]+)", shown)[0]
        options = set(re.findall(r"--[\w-]+", system.says(f"{command} --help")))
        assert options <= set(re.findall(r"--[\w-]+", shown)), page


@pytest.mark.parametrize(
    ("heading", "glibc"), [("Any Linux", "2.36"), ("Any Linux", "2.31"), ("Python", "2.36")]
)
def test_tar_file_and_wheel_give_a_node_in_two_commands_and_leave_its_data(
    boot: Boot, debian_12: Path, heading: str, glibc: str
) -> None:
    base = debian_12 if glibc == "2.36" else bootstrap("bullseye", "--variant=essential")
    system = boot(base=base, systemd=False)
    assert system.says("getconf GNU_LIBC_VERSION") == f"glibc {glibc}"
    install, start = commands(heading)
    program, _, config = start.split(" ", 2)
    folder, removal = "rejoin-*/", "rm -r rejoin-*/"
    if heading == "Python":
        system.run("python3 -m venv venv")
        provide_wheel_dependencies(system)
        folder, removal = "venv", "venv/bin/pip uninstall -y rejoin"
    for command in (f"set {config} /kept 17", f"health {config}"):
        system.run(install)
        system.run(f"{start} &>log & echo $! > pid")
        system.until(f"{program} {command}")
        assert system.says(f"{program} get {config} /kept") == "17"
        notices = system.says(f"cat $(find {folder} -name NOTICES)")
        assert all(name in notices for name in ("= zeromq3=", "= openssl=", "/LGPL-2.1 ="))
        system.run("kill $(<pid)")
        system.until("grep 'has stopped' log")
        system.run(f"{removal}; test ! -e {program}")


def test_the_static_program_finds_hosts_and_encrypts_on_an_older_glibc(boot: Boot) -> None:
    system = boot(base=bootstrap("bullseye", "--variant=essential"), systemd=False)
    system.run("""tar -C /usr/local --strip-components=1 -xf rejoin-*-linux-*.tar.gz
        echo '127.0.0.1 depot' >> /etc/hosts; rejoin keys key
        echo 'hosts: compat hesiod files' > /etc/nsswitch.conf""")
    for name, own in (("a", 'listen = "tcp://*:7000"'), ("b", 'peers.a = "tcp://depot:7000"')):
        config = f'name = "{name}"\ndirectory = "{name}"\nkey_file = "key"\n{own}\n'
        (system.root / f"root/{name}.toml").write_text(config + '[[spaces]]\nname = "s"\n')
        system.run(f"rejoin node -c {name}.toml &>{name}.log & echo $! > pid")
    system.until("rejoin set -c a.toml /sent 17")
    system.until("[[ $(rejoin get -c b.toml /sent) == 17 ]]")
    assert ".so" not in system.says("cat /proc/$(<pid)/maps")
    assert 'rejoin_peer_up{peer="a"} 1' in system.says("rejoin metrics -c b.toml")
    system.run("rejoin sim partition_heal")


def test_the_image_runs_a_node_whose_data_are_in_its_volume() -> None:
    load, start = commands("Container")
    with tempfile.TemporaryDirectory() as folder:  # podman wants a short path

        def run(script: str) -> str:
            own = f"podman --root {folder}/images --runroot {folder}/run --tmpdir {folder}/tmp "
            own += "--storage-driver vfs --runtime runc "
            # Podman's own limits may be above what this process is allowed.
            modest = "--network none --ulimit nofile=1024 --ulimit nproc=1024"
            script = script.replace("podman run", f"podman run {modest}").replace("podman ", own)
            return subprocess.check_output(["bash", "-ec", script], cwd=PACKAGES, text=True).strip()

        run(load)
        for command in (f"set {CONFIG} /kept 17", f"health {CONFIG}"):
            try:
                run(start)
                wait_until(lambda: "is ready" in run("podman logs rejoin"))
                run(f"podman exec rejoin rejoin {command}")
                assert run(f"podman exec rejoin rejoin get {CONFIG} /kept") == "17"
                assert "has stopped" in run("podman stop rejoin; podman logs rejoin")
            finally:
                run("podman rm --force rejoin")


def test_the_headers_package_brings_all_that_a_program_needs(boot: Boot, debian_12: Path) -> None:
    tools = ["--no-install-recommends", "g++", "cmake", "make"]
    download(debian_12, *PACKAGES.glob("librejoin-dev_*.deb"), *tools)
    system = boot(systemd=False)
    shutil.copytree(ROOT / "tests/package/consumer", system.root / "root/consumer")
    system.run(f"apt-get install -y ./librejoin-dev_*.deb {' '.join(tools)}")
    system.run("cmake -S consumer -B build; cmake --build build")
    system.run("g++ -std=c++20 consumer/main.cpp $(pkg-config --cflags --libs rejoin)")
    assert system.says("build/consumer") == system.says("./a.out") == '{"runs":1}'


def test_the_commands_of_docs_deploying_work_under_systemd(boot: Boot) -> None:
    deploying_test.play(boot)
