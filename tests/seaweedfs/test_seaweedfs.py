"""Backups against a real S3 service. tests/seaweedfs/run starts these tests."""

import json
import os
import random
import re
import socket
import subprocess
import time
from contextlib import ExitStack

import attached
import pytest
from backed_up import SPACE, URL, WITH_HISTORY, BackedUp, session_id, store_bytes, write_sessions
from fake_s3 import ACCESS_KEY, BUCKET, SECRET_KEY
from real_nodes import put, wait_until

MB = 1_000_000


class SeaweedFS:
    def __init__(self, folder):
        self.folder = folder
        services = ["master", "volume", "filer", "s3"]
        flags = [f"-{name}.port{kind}" for name in services for kind in ["", ".grpc"]]
        with ExitStack() as sockets:
            bound = [sockets.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in flags]
            self.ports = {
                flag: one.getsockname()[1] for flag, one in zip(flags, bound, strict=True)
            }
        self.endpoint = f"http://127.0.0.1:{self.ports['-s3.port']}"
        credentials = [{"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}]
        identity = {"name": "test", "credentials": credentials, "actions": ["Admin"]}
        (folder / "s3.json").write_text(json.dumps({"identities": [identity]}))

    def start(self):
        command = [os.environ["WEED"], "server", "-s3", "-s3.config=s3.json", "-dir=."]
        command += ["-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false"]
        command += ["-s3.port.iceberg=0", "-master.volumeSizeLimitMB=1024", "-volume.max=40"]
        command += [f"{flag}={port}" for flag, port in self.ports.items()]
        command += ["-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock"]
        with (self.folder / "log").open("ab") as log:
            self.process = subprocess.Popen(command, cwd=self.folder, stdout=log, stderr=log)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def request(self, method, path, body=b""):
        """Returns the body of the response, or None after a failure."""
        command = ["curl", "--silent", "--fail", "--noproxy", "*", "--request", method]
        command += ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{ACCESS_KEY}:{SECRET_KEY}"]
        command += ["--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]
        command += ["--header", "content-type: application/octet-stream"]
        command += ["--data-binary", "@-"] * bool(body)
        done = subprocess.run(
            [*command, f"{self.endpoint}/{path}"], input=body, capture_output=True
        )
        return None if done.returncode else done.stdout

    def sizes(self, url):
        """The first 1,000 objects whose names begin with the URL."""
        prefix = url.removeprefix(f"s3://{BUCKET}/").replace("/", "%2F")
        listing = self.request("GET", f"{BUCKET}?list-type=2&prefix={prefix}") or b""
        found = re.findall(r"<Key>([^<]*[^/])</Key>.*?<Size>(\d+)</Size>", listing.decode())
        return {key: int(size) for key, size in found}


@pytest.fixture
def service(tmp_path_factory):
    weed = SeaweedFS(tmp_path_factory.mktemp("seaweedfs"))
    weed.start()
    try:
        wait_until(lambda: time.sleep(0.3) or weed.request("PUT", BUCKET) is not None, "SeaweedFS")
        yield weed
    finally:
        weed.kill()


def test_wrong_credentials_a_missing_bucket_and_a_damaged_object(service, tmp_path):
    with BackedUp(tmp_path, service.endpoint) as node:
        node.write(put("/k", 1))
        _, url = node.upload()
        for change, message in [
            ({"secret_access_key": "wrong"}, "the credentials were rejected"),
            ({"access_key_id": "WRONG"}, "the credentials were rejected"),
            ({"url": "s3://missing/prod"}, "the bucket does not exist"),
        ]:
            right = dict(node.backup)
            node.change(**change)
            for command in [("backup", "--upload"), ("restore", "--check", node.backup["url"])]:
                said = node.run(*command, exit_code=1)
                print(said, end="")
                assert message in said
            node.change(**right)
        node.destroy()
        path = url.removeprefix("s3://") + "/000000"
        good = service.request("GET", path)
        service.request("PUT", path, good[:9] + bytes([good[9] ^ 1]) + good[10:])
        said = node.run("restore", URL, exit_code=1)
        print(said, end="")
        assert f"{path}: the object is damaged" in said


def test_uploads_are_interrupted_and_the_server_is_restarted(service, tmp_path):
    backup = {"encryption_secret": "5a" * 32, "url": f"s3://{BUCKET}/prod"}
    with BackedUp(tmp_path, service.endpoint, config=WITH_HISTORY, **backup) as node:
        write_sessions(node, range(8000), 8, 1500, seed=1)
        reference = attached.upload(node, attached.content(1, 3 << 20), "/file")
        hashes = node.hashes()

        def has_begun(known):
            time.sleep(0.1)
            return len(set(service.sizes(URL)) - set(known)) >= 2

        with subprocess.Popen(node.command("backup", "--upload")) as upload:
            wait_until(lambda: has_begun([]), "the upload")
            upload.kill()
        assert node.listed() == []
        abandoned = service.sizes(URL)

        node.change(scheduled=True, every_ms=500)
        node.reload()
        wait_until(lambda: has_begun(abandoned), "the scheduled upload")
        node.kill()
        assert node.listed() == []
        abandoned |= service.sizes(URL)

        node.start()
        wait_until(lambda: has_begun(abandoned), "the upload after the restart")
        service.kill()
        assert node.metric("rejoin_backups_total") == 0
        wait_until(lambda: time.sleep(0.1) or node.metric("rejoin_backup_retries_total"), "a retry")
        service.start()
        wait_until(lambda: time.sleep(0.3) or node.metric("rejoin_backups_total"), "the backup")
        print(node.log())
        node.stop()
        assert not set(abandoned) & set(service.sizes(URL))

        node.change(scheduled=False)
        node.destroy()
        with subprocess.Popen(node.command("restore", URL), stderr=subprocess.PIPE) as restore:
            wait_until((node.directory / "rejoin.restoring/rejoin.db.new").exists, "the restore")
            service.kill()
            assert b"retrying" in restore.stderr.readline()
            service.start()
            assert restore.wait() == 0, restore.stderr.read()
        assert node.start().hashes() == hashes
        assert attached.download(node, reference) == attached.content(1, 3 << 20)


def measured(node, *arguments):
    """Returns a command's output, seconds and peak resident bytes."""
    command = ["/usr/bin/time", "--format=%e %M", *node.command(*arguments)]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    seconds, kibibytes = done.stderr.split()[-2:]
    return done.stdout, float(seconds), int(kibibytes) * 1024


@pytest.mark.parametrize(
    ("sessions", "turns", "turn_bytes", "config", "store_min"),
    [
        (120_000, 8, 1500, SPACE, 1000 * MB),
        (100_000, 4, 200, SPACE, 0),
        (20_000, 8, 1500, WITH_HISTORY, 0),
    ],
    ids=["gigabyte", "small sessions", "history"],
)
def test_a_large_node(service, tmp_path, sessions, turns, turn_bytes, config, store_min):
    def upload():
        node.stop()  # applies a commit log of up to 64 MiB, and so rewrites the changed blocks
        said, seconds, peak = measured(node.start(), "backup", "--upload")
        size = sum(service.sizes(re.search(r"s3://\S+", said)[0]).values())
        share = size / store_bytes(node)
        print(f"uploaded {size / MB:.2f} MB ({share:.2%}) in {seconds} s, peak {peak // MB} MB")
        return share

    with BackedUp(tmp_path, service.endpoint, config=config, encryption_secret="5a" * 32) as node:
        write_sessions(node, range(sessions), turns, turn_bytes, seed=1)
        print()
        upload()
        index = (node.directory / "backup.index").stat().st_size
        print(f"store {store_bytes(node) // MB} MB, backup index {index / MB:.1f} MB")
        assert store_bytes(node) >= store_min
        changed = random.Random(2).sample(range(sessions), sessions // 100)
        write_sessions(node, changed, 1, turn_bytes, seed=3, per_event=1)
        assert upload() < 0.05
        replaced = random.Random(4).sample(range(sessions), sessions // 100)
        node.write(*({"op": "remove", "path": f"/sessions/{session_id(one)}"} for one in replaced))
        write_sessions(node, replaced, turns, turn_bytes, seed=5, per_event=1)
        assert upload() < 0.05
        hashes = node.hashes()

        node.destroy()
        _, seconds, peak = measured(node, "restore", URL)
        print(f"restored in {seconds} s, peak {peak // MB} MB")
        assert peak < 200 * MB
        assert node.start().hashes() == hashes
        node.stop()
        # The hash in the status is stored. This computes it from the cells.
        subprocess.run([node.program, "inspect", node.directory], check=True, capture_output=True)

        node.destroy()
        node.change(seed_url=URL)
        assert node.start().hashes() == hashes
        print(f"seeded and started, peak {node.memory('VmHWM') // MB} MB")
        node.destroy()
