"""The experiment as a scenario, and what the simulator says of it."""

import json
import re
import subprocess
from pathlib import Path

from experiment import (
    HUB,
    MOBILE,
    OPENS_S,
    PERCENTILES,
    SPACE,
    TURNS_A_SESSION,
    WAYS,
    Commit,
    Experiment,
    Failed,
    Figures,
)


def scenario_of(experiment: Experiment) -> str:
    text = f"""duration = "{experiment.seconds}s"
[network]
spread = 0
[disk]
sync = "200us"
[[group]]
name = "{HUB}"
[[group]]
name = "{MOBILE}"
reaches = "{HUB}"
metered = {json.dumps(experiment.metered)}
[[link]]
nodes = ["{MOBILE}", "{HUB}"]
up = '{experiment.recordings["up"]}'
down = '{experiment.recordings["down"]}'
stays = true
up_delay = "{experiment.delay_ms}ms"
down_delay = "{experiment.delay_ms}ms"
[[agents]]
at = ["{MOBILE}", "{HUB}"]
opens = "{OPENS_S}s"
every = "{experiment.every_ms}ms"
turn_bytes = {experiment.turn_bytes}
turns = {TURNS_A_SESSION}
"""
    if experiment.cut:
        begins, ends = experiment.cut
        text += f"""[[fault]]
kind = "partition"
nodes = ["{MOBILE}"]
at = "{begins}s"
lasts = "{ends - begins}s"
"""
    return text


def simulate(experiment: Experiment, folder: Path) -> tuple[list[Commit], Figures]:
    seed = f"--seed={experiment.seed}"
    scenario = folder / "scenario.toml"
    scenario.write_text(scenario_of(experiment))

    def written_by(command: str, option: str) -> str:
        done = subprocess.run(
            [experiment.program, "sim", command, scenario, seed, option, folder / command],
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode != 0:
            raise Failed(f"rejoin sim {command}: {(done.stderr or done.stdout).strip()}")
        return (folder / command).read_text()

    lines = re.findall(rf"^(\S+) commit (\S+) {SPACE} ", written_by("run", "--trace"), re.MULTILINE)
    commits = [Commit(float(at), node) for at, node in lines]
    tables = json.loads(written_by("plan", "--json"))["tables"]
    pairs = {row["from"]: row for row in tables["delays_by_pair"]}
    delays, ip_bytes, overhead = {}, {}, {}
    for way, (writer, _) in WAYS.items():
        turns = sum(commit.node == writer for commit in commits)
        if turns == 0:
            raise Failed(f"the {writer} node writes nothing in so short a time")
        if pairs[writer]["arrivals"] != turns:
            raise Failed(f"{turns} turns go {way}, and the plan has {pairs[writer]['arrivals']}")
        delays[way] = [pairs[writer][f"p{percent}_s"] for percent in PERCENTILES]
        ip_bytes[way] = sum(
            row["bytes"] for row in tables["bytes_by_link"] if row["from"] == writer
        )
        kinds = {row["kind"]: row for row in tables["bytes_by_kind"] if row["from"] == writer}
        overhead[way] = kinds["tcp_ip"]["bytes"]
    agreed_after = tables["cuts"][0]["took_s"] if experiment.cut else None
    return commits, Figures(delays, ip_bytes, overhead, agreed_after)
