"""What the installed headers expose."""

import re

import pytest

COMPILE = "c++ -std=c++20 $(pkg-config --cflags rejoin)"
# The definitions of the core, its storage, leases, the messages, and paging.
PRIVATE = r"^(?:class|struct) (Core|CoreOptions|Storage|SqliteStorage|Lease|Hello|CellSource) [:{]"
# The headers that the user docs of release 0.3.0 name.
DOCUMENTED = """api api/expiry crdt/path crdt/result node/config_sources node/encryption node/node
    node/search rejoin rejoin_c simulation/application simulation/main simulation/plan
    simulation/workload"""


@pytest.fixture(scope="module")
def headers(installed):
    folder = installed.prefix / "include"
    return {str(file.relative_to(folder)): file.read_text() for file in folder.rglob("*.h")}


def included_by(installed, header):
    rule = installed.run(f"echo '#include <rejoin/{header}.h>' | {COMPILE} -M -xc++ -")
    return set(re.findall(r"/include/rejoin/(\S+)\.h", rule))


def test_the_documented_headers_are_installed(headers):
    assert {f"rejoin/{name}.h" for name in DOCUMENTED.split()} <= set(headers)


def test_installed_headers_include_only_installed_headers(headers):
    own_include = re.compile(r'^\s*#\s*include\s*(?:"|<(?=rejoin/))(.+?)[">]', re.MULTILINE)
    included = {name for text in headers.values() for name in own_include.findall(text)}
    assert "rejoin/api/space.h" in included
    assert included - set(headers) == set()


def test_no_private_header_is_installed(headers):
    assert [name for name, text in headers.items() if re.search(PRIVATE, text, re.MULTILINE)] == []


def test_the_application_api_omits_the_document(installed):
    assert included_by(installed, "api") & {"crdt/document", "crdt/delta", "crdt/event"} == set()


def test_a_dropped_subscription_is_a_warning(installed, tmp_path):
    (tmp_path / "dropped.cpp").write_text(
        "#include <rejoin/api.h>\n"
        "void f(rejoin::node::Space space) { space.watch(rejoin::Path(), [](const auto&) {}); }\n"
    )
    output = installed.run(f"{COMPILE} -c dropped.cpp", cwd=tmp_path)
    assert re.search(r"warning: ignoring return.*(nodiscard|Subscription)", output)
