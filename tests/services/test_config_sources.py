"""Configuration by variables and flags, and a node without any."""

import re
import subprocess

import pytest
import tomllib
from pods import clean_environment
from real_nodes import PATIENCE, PROGRAM, ROOT

SECRET = "do-not-print-this-value"
# What Kubernetes defines for Services named rejoin, rejoin-http, rejoin-peers and so on.
SERVICE_LINKS = {
    f"{service}{suffix}": value
    for service in ["", "HTTP_", "PEERS_", "KEYS_", "METRICS_", "OVERLAY_", "SPACES_0_"]
    for suffix, value in {
        "PORT": "tcp://10.0.0.1:7080",
        "SERVICE_HOST": "10.0.0.1",
        "SERVICE_PORT": "7080",
        "SERVICE_PORT_HTTP": "7080",
        "PORT_7080_TCP": "tcp://10.0.0.1:7080",
        "PORT_7080_TCP_ADDR": "10.0.0.1",
    }.items()
}


@pytest.fixture
def run(tmp_path):
    def run(*arguments, **variables):
        environment = clean_environment(tmp_path)
        environment |= {f"REJOIN_{name}": str(value) for name, value in variables.items()}
        command = [PROGRAM, *arguments]
        return subprocess.run(
            command, env=environment, cwd=tmp_path, capture_output=True, text=True
        )

    return run


@pytest.fixture
def effective(run):
    def effective(*arguments, **variables):
        done = run("node", "--check", *arguments, **variables)
        assert (done.returncode, done.stderr) == (0, "")
        return tomllib.loads(done.stdout.split("\n", 1)[1])

    return effective


def test_a_node_needs_no_configuration_and_commands_find_it(tmp_path, run):
    environment = clean_environment(tmp_path)
    command = [PROGRAM, "node", "--http-listen", "127.0.0.1:0"]
    for is_first in (True, False):
        with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE) as node:
            try:
                assert b"local is ready" in node.stdout.readline()
                if is_first:
                    assert run("set", "/a", "7").returncode == 0
                assert run("get", "/a").stdout == "7\n"
                assert run("health").stdout == "healthy\n"
                assert "http://127.0.0.1:" in run("console").stdout
            finally:
                node.terminate()
            assert node.wait(PATIENCE) == 0
    assert (tmp_path / ".local/share/rejoin/rejoin.db").exists()


def test_flags_override_variables_which_override_the_file(tmp_path, effective):
    file = tmp_path / "node.toml"
    file.write_text('name = "f"\ncluster = "f"\nlog_level = "warn"\n[http]\nhosts = ["f"]\n')
    variables = {"NAME": "v", "CLUSTER": "v", "HTTP": '{"listen": "[::1]:1"}', "CONFIG": file}
    assert effective("--name", "first", "--set", "name=flag", **variables) == {
        "name": "flag",
        "cluster": "v",
        "log_level": "warn",
        "http": {"listen": "[::1]:1", "hosts": ["f"]},
    }
    assert effective("--config", file, "--no-variables", **variables)["name"] == "f"


def test_every_documented_key_is_a_variable_and_a_flag(run):
    page = (ROOT / "docs/reference/configuration.md").read_text().split("## Startup errors")[0]
    keys = re.findall(r"^\| `([a-z_.]+)` \| .+? \| .+ \|$", page, re.MULTILINE)
    assert len(keys) > 50
    for key in keys:
        key = re.sub(r"\b(spaces|answers|carry|access|devices|attachments)\.", r"\1.0.", key)
        variable = key.upper().replace(".", "_")
        invalid = "\udcff"  # not UTF-8
        assert f"REJOIN_{variable}:" in run("node", "--check", **{variable: invalid}).stderr, key
        flag = f"--set={key}=" if ".0." in key else f"--{re.sub('[._]', '-', key)}="
        assert "not valid UTF-8" in run("node", "--check", flag + invalid).stderr, key


