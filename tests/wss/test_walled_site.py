"""A device whose only way out is Squid with a password, and a hub behind nginx on port 443.

Each side has its own network namespace. The nginx settings are those of the manual.
"""

import json
import os
import re
import subprocess
import tempfile
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
from attached import content, download, upload
from hubs import SHOPS, Host, agree, error_of, output_of
from namespaces import Namespace
from proxies import installed
from real_nodes import ROOT

PAGE = (ROOT / "docs/how-to/port-443.md").read_text()
PROXY = "http://shop:s3cret@10.9.0.1:3128"


@pytest.fixture
def sides(chain):
    if subprocess.run(["unshare", "--net", "true"], capture_output=True).returncode != 0:
        pytest.skip("creating a network namespace requires root")
    with ExitStack() as stack:
        outside, shop = (Namespace(stack, chain.folder / name) for name in ["outside", "inside"])
        outside.run(
            f"ip link add name wan type veth peer name uplink netns {shop.holder.pid}\n"
            "ip address add 10.9.0.1/24 dev wan; ip link set wan up"
        )
        shop.run("ip address add 10.9.0.2/24 dev uplink; ip link set uplink up")
        yield outside, shop


@contextmanager
def squid(outside):
    # Squid gives up root, and must still read its files.
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        folder.chmod(0o755)
        hashed = subprocess.check_output(["openssl", "passwd", "-apr1", "s3cret"], text=True)
        (folder / "users").write_text(f"shop:{hashed}")
        (folder / "squid.conf").write_text(
            f"auth_param basic program /usr/lib/squid/basic_ncsa_auth {folder}/users\n"
            "acl known proxy_auth REQUIRED\nacl https port 443\n"
            "http_access deny !https\nhttp_access allow known\nhttp_access deny all\n"
            "http_port 10.9.0.1:3128\ndns_nameservers 127.0.0.1\nvisible_hostname proxy\n"
            "pid_filename none\naccess_log none\ncache_log /dev/null\npinger_enable off\n"
            "cache deny all\ncache_mem 0\nmax_filedescriptors 1024\n"
        )
        name = f"rejoin{os.getpid()}"  # of its shared memory
        with outside.serving(3128, installed("squid"), "-Nn", name, "-f", folder / "squid.conf"):
            yield
        for segment in Path("/dev/shm").glob(f"{name}-*"):
            segment.unlink()


def nginx(outside, folder):
    kinds = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    temporary = "".join(f"{kind}_temp_path {folder}/{kind};" for kind in kinds)
    location = re.search(r"```nginx\n(.*?)```", PAGE, re.DOTALL)[1]
    config = folder / "nginx.conf"
    config.write_text(
        f"daemon off; master_process off; pid {folder}/nginx.pid; events {{}}\n"
        f"http {{ access_log off; {temporary} server {{ listen 127.0.0.1:443 ssl;\n"
        f"ssl_certificate {folder}/certificate.pem; ssl_certificate_key {folder}/key.pem;\n"
        f"{location} }} }}\n"
    )
    return outside.serving(443, installed("nginx"), "-e", folder / "nginx.log", "-c", config)


def test_a_device_enrols_syncs_and_survives_restarts_of_both_proxies(chain, sides):
    outside, shop = sides
    chain.key("hub")
    hub = chain.host(
        "hub",
        f'key_file = "{chain.folder}/hub.key"\noverlay.advertise = "wss://localhost/rejoin"\n'
        f'http.listen = "127.0.0.1:7080"\nwss.accept = true\n'
        f'[[spaces]]\nname = "catalogue"\n{SHOPS}',
    )
    hub.program = outside.program
    hub.start()
    model = content(1, 3 << 20)
    reference = upload(hub, model, "/model", "catalogue")
    device = Host(chain.folder, "shop-1", program=shop.program)
    chain.hosts.append(device)
    device.config_file.unlink()
    token = hub.invite("shop-1")

    def enrol(*flags):
        command = [shop.program, "enrol", token, "-c", device.config_file, "-d", device.directory]
        return subprocess.run([*command, *flags], capture_output=True, text=True)

    def exchange_writes(value):
        hub.put("catalogue", "/price", value)
        device.put("shop-1", "/sold", value)
        device.wait_for("catalogue", "/price", value)
        hub.wait_for("shop-1", "/sold", value)

    ca_file = ["--ca-file", chain.folder / "certificate.pem"]
    with ExitStack() as forward, ExitStack() as reverse:
        forward.enter_context(squid(outside))
        reverse.enter_context(nginx(outside, chain.folder))
        for flags, expected in [
            ([], "cannot connect to localhost:443"),
            (["--proxy", "proxy.example.org:3128"], "cannot resolve the proxy proxy.example.org"),
            (["--proxy", PROXY.replace("s3cret", "guess")], "HTTP 407"),
            (["--proxy", PROXY], "the certificate of localhost is not valid"),
        ]:
            assert expected in error_of(enrol(*flags, "--timeout", "5"))
        output_of(enrol("--proxy", PROXY, *ca_file))
        assert device.config_file.stat().st_mode & 0o077 == 0
        device.edit_config(top=chain.timers)
        device.start()
        exchange_writes(1)
        assert download(device, reference, "catalogue") == model

        reverse.close()
        device.wait_for_health("does not connect to localhost:443: HTTP 503")
        reverse.enter_context(nginx(outside, chain.folder))
        exchange_writes(2)

        forward.close()
        device.wait_for_health("cannot connect to the proxy 10.9.0.1:3128")
        forward.enter_context(squid(outside))
        exchange_writes(3)

        hub.stop()
        device.wait_for_health("upgrade at localhost/rejoin/peer failed: HTTP 502")
        hub.start()
        exchange_writes(4)
        agree("shop-1", hub, device)
    assert "s3cret" not in device.log() + json.dumps(device.ask("status"))
