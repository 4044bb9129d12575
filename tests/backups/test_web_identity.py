"""Temporary credentials from a token service, as on EKS."""

import os

import pytest
from backed_up import URL
from fake_sts import ROLE, FakeSts, sts_error
from forward_proxy import ForwardProxy
from real_nodes import put, wait_until

TOKEN = "hidden.first-token_+/=.signature"


@pytest.fixture
def token_file(tmp_path):
    (tmp_path / "token").write_text(TOKEN)
    return tmp_path / "token"


@pytest.fixture
def sts(s3):
    with FakeSts(s3, TOKEN) as service:
        yield service


@pytest.fixture
def make_pod(make_node, sts, token_file, monkeypatch):
    monkeypatch.delenv("AWS_ROLE_ARN", raising=False)
    monkeypatch.delenv("AWS_WEB_IDENTITY_TOKEN_FILE", raising=False)
    keys = {"access_key_id": "", "secret_access_key": "", "sts_endpoint": sts.endpoint}
    keys |= {"role_arn": ROLE, "web_identity_token_file": str(token_file)}
    return lambda *arguments, **backup: make_node(*arguments, **(keys | backup))


def test_a_node_backs_up_and_seeds_with_a_role_through_a_proxy(make_pod, s3, sts):
    with ForwardProxy([s3, sts]) as proxy:
        node = make_pod(scheduled=True, every_ms=50, proxy=proxy.endpoint).start()
        node.write(put("/k", 1))
        node.wait_for_backups(3)
        node.stop()
        assert sts.tokens == [TOKEN] * 2  # one to look for a seed
        assert make_pod("b", seed_url=URL, proxy=proxy.endpoint).start().get("/k") == 1
        assert proxy.requests.count(("POST", sts.server.server_port)) == len(sts.tokens) == 3


def test_the_variables_of_eks_are_used_only_on_request(make_pod, sts, token_file):
    node = make_pod(role_arn="", web_identity_token_file="")
    eks = os.environ | {"AWS_ROLE_ARN": ROLE, "AWS_WEB_IDENTITY_TOKEN_FILE": str(token_file)}
    assert "access_key_id: is missing" in node.run("backup", "--list", exit_code=1, env=eks)
    assert sts.tokens == []
    eks["REJOIN_BACKUP_WEB_IDENTITY"] = "true"
    node.run("backup", "--list", env=eks)
    eks |= {"AWS_ROLE_ARN": "arn:other", "AWS_WEB_IDENTITY_TOKEN_FILE": "absent"}
    eks["REJOIN_BACKUP_ROLE_ARN"] = ROLE
    eks["REJOIN_BACKUP_WEB_IDENTITY_TOKEN_FILE"] = str(token_file)
    node.run("backup", "--list", env=eks)
    assert sts.tokens == [TOKEN, TOKEN]


@pytest.mark.parametrize("seconds_ahead", [0, 86400])
def test_credentials_are_renewed_early_with_the_present_token(
    make_pod, sts, token_file, seconds_ahead
):
    sts.lifetime, sts.seconds_ahead = 6, seconds_ahead
    node = make_pod(scheduled=True, every_ms=200).start()
    node.wait_for_backups(1)
    sts.token = "hidden.second"
    token_file.write_bytes(b"\xef\xbb\xbfhidden.second\r\n")
    wait_until(lambda: "hidden.second" in sts.tokens, "the renewal")
    node.wait_for_backups()
    assert sts.expired_uses == 0
    assert node.metric("rejoin_backup_failures_total") == 0


def test_a_failed_renewal_keeps_the_credentials_until_they_expire(make_pod, sts, token_file):
    sts.lifetime = 8
    node = make_pod(scheduled=True, every_ms=200).start()
    node.wait_for_backups(1)
    token_file.write_text(TOKEN[:20])
    wait_until(lambda: "backups are failing" in str(node.ask("health")["reasons"]), "the expiry")
    _, _, after_warning = node.log().partition("keeping the previous S3 credentials")
    assert "uploaded" in after_warning
    assert "InvalidIdentityToken" in str(node.ask("health")["reasons"])
    token_file.write_text(TOKEN)
    wait_until(lambda: node.ask("health")["healthy"], "the recovery")
    assert "hidden." not in node.log()


def test_revoked_credentials_are_replaced_at_once(make_pod, s3, sts):
    node = make_pod(scheduled=True, every_ms=50).start()
    node.wait_for_backups(1)
    sts.tokens.clear()
    s3.secrets.clear()
    node.wait_for_backups()
    assert len(sts.tokens) == 1
    assert node.metric("rejoin_backup_failures_total") == 0


def test_transient_failures_of_the_token_service_are_retried(make_pod, sts):
    faults = [sts_error(400, "IDPCommunicationError"), sts_error(400, "Throttling"), (503, b"", {})]
    sts.fault = lambda: faults and faults.pop()
    make_pod().run("backup", "--list")
    assert len(sts.tokens) == 4


def test_a_rejected_token_is_sent_again_a_few_times(make_pod, sts):
    faults = [sts_error(400, "InvalidIdentityToken")]
    sts.fault = lambda: faults and faults.pop()
    node = make_pod().start()
    assert len(sts.tokens) == 2
    sts.token = "hidden.other"
    assert "cannot assume the role" in node.run("backup", "--list", exit_code=1)
    assert len(sts.tokens) == 2 + 6


@pytest.mark.parametrize(
    ("change", "fault", "message"),
    [
        ({"role_arn": "arn:other"}, None, "cannot assume the role arn:other"),
        ({}, sts_error(400, "ExpiredTokenException", f"old: {TOKEN}"), "old: (hidden)"),
        ({}, (200, b"<html>hidden.page</html>", {}), "the response is not from STS"),
        ({}, (307, b"", {"Location": "/other"}), "the response is not from STS"),
    ],
)
def test_a_refusal_is_explained_without_the_token(make_pod, s3, sts, change, fault, message):
    sts.fault = lambda: fault
    said = make_pod(**change).run("backup", "--list", exit_code=1)
    assert message in said and "hidden." not in said
    assert (len(sts.tokens), s3.requests) == (1, [])


@pytest.mark.parametrize(
    "content", [None, "", "hidden.a\nhidden.b", "hidden." * 3000], ids=range(4)
)
def test_an_unusable_token_file_is_named_and_not_sent(make_pod, sts, token_file, content):
    token_file.unlink() if content is None else token_file.write_text(content)
    said = make_pod().run("backup", "--list", exit_code=1)
    assert f"{token_file}: cannot use the web identity token" in said and "hidden." not in said
    assert sts.tokens == []


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"role_arn": ""}, "backup.role_arn: is missing"),
        ({"role_arn": "backups"}, "backup.role_arn: must be an ARN"),
        ({"role_arn": "", "web_identity": True}, "AWS_ROLE_ARN is not set"),
        ({"web_identity_token_file": ""}, "backup.web_identity_token_file: is missing"),
        ({"sts_endpoint": "127.0.0.1:1"}, "backup.sts_endpoint: must be a URL"),
        ({"access_key_id": "key"}, "only one kind of credentials"),
    ],
)
def test_a_wrong_option_is_named(make_pod, change, message):
    assert message in make_pod(**change).run("node", "--check", exit_code=1)
