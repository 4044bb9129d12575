"""How backups deal with a service that throttles, fails, refuses or has lost data."""

import os
import subprocess
import threading
import time

import attached
import pytest
from backed_up import URL
from fake_s3 import DROP, FakeS3, error
from http_client import make_certificate
from real_nodes import put, wait_until

SECRET = "ab" * 32


def test_every_kind_of_request_is_repeated_after_a_transient_failure(make_node, s3):
    node = make_node(keep_ms=1).start()
    node.write(put("/k", 1))
    node.upload()
    faults = [
        error(503, "SlowDown"),
        DROP,
        error(500, "InternalError"),
        error(400, "RequestTimeout"),
        (429, b"<html>slow down</html>", {}),
        (502, b"", {}),
    ]
    failed = []

    def fail_once(*request):
        if request in failed:
            return None
        failed.append(request)
        return faults[len(failed) % len(faults)]

    s3.fault = fail_once
    node.upload("--full")
    node.upload("--full")
    node.restore()
    assert node.get("/k") == 1
    assert len(failed) > len(faults)
    assert {method for method, _ in failed} == {"GET", "PUT", "DELETE"}


def test_retry_after_is_respected(node, s3):
    times = []

    def throttle(*_):
        times.append(time.monotonic())
        return error(503, "SlowDown", Retry_After=1) if len(times) == 1 else None

    s3.fault = throttle
    node.upload()
    assert times[1] - times[0] >= 1


def test_an_error_in_a_successful_response_to_a_write_is_noticed(node, s3):
    replies = [error(200, "InternalError")]
    s3.fault = lambda method, _: replies.pop() if method == "PUT" and replies else None
    node.upload()
    assert not replies
    assert "intact" in node.run("restore", "--check", URL)


@pytest.mark.parametrize(
    ("change", "fault", "message"),
    [
        ({"secret_access_key": "wrong"}, None, "the credentials were rejected"),
        ({"access_key_id": "WRONG"}, None, "the credentials were rejected"),
        ({"url": "s3://missing"}, None, "the bucket does not exist"),
        ({}, error(403, "AccessDenied"), "access was denied"),
        ({}, error(400, "ExpiredToken"), "renew backup.session_token"),
        ({}, error(403, "RequestTimeTooSkewed"), "clock differs"),
        ({}, error(307, "TemporaryRedirect", Location="/other"), "redirects are not followed"),
        ({}, (200, b"<html>welcome</html>", {}), "not a valid S3 listing"),
        ({}, (404, b"not found", {}), "the response is not from S3"),
        ({}, error(400, "\x1b[2JOdd"), "refused a GET request (HTTP 400 ?[2JOdd"),
    ],
)
def test_a_refusal_is_explained_and_not_repeated(node, s3, change, fault, message):
    node.change(**change)
    s3.fault = lambda *_: fault
    for command in [("backup", "--upload"), ("restore", "--check", node.backup["url"])]:
        s3.requests.clear()
        said = node.run(*command, exit_code=1)
        assert message in said
        assert node.backup["secret_access_key"] not in said
        assert len(s3.requests) == 1


def test_retries_end_and_back_off(node, s3):
    node.change(retry_for_ms=1000)
    s3.requests.clear()  # the node has looked for a backup to start from
    s3.fault = lambda *_: error(503, "SlowDown")
    assert "gave up after backup.retry_for_ms" in node.run("backup", "--upload", exit_code=1)
    # The pauses double from 100 ms, and jitter at most halves them: at most four fit into 1 s.
    assert 2 <= len(s3.requests) <= 5


def test_a_listing_that_never_ends_is_refused(node, s3):
    page = b"<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>"
    s3.fault = lambda *_: (200, b"<ListBucketResult>" + page + b"</ListBucketResult>", {})
    assert "not a valid S3 listing" in node.run("backup", "--list", exit_code=1)


@pytest.mark.parametrize("secret", ["", SECRET])
def test_a_damaged_object_is_named_and_nothing_is_restored(make_node, s3, secret):
    node = make_node(encryption_secret=secret).start()
    for step in range(2):
        node.write(put(f"/k{step}", "x" * 1000))
        node.upload()
    node.destroy()
    first, second = s3.keys("/000000")
    for key in [first, second, s3.keys(".manifest")[-1]]:
        good = s3.objects[key]
        flipped = bytes([good[0] ^ 1]) + good[1:]
        for bad in [flipped, good[:-1], b"", s3.objects[second if key == first else first]]:
            s3.objects[key] = bad
            assert f"{key}: the object is damaged" in node.run("restore", URL, exit_code=1)
            assert list(node.directory.glob("*")) == []
        s3.objects[key] = good
    del s3.objects[first]
    assert f"{first}: the object is missing" in node.run("restore", "--check", URL, exit_code=1)


