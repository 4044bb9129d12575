"""A node inside a program whose C and C++ locales have a decimal comma and a dotless i."""

import http.client
import json
import os
import subprocess
import sys

import pytest
from http_client import rule, token_of
from real_nodes import wait_until
from redis_calls import call
from redis_servers import free_port, responds
from resp import Connection

HOST = """
import ctypes, locale, sys
library = ctypes.CDLL(sys.argv[1])
cxx, turkish = ctypes.CDLL("libstdc++.so.6"), ctypes.c_void_p()
cxx._ZNSt6localeC1EPKc(ctypes.byref(turkish), b"tr")  # std::locale::locale(const char*)
cxx._ZNSt6locale6globalERKS_(ctypes.byref(ctypes.c_void_p()), ctypes.byref(turkish))
node, error = ctypes.c_void_p(), ctypes.c_char_p()
status = library.rejoin_open(sys.argv[2].encode(), ctypes.byref(node), ctypes.byref(error))
assert status == 0, error.value
sys.stdin.read()
library.rejoin_close(node)
assert locale.str(1.5) == "1,5"
"""


@pytest.fixture(scope="module")
def ports(installed, tmp_path_factory):
    folder = tmp_path_factory.mktemp("locale")
    subprocess.run(["localedef", "-i", "tr_TR", "-f", "ISO-8859-9", folder / "tr"], check=True)
    redis, web = free_port(), free_port()
    config = f'name = "a"\ndirectory = "{folder}/store"\nsync_every = "1.5s"\n'
    config += f'[redis]\nlisten = "127.0.0.1:{redis}"\nrequire_token = false\n'
    config += f'[http]\nlisten = "127.0.0.1:{web}"\n{rule("app", "write")}'
    command = [sys.executable, "-c", HOST, installed.libraries / "librejoin_c.so", config]
    environment = os.environ | {"LOCPATH": str(folder)}
    with subprocess.Popen(command, env=environment, stdin=subprocess.PIPE) as host:
        wait_until(lambda: host.poll() is not None or responds(redis), "the Redis listener")
        yield redis, web
    assert host.returncode == 0


def test_redis_commands_use_a_decimal_point(ports):
    with Connection(ports[0]) as redis:
        assert call(redis, "INCRBYFLOAT", "spent", "1234.5") == "1234.5"
        assert call(redis, "ZINCRBY", "scores", "0.25", "a") == "0.25"
        assert redis.call("INCRBYFLOAT", "spent", "0,5").kind == "-"


@pytest.mark.parametrize(
    ("expression", "text"),
    [
        ("0.5 + tonumber('2.25')", "2.75"),
        ("tonumber('2,25')", "nil"),
        ("string.format('%.2f', 1 / 4)", "0.25"),
        ("cjson.encode(cjson.decode('[0.5]'))", "[0.5]"),
        ("'a' < 'B'", "false"),
        ("('i'):upper()", "I"),
        (r"('\231'):find('%a')", "nil"),
    ],
)
def test_scripts_run_in_the_c_locale(ports, expression, text):
    with Connection(ports[0]) as redis:
        assert call(redis, "EVAL", f"return tostring({expression})", "0") == text


def test_http_ignores_the_case_of_ascii_letters(ports):
    web = http.client.HTTPConnection("127.0.0.1", ports[1])
    body = json.dumps({"space": "redis", "ops": [{"op": "put", "path": "/x", "value": 1234.5}]})
    headers = {"Content-Type": "application/json", "Content-Encoding": "IDENTITY"}
    headers["Authorization"] = f"Bearer {token_of('app')}"
    web.request("POST", "/v1/apply", body, headers)
    response = web.getresponse()
    assert response.status == 200, response.read()
    web.close()
