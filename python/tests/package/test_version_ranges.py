"""An adapter that uses a framework's private interfaces refuses versions that are not tested."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
import tomllib

from rejoin._adapters import TESTED_RANGES, needs

ROOT = Path(__file__).parents[3]


def install_metadata(folder, package, version):
    info = folder / f"{package.replace('-', '_')}-{version}.dist-info"
    info.mkdir()
    (info / "METADATA").write_text(f"Name: {package}\nVersion: {version}\n")


def test_the_extras_declare_the_ranges_that_are_checked():
    extras = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"][
        "optional-dependencies"
    ]
    checked = {f"{package}>={first},<{end}" for package, (first, end) in TESTED_RANGES.items()}
    assert checked <= {requirement for extra in extras.values() for requirement in extra}


@pytest.mark.parametrize(
    ("module", "package", "version"),
    [
        ("openai_agents", "openai-agents", "0.9.0"),
        ("openai_agents", "openai-agents", TESTED_RANGES["openai-agents"][1] + ".0rc1"),
        ("langgraph", "langgraph", TESTED_RANGES["langgraph"][1] + ".0"),
        ("langgraph", "langgraph-checkpoint", "40.0.0"),
    ],
)
def test_the_import_names_an_unsupported_version_and_the_remedy(tmp_path, module, package, version):
    install_metadata(tmp_path, package, version)
    environment = os.environ | {"PYTHONPATH": f"{tmp_path}:{ROOT / 'python'}"}
    command = [sys.executable, "-c", f"import rejoin.{module}"]
    ran = subprocess.run(command, env=environment, capture_output=True, text=True)
    assert f"ImportError: {package} {version} is not supported" in ran.stderr
    assert f'"{package}>={TESTED_RANGES[package][0]},<' in ran.stderr


@pytest.mark.parametrize("suffix", ["", ".0", ".12.post1", ".1+company.2"])
def test_any_release_in_the_range_is_imported(tmp_path, monkeypatch, suffix):
    install_metadata(tmp_path, "openai-agents", TESTED_RANGES["openai-agents"][0] + suffix)
    monkeypatch.syspath_prepend(tmp_path)
    with pytest.raises(ImportError, match=r"^reached; this adapter needs"), needs("openai-agents"):
        raise ImportError("reached")
