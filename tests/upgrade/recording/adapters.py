"""Samples that the Python and TypeScript packages of a release write."""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from http_client import rule, token_of
from real_nodes import ROOT
from upgrade.releases import check_out


def agents(recorder):
    with tempfile.TemporaryDirectory() as sources:
        check_out(recorder.release, "python/rejoin", Path(sources))
        variables = {
            "REJOIN_PROGRAM": recorder.program,
            "PYTHONPATH": f"{sources}/python:{ROOT}/tests",
        }
        command = [
            sys.executable,
            "-m",
            "upgrade.agents",
            recorder.release,
            recorder.folder,
            sources,
        ]
        output = subprocess.check_output(command, env=os.environ | variables)
    recorder.expected["read"] = json.loads(output)
    recorder.save_files()


def typescript(recorder):
    subprocess.run([ROOT / "typescript/tools/install"], check=True)
    modules = ROOT / "typescript/node_modules"
    node = recorder.member("a", tables=f'[http]\nlisten = "127.0.0.1:0"\n{rule("app", "operate")}')
    with tempfile.TemporaryDirectory() as sources:
        check_out(recorder.release, "typescript/src", Path(sources))
        Path(sources, "node_modules").symlink_to(modules)
        aliases = [
            f"--alias:rejoin{part}=./typescript/src{part}/index.ts"
            for part in ("", "/langgraph", "/openai-agents")
        ]
        options = ["--bundle", "--format=esm", "--platform=node", "--outfile=record.mjs"]
        options += ["--external:@langchain/*", "--external:@openai/*", "--log-level=warning"]
        script = ROOT / "typescript/tests/upgrade/record.js"
        subprocess.run(
            [modules / ".bin/esbuild", script, *aliases, *options], cwd=sources, check=True
        )
        command = ["node", "record.mjs", node.ask("status")["http"], token_of("app")]
        recorder.expected["read"] = json.loads(subprocess.check_output(command, cwd=sources))
    node.stop()
    node.config_file.unlink()
    recorder.save_files()
