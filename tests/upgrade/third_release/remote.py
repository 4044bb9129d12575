"""Uses the remote client and the routes of release 0.2.0. Frozen: it must pass with later releases.

`remote.py URL` expects a node that was started with node.toml.
"""

import json
import os
import sys
from http.client import HTTPConnection

import rejoin

URL, TOKEN = sys.argv[1], "rjt_operator"


def send(target, body=None, **headers):
    connection = HTTPConnection(URL.removeprefix("http://"), timeout=60)
    connection.request("POST" if body else "GET", target, body, headers)
    return connection.getresponse()


with rejoin.connect([URL], token=TOKEN, tls=None, retry_for=60) as node:
    s = node.space("s")
    with s.watch("pid", timeout=60) as changes:
        s["pid"] = os.getpid()
        assert next(changes).value == os.getpid()
    node.reset_tokens("s")
    assert node.status()["redis"]

try:
    rejoin.connect(URL, token="wrong").status()
except rejoin.Unauthorized as error:
    assert error.code == "unauthorized"
else:
    raise AssertionError("a wrong token was accepted")
for kind in rejoin.OutcomeUnknown, rejoin.CausalTimeout, rejoin.Forbidden:
    assert issubclass(kind, rejoin.Error)

assert send("/healthz").status == send("/readyz").status == 200
operator = {"Authorization": f"Bearer {TOKEN}"}
assert send("/v1/hello", **operator).headers["Rejoin-Node"]
uploaded = send("/v1/attachments?space=s", b"Turn it off.", **operator)
reference = json.load(uploaded)["reference"]
part = send(f"/v1/attachments?space=s&reference={reference}", Range="bytes=5-6", **operator)
assert (part.status, part.read()) == (206, b"it")
