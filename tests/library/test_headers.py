"""What the installed headers expose."""

import re

import pytest

COMPILE = "c++ -std=c++20 $(pkg-config --cflags rejoin)"
INTERNAL = {"node/core", "node/storage", "transport/message", "crdt/document", "crdt/delta"}


def included_by(installed, header):
    rule = installed.run(f"echo '#include <rejoin/{header}.h>' | {COMPILE} -M -xc++ -")
    return set(re.findall(r"/include/rejoin/(\S+)\.h", rule))


def test_the_application_api_omits_the_protocol_and_the_replication_interface(installed):
    assert included_by(installed, "api") & (INTERNAL | {"crdt/event"}) == set()


@pytest.mark.parametrize("header", ["rejoin", "node/node", "node/space", "node/options"])
def test_released_headers_still_include_them(installed, header):
    assert included_by(installed, header) >= INTERNAL


def test_a_dropped_subscription_is_a_warning(installed, tmp_path):
    (tmp_path / "dropped.cpp").write_text(
        "#include <rejoin/api.h>\n"
        "void f(rejoin::node::Space space) { space.watch(rejoin::Path(), [](const auto&) {}); }\n"
    )
    output = installed.run(f"{COMPILE} -c dropped.cpp", cwd=tmp_path)
    assert re.search(r"warning: ignoring return.*(nodiscard|Subscription)", output)