@pytest.mark.parametrize(
    ("written", "read", "message"),
    [
        (SECRET, "", "is encrypted; set backup.encryption_secret"),
        (SECRET, "cd" * 32, "encrypted with another"),
        ("", SECRET, "is not encrypted"),
    ],
)
def test_a_backup_needs_its_secret(make_node, written, read, message):
    node = make_node(encryption_secret=written).start()
    node.upload()
    node.change(encryption_secret=read)
    assert message in node.run("restore", "--check", URL, exit_code=1)
    assert message in node.run("backup", "--list", exit_code=1)


def test_a_killed_upload_leaves_no_backup_and_the_next_one_removes_its_objects(node, s3):
    _, first = node.upload()
    attached.upload(node, attached.content(1, 3 << 20), "/file")
    is_stalled, may_continue = threading.Event(), threading.Event()

    def stall(method, key):
        if method == "PUT" and key.endswith("000001"):
            is_stalled.set()
            may_continue.wait()
            return DROP
        return None

    s3.fault = stall
    with subprocess.Popen(node.command("backup", "--upload")) as upload:
        wait_until(is_stalled.is_set, "the second object")
        assert "another backup is in progress" in node.run("backup", "--upload", exit_code=1)
        upload.kill()
    s3.fault = lambda *_: None
    may_continue.set()
    assert node.listed() == [first]
    abandoned = s3.keys("/000000")[-1]
    assert node.upload()[0] == "incremental"
    assert abandoned not in s3.objects
    assert "intact" in node.run("restore", "--check", URL)


def test_proxy_variables_and_ambient_credentials_are_ignored(node, s3):
    with FakeS3() as proxy:
        variables = dict.fromkeys(["http_proxy", "all_proxy", "ALL_PROXY"], proxy.endpoint)
        variables |= {"no_proxy": "", "NO_PROXY": "", "AWS_ENDPOINT_URL": proxy.endpoint}
        variables |= {"AWS_ACCESS_KEY_ID": "other", "AWS_SECRET_ACCESS_KEY": "other"}
        node.run("backup", "--upload", env=os.environ | variables)
        assert proxy.requests == []
        node.change(access_key_id="")
        said = node.run("backup", "--upload", exit_code=1, env=os.environ | variables)
    assert "backup.access_key_id: is missing" in said


def test_a_session_token_is_signed_and_the_bucket_can_be_in_the_host(node, s3):
    endpoint = s3.endpoint.replace("127.0.0.1", "localhost")  # libcurl resolves *.localhost itself
    node.change(endpoint=endpoint, virtual_hosted=True, session_token="a/b+c=", region="eu-west-3")
    node.upload()
    assert s3.last_headers["Host"].startswith("backups.localhost:")
    assert s3.last_headers["x-amz-security-token"] == "a/b+c="
    assert "/eu-west-3/s3/" in s3.last_headers["Authorization"]


def test_the_certificate_is_verified(node, tmp_path):
    make_certificate(tmp_path)
    with FakeS3(tmp_path / "certificate.pem", tmp_path / "key.pem") as secure:
        node.change(endpoint=secure.endpoint)
        assert "cannot verify the certificate" in node.run("backup", "--upload", exit_code=1)
        assert secure.requests == []
        node.change(ca_file=str(tmp_path / "certificate.pem"))
        node.upload()


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("endpoint", ""),
        ("endpoint", "s3.example.org"),
        ("endpoint", "https://s3.example.org/bucket"),
        ("url", "https://bucket"),
        ("url", "s3://host:9000/bucket"),
        ("url", "s3://key:hidden@bucket"),
        ("seed_url", "s3://bucket/a/../b"),
        ("region", "eu:west"),
        ("secret_access_key", "hidden\nx-amz-acl: public-read"),
        ("encryption_secret", "hidden"),
        ("encryption_secret", f"{SECRET},hidden"),
        ("encryption_secret", f"{SECRET},"),
        ("encryption_secret", f"none,{SECRET}"),
        ("increments_max", 201),
        ("proxy", "me:hidden@127.0.0.1:1"),
        ("proxy", "http://me:hidden@127.0.0.1"),
        ("proxy", "socks5://me:hidden@127.0.0.1:1"),
    ],
)
def test_a_wrong_option_is_named_without_its_secret(make_node, key, value):
    said = make_node(**{key: value}).run("node", "--check", exit_code=1)
    assert f"backup.{key}: " in said
    assert "hidden" not in said
