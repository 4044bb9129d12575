"""Uploads and offloaded writes while a node fails."""

import io
import random

import pytest

import rejoin

CONTENT = random.Random(1).randbytes(2_000_000)


def test_an_upload_starts_again_on_another_node(cluster, connect):
    a, b = cluster("ab")
    attachments = connect(a, b).space("s").attachments
    file = io.BytesIO(b"skipped" + CONTENT)
    file.seek(len(b"skipped"))
    reference = attachments.add(file, progress=lambda *_: a.kill())
    assert attachments.read(reference) == CONTENT


def test_a_failed_wait_for_attachments_reports_the_write_as_committed(cluster, relay, connect):
    a, _ = cluster("ab")
    proxy = relay(a)
    space = connect(proxy, retry_for=0).space("s", wait=1, timeout=50)
    proxy.faults += [None, None, "lose request"]  # the upload, the write, the wait
    with pytest.raises(rejoin.Timeout, match="the write is committed") as late:
        rejoin.offload_large_values(space, above=20_000).list("l").append("a" * 30_000)
    assert late.value.answer["dot"] and len(a.value("/l")) == 1
