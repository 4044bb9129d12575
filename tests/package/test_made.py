"""Packages can be made, and their programs work on this machine. systems/ installs them."""

import json
import subprocess
from pathlib import Path

from backed_up import BackedUp
from fake_s3 import FakeS3
from http_client import HTTP, make_certificate
from real_nodes import ROOT, Node, put


def serves_https_to_a_token_that_it_made(program: Path, folder: Path) -> bool:
    make_certificate(folder)
    certificate = folder / "certificate.pem"
    tls = f'{HTTP}certificate_file = "{certificate}"\nkey_file = "{folder}/key.pem"\n'
    tls += 'hosts = ["localhost"]\n'
    with Node(folder, "a", tls, str(program)) as node:
        new = [program, "access", "new", "ada", "--space", "*", "--config", node.config_file]
        token = subprocess.check_output(new, text=True).strip()
        curl = ["curl", "--cacert", certificate, "-H", f"Authorization: Bearer {token}"]
        said = subprocess.check_output([*curl, node.ask("status")["http"] + "/v1/whoami"])
    return json.loads(said)["name"] == "ada"


def restores_its_backup_over_https(program: Path, folder: Path) -> bool:
    """Uses the certificate of the function above."""
    certificate = folder / "certificate.pem"
    with (
        FakeS3(certificate, folder / "key.pem") as s3,
        BackedUp(folder, s3.endpoint, "b", program=str(program), ca_file=str(certificate)) as node,
    ):
        node.write(put("/k", 1))
        node.upload()
        node.restore()
        return node.get("/k") == 1


def simulates(program: Path, folder: Path) -> bool:
    said = subprocess.check_output([program, "sim", "partition_heal"], cwd=folder, text=True)
    return "passed" in said


def test_the_tar_file(tmp_path: Path) -> None:
    subprocess.run([ROOT / "packaging/tarball", "--out", tmp_path], check=True)
    (file,) = tmp_path.glob("*.tar.gz")
    subprocess.run(["tar", "-C", tmp_path, "--strip-components=1", "-xf", file], check=True)
    assert serves_https_to_a_token_that_it_made(tmp_path / "bin/rejoin", tmp_path)
    assert restores_its_backup_over_https(tmp_path / "bin/rejoin", tmp_path)
    assert simulates(tmp_path / "bin/rejoin", tmp_path)
    for name in ("rejoin", "rejoin-sim"):
        dynamic_section = subprocess.check_output(["readelf", "-d", tmp_path / "bin" / name])
        assert b"(NEEDED)" not in dynamic_section


def test_the_deb(tmp_path: Path) -> None:
    subprocess.run([ROOT / "packaging/deb", "--out", tmp_path], check=True)
    (file,) = tmp_path.glob("rejoin_*.deb")
    subprocess.run(["dpkg-deb", "--extract", file, tmp_path], check=True)
    assert serves_https_to_a_token_that_it_made(tmp_path / "usr/bin/rejoin", tmp_path)
    assert restores_its_backup_over_https(tmp_path / "usr/bin/rejoin", tmp_path)
    assert simulates(tmp_path / "usr/bin/rejoin", tmp_path)
