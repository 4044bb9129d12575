"""This build restores the backups that each release made."""

import shutil

import pytest
from backed_up import WITH_HISTORY, BackedUp
from fake_s3 import FakeS3
from hubs import output_of
from upgrade import contents
from upgrade.releases import since
from upgrade.samples import releases_with
from upgrade.writes import REDIS, write_everything

FILES = [(release, "pair", "b") for release in since("0.1.1")]
FILES += [(release, "encrypted", "a") for release in releases_with("encrypted")]


@pytest.mark.parametrize(("release", "name", "node_name"), FILES)
def test_a_file_is_restored_whole(unpack, release, name, node_name):
    sample = unpack(release, name)
    node = sample.nodes[node_name]
    shutil.rmtree(node.directory)
    output_of(node.run("restore", sample.folder / f"{node_name}.backup"))
    contents.check(node.start(), sample.expected["backup"])


@pytest.fixture(params=releases_with("s3"))
def sample(request, unpack):
    return unpack(request.param, "s3")


@pytest.fixture
def node(sample):
    """The node that made the backups, with its bucket. It is not started."""
    with FakeS3() as service:
        service.seconds_ahead = sample.seconds_ahead
        bucket = sample.folder / "bucket"
        for file in filter(lambda path: path.is_file(), bucket.rglob("*")):
            key = str(file.relative_to(bucket))
            service.objects[key] = file.read_bytes()
            service.written_at[key] = sample.expected["time"]
        config, secret = WITH_HISTORY + REDIS, sample.expected["secret"]
        node = BackedUp(sample.folder, service.endpoint, "a", config, encryption_secret=secret)
        yield node
        node.kill()


def test_each_backup_in_s3_is_restored_whole(sample, node):
    assert len(node.listed()) == 2
    for backup in sample.expected["backups"]:
        node.restore("--at", backup["at"], node.backup["url"])
        contents.check(node, backup["contents"])


def test_a_chain_in_s3_is_continued(sample, node):
    recorded = sample.expected["backups"][-1]["contents"]
    contents.check(node.start(), recorded)
    write_everything(node, "later", sample.release)
    assert node.upload()[0] == "incremental"
    expected = contents.read(node, recorded)
    assert len(node.listed()) == 3
    node.restore()
    contents.check(node, expected)
