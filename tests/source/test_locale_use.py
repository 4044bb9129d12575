"""The libraries run in programs that set their own locale, so they must not depend on it."""

import re

from real_nodes import ROOT

DEPENDS_ON_LOCALE = re.compile(
    r"\b(strto(d|f|ld)|sto(d|f|ld)|atof|strcoll|strn?casecmp|strptime|setlocale)\("
    r"|(std)?::(is(alpha|alnum|space|upper|lower|punct|print|cntrl|graph|blank)|to(lower|upper))\b"
    r"|printf\([^;]*%(?![0-9]*\.0f)[-+#0-9.*]*L?[aefg]"
    r"|strftime\([^;]*%[aAbBcprxX]"
    r"|boost/algorithm/string|<regex>|locale::global"
)
RUNS_IN_THE_C_LOCALE = ("node/redis/scripts/", "node/redis/protocol/numbers.cpp")


def test_no_library_calls_a_function_that_depends_on_the_locale() -> None:
    found = {}
    for component in ["support", "crdt", "transport", "node", "simulation/src"]:
        for file in [*(ROOT / component).rglob("*.h"), *(ROOT / component).rglob("*.cpp")]:
            if call := DEPENDS_ON_LOCALE.search(re.sub(r"// .*", "", file.read_text())):
                found[str(file.relative_to(ROOT))] = call[0]
    assert "node/redis/scripts/matcher.cpp" in found
    assert {f: call for f, call in found.items() if not f.startswith(RUNS_IN_THE_C_LOCALE)} == {}
