"""Backups through proxies, and to peers that are slow or have stalled."""

import os
import re
import threading
import time

import attached
import pytest
from backed_up import URL
from fake_clocks import fake_clock
from fake_s3 import FakeS3
from forward_proxy import ForwardProxy
from http_client import make_certificate

SPEED = 10  # of the uploading command's clock. All times below are by that clock.


def upload_quickly(node, **options):
    return node.run("backup", "--upload", env=os.environ | fake_clock(f"+0 x{SPEED}"), **options)


@pytest.fixture
def large(make_node):
    """A node whose backup is one object of 1.5 MB. It repeats no request."""
    node = make_node(retry_for_ms=1).start()
    attached.upload(node, attached.content(1, 1_500_000), "/file")
    return node


def test_an_upload_continues_while_the_peer_slowly_drains_the_socket(large, s3):
    def read_slowly(stream, size):
        body = b""
        while part := stream.read(min(15_000, size - len(body))):  # 100 s in all
            body += part
            time.sleep(1 / SPEED)
        return body

    s3.read_body = read_slowly
    upload_quickly(large)
    assert "intact" in large.run("restore", "--check", URL)


def test_an_upload_waits_for_a_proxy_that_takes_it_at_once_and_forwards_it_slowly(large, s3):
    s3.fault = lambda method, key: time.sleep(50 / SPEED) if key.endswith("/000000") else None
    upload_quickly(large)
    assert s3.keys(".manifest")


@pytest.mark.parametrize(("taken", "seconds"), [(0, range(30, 50)), (None, range(70, 80))])
def test_an_upload_to_a_stalled_peer_times_out(large, s3, taken, seconds):
    is_over = threading.Event()

    def stall(stream, size):
        if size > 0:
            stream.read(size if taken is None else taken)
            is_over.wait()
        return b""

    s3.read_body = stall
    try:
        said = upload_quickly(large, exit_code=1)
    finally:
        is_over.set()
    assert int(re.search(r"made no progress for (\d+) s", said)[1]) in seconds


@pytest.mark.parametrize("secure_part", [None, "service", "proxy"])
def test_all_requests_go_through_the_configured_proxy(node, tmp_path, secure_part):
    make_certificate(tmp_path)
    tls = {secure_part: (tmp_path / "certificate.pem", tmp_path / "key.pem")}
    with (
        FakeS3(*tls.get("service", ())) as s3,
        ForwardProxy([s3], "me:p@ss/w:d", *tls.get("proxy", ())) as proxy,
    ):
        url = proxy.endpoint.replace("//", "//me:p@ss%2Fw:d@") + "/"
        node.change(endpoint=s3.endpoint, proxy=url, ca_file=str(tmp_path / "certificate.pem"))
        attached.upload(node, attached.content(1, 2 << 20), "/file")
        node.run("backup", "--upload", env=os.environ | {"no_proxy": "*", "NO_PROXY": "*"})
        if secure_part == "service":
            assert proxy.requests == [("CONNECT", s3.server.server_port)]
            assert "Proxy-Authorization" not in s3.last_headers
        else:
            assert len(proxy.requests) == len(s3.requests)
        assert "intact" in node.run("restore", "--check", URL)


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_a_failure_of_the_proxy_is_named_without_its_password(make_node, s3, scheme):
    node = make_node()
    with ForwardProxy([s3], "me:right") as proxy:
        node.change(
            endpoint=s3.endpoint.replace("http", scheme),
            proxy=proxy.endpoint.replace("//", "//me:hidden@"),
            retry_for_ms=1,
        )
        refused = node.run("backup", "--list", exit_code=1)
        assert len(proxy.requests) == 1
    assert "the proxy refused" in refused and f"through {proxy.endpoint} (HTTP 407)" in refused
    assert "hidden" not in refused
    assert 'proxy = "(hidden)"' in node.run("node", "--check")
    assert s3.requests == []