@pytest.mark.parametrize(
    ("variables", "key", "expected"),
    [
        ({"NAME": "007"}, "name", "007"),
        ({"LISTEN": ""}, "listen", ""),
        ({"METERED": "Yes"}, "metered", True),
        ({"MEMORY_MAX": "256Mi"}, "memory_max", "256Mi"),
        ({"MEMORY_MAX": "64000000"}, "memory_max", 64_000_000),
        ({"MEMORY_MAX": ""}, "memory_max", None),
        ({"SHUTDOWN_DELAY_MS": "0s"}, "shutdown_delay_ms", "0s"),
        ({"PEERS": "a.b=h:1, c=h:2"}, "peers", {"a.b": "h:1", "c": "h:2"}),
        ({"PEERS": '{"a": {"endpoint": "h:1"}}'}, "peers", {"a": {"endpoint": "h:1"}}),
        ({"OVERLAY": "{}"}, "overlay", {}),
        ({"OVERLAY_DISCOVER": "[::1]:1,a:2,"}, "overlay", {"discover": ["[::1]:1", "a:2"]}),
        ({"OVERLAY_DISCOVER": '["a:1"]'}, "overlay", {"discover": ["a:1"]}),
        ({"HTTP_ORIGINS": "[]", "HTTP_LISTEN": ""}, "http", {"listen": "", "origins": []}),
        ({"SPACES": "a,b"}, "spaces", [{"name": "a"}, {"name": "b"}]),
        ({"SPACES": '"a", "b"'}, "spaces", [{"name": "a"}, {"name": "b"}]),
        ({"SPACES": "[{name = 'a'}]"}, "spaces", [{"name": "a"}]),
        (
            {"SPACES": '[{"name": "a", "history_bytes": 1e+06}]', "SPACES_0_HISTORY": "window"},
            "spaces",
            [{"name": "a", "history": "window", "history_bytes": 1_000_000}],
        ),
        (
            {f"SPACES_{i}_NAME": f"s{i}" for i in range(12)},
            "spaces",
            [{"name": f"s{i}"} for i in range(12)],
        ),
        (
            {"SPACES_0_NAME": "a", "SPACES_0_ANSWERS_0_COUNTER": "/c"},
            "spaces",
            [{"name": "a", "answers": [{"counter": "/c"}]}],
        ),
    ],
)
def test_forms_of_values(effective, variables, key, expected):
    assert effective(PLAINTEXT_LINKS="on", **variables).get(key) == expected


@pytest.mark.parametrize(
    ("variables", "message"),
    [
        ({"METERED": "maybe"}, "REJOIN_METERED: metered: expected true or false"),
        ({"PEER_TIMEOUT_MS": "soon"}, "REJOIN_PEER_TIMEOUT_MS:"),
        ({"LOG_LEVEL": "loud"}, "REJOIN_LOG_LEVEL:"),
        ({"SPACES_1_NAME": "a"}, "spaces[0] is not set"),
        ({"SPACES": '[{"nome": "a"}]'}, "REJOIN_SPACES: spaces[0].nome: unknown key"),
        ({"SPACES": "[" * 5000}, "neither valid JSON"),
        ({"NAME": "a", "NAME_FILE": "f"}, "conflicts with REJOIN_NAME"),
        ({"NAME_FILE": "absent"}, "REJOIN_NAME_FILE:"),
        ({"OVERLAY_DISCOVER": "peers.test"}, "expected a host and port"),
        ({"OVERLAY_DISCOVER": "a:1", "LISTEN": "127.0.0.1:*"}, "requires a fixed port"),
    ],
)
def test_an_error_names_the_variable(run, variables, message):
    done = run("node", "--check", **variables)
    assert done.returncode == 1 and message in done.stderr


def test_other_variables_are_ignored_and_near_misses_reported(run, effective):
    clients = {"URL": "http://a", "TOKEN": SECRET, "PROGRAM": "x", "DATA": "x", "NODES": "3"}
    assert effective(**SERVICE_LINKS, **clients) == effective()
    done = run("node", "--check", PEER_TIMEOUT="1s", DIRECTROY="d")
    assert done.returncode == 0
    assert "mean REJOIN_PEER_TIMEOUT_MS?" in done.stderr and "REJOIN_DIRECTORY?" in done.stderr


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_secrets_come_from_files_and_are_hidden(tmp_path, run, encoding):
    (tmp_path / "secret").write_text(SECRET + "\r\n", encoding=encoding)
    (tmp_path / "key").write_text("5A" * 32 + "\r\n", encoding=encoding)
    (tmp_path / "key").chmod(0o600)
    rule = '{"name": "a", "spaces": ["*"], "expires": "2040-01-01T00:00:00Z"}'
    variables = {
        "CLUSTER_FILE": "secret",
        "KEY_FILE": "key",
        "ACCESS": f"[{rule}, {rule}]",
        "ACCESS_0_TOKEN_FILE": "secret",
        "ACCESS_1_TOKEN_HASH": "sha256:" + "ab" * 32,
    }
    done = run("node", "--check", **variables)
    assert done.returncode == 0, done.stderr
    assert 'cluster = "(hidden)"  # REJOIN_CLUSTER_FILE' in done.stdout
    assert SECRET not in done.stdout and "abab" not in done.stdout


@pytest.mark.parametrize("form", ["{}\n", "{}\r", " {} ", "\ufeff{}\r\n", '"{}"', "'{}' \r\n"])
def test_values_from_env_files_and_secrets_equal_clean_ones(tmp_path, effective, form):
    (tmp_path / "node.toml").write_text('name = "a"\n')
    variables = {
        "CONFIG": "node.toml",
        "DIRECTORY": tmp_path,
        "CLUSTER": "it's prod" if "'" not in form else "prod",
        "LISTEN": "",
        "PEER_TIMEOUT_MS": "5s",
        "SPACES": "a,b",
        "NAME_FILE": "",
        "BACKUP_URL": "s3://b",
        "BACKUP_ENDPOINT": "http://127.0.0.1:1",
        "BACKUP_ACCESS_KEY_ID": "id",
        "BACKUP_SECRET_ACCESS_KEY": SECRET,
        "BACKUP_ENCRYPTION_SECRET_FILE": "secret",
    }
    (tmp_path / "secret").write_text("5A" * 32)
    clean = effective(**variables)
    (tmp_path / "secret").write_text(form.format("5A" * 32))
    assert effective(**{name: form.format(value) for name, value in variables.items()}) == clean


