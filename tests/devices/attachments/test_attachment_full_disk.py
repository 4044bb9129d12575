"""A disk without room for attachments."""

import resource
from base64 import b64decode, b64encode

from attached import CHUNK, arrives, content, download, files, status, upload
from real_nodes import put, wait_until


def limit_files(node, size):
    resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))


def test_a_full_disk_is_reported_and_loses_nothing(fleet):
    a, b = fleet.add("a"), fleet.add("b")
    kept = upload(b, content(1), "/kept")
    large = content(2, 60 * CHUNK)
    limit_files(b, 50 * CHUNK)

    refused = b.answer("upload", space="s", data=b64encode(large).decode())
    assert refused["error"]["code"] == "disk_full"
    assert files(b) == files(b, kept)
    reference = upload(a, large, "/large")
    assert "cannot write" in wait_until(lambda: status(b, reference)["problem"])
    assert download(b, kept) == content(1)
    b.write(put("/small", 1), wait={"durable": True})

    limit_files(b, resource.RLIM_INFINITY)
    arrives(b, reference)
    assert download(b, reference) == large


def test_a_download_does_not_fail_with_the_error_of_an_earlier_attempt(fleet):
    a, b = fleet.add("a"), fleet.add("b")
    large = content(2, 60 * CHUNK)
    limit_files(b, 50 * CHUNK)
    reference = upload(a, large, "/large")
    wait_until(lambda: status(b, reference)["problem"])
    limit_files(b, resource.RLIM_INFINITY)
    last = b.ask("download", space="s", reference=reference, offset=59 * CHUNK, timeout_ms=60_000)
    assert b64decode(last["data"]) == large[59 * CHUNK :]