def test_an_empty_secret_file_does_not_turn_encryption_off(tmp_path, run):
    (tmp_path / "secret").write_text("\n")
    done = run("node", "--check", BACKUP_ENCRYPTION_SECRET_FILE="secret")
    assert done.returncode == 1 and "secret: is empty" in done.stderr


@pytest.mark.parametrize(
    "name",
    [
        *("DIRECTORY", "ENCRYPTION_KEY_FILE", "ENCRYPTION_KEY_COMMAND", "ACCESS_0_PATHS"),
        *("BACKUP_URL", "BACKUP_ENCRYPTION_SECRET", "BACKUP_ENCRYPTION_SECRET_FILE"),
    ],
)
def test_an_empty_variable_does_not_turn_a_protection_off(run, name):
    for blank in ["", " \r"]:
        done = run("node", "--check", **{name: blank})
        assert done.returncode == 1 and f"REJOIN_{name}: " in done.stderr
        assert "the value is empty" in done.stderr


def test_a_value_can_be_emptied_on_purpose(tmp_path, effective):
    assert effective(DIRECTORY='""')["directory"] == ""
    (tmp_path / "name").write_text("d")
    assert effective(DIRECTORY="", DIRECTORY_FILE="name")["directory"] == "(hidden)"
    assert effective(DIRECTORY="d", DIRECTORY_FILE="")["directory"] == "d"


@pytest.mark.parametrize("url", ["https://id:{}@host/b", "s3://id:{}@b", "s3://id:a/{}@b/prefix"])
def test_credentials_in_a_backup_url_are_not_printed(run, url):
    done = run("node", "--check", BACKUP_URL=url.format(SECRET))
    assert "must not contain credentials" in done.stderr and SECRET not in done.stderr


@pytest.mark.parametrize("secret", ["7531" * 16, "0x" + "7531" * 8, "7531e7531", "fa7531"])
def test_a_secret_without_quotes_is_not_printed(tmp_path, run, secret):
    (tmp_path / "node.toml").write_text(f'name = "a"\n[backup]\nencryption_secret = {secret}\n')
    refusal = run("node", "--check", "--config", "node.toml").stderr
    assert "node.toml:3" in refusal and "needs quotes" in refusal and "7" not in refusal


def test_a_value_loses_only_one_pair_of_quotes(run, effective):
    assert effective("--set", 'peer_timeout_ms="5s"')["peer_timeout_ms"] == 5000
    assert effective("--set", 'cluster="prod"')["cluster"] == "prod"
    assert run("node", "--check", PEER_TIMEOUT_MS="'\"5s\"'").returncode == 1


def test_a_key_file_can_be_saved_in_other_forms(tmp_path, run):
    public_key = run("keys", "key").stdout
    pair = (tmp_path / "key").read_text()
    for saved in [pair.encode("utf-16"), pair.replace("\n", "\r").encode()]:
        (tmp_path / "key").write_bytes(saved)
        assert run("keys", "key").stdout == public_key
    (tmp_path / "key").write_text("5A" * 32)
    public_key = run("keys", "key").stdout
    (tmp_path / "key").write_text(f'"{"5A" * 32}" \r\n')
    assert run("keys", "key").stdout == public_key
    (tmp_path / "key").write_text(SECRET)
    refusal = run("keys", "key").stderr
    assert "64 hexadecimal digits" in refusal and SECRET not in refusal


def test_a_bad_redis_certificate_is_not_blamed_on_http(run):
    done = run(
        "node", "--check", REDIS='{"listen": ":0", "certificate_file": "c", "key_file": "k"}'
    )
    assert "at c: certificate_file must be" in done.stderr


def test_rules_from_a_variable_are_listed_and_not_edited(tmp_path, run):
    (tmp_path / "node.toml").write_text('name = "a"\n')
    rules = f'[{{name = "app", may = "operate", token_hash = "sha256:{"0" * 64}"}}]'
    assert "app" in run("access", "list", ACCESS=rules).stdout
    done = run("access", "new", "x", "--may", "operate", "--config", "node.toml", ACCESS=rules)
    assert done.returncode == 1 and "REJOIN_ACCESS: this variable overrides" in done.stderr


def test_the_effective_configuration_is_a_valid_file(tmp_path, run, effective):
    example = effective("--config", ROOT / "examples/node.toml")
    printed = run("node", "--check", "--config", ROOT / "examples/node.toml").stdout
    (tmp_path / "again.toml").write_text(printed.split("\n", 1)[1])
    assert effective("--config", "again.toml") == example
    assert "# shutdown_timeout_ms = 5000" in printed
