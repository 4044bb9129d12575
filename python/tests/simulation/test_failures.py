"""Properties, shrinking and reports."""

import asyncio
import os
import re
import subprocess
import sys

import pytest

import rejoin
from rejoin.errors import InvalidArgument
from rejoin.testing.simulation import Property, SimulationFailed

TEST_FILE = """
import os
pytest_plugins = ["rejoin.testing.plugin"]

async def application(sim):
    async for step in sim.steps("ada"):
        sim.always("no seven", step.number != 7 or "FIXED" in os.environ)

def test_it(rejoin_simulate):
    rejoin_simulate(application, seeds=3)
"""


async def claim_twice(sim):
    owners = []

    async def agent(name):
        space = await (await rejoin.aio.connect(sim.url(name), retry_for=100)).space("jobs")
        async for step in sim.steps(f"worker {name}", every=3):
            job = f"job{step.random.randrange(9)}"
            if not await space[job].exists():
                await space[job].put(name)
                sim.always("one owner", job not in owners, job)
                owners.append(job)

    await asyncio.gather(*map(agent, sim.nodes))


def test_a_failure_is_shrunk_and_shown_in_the_terms_of_the_application(simulate):
    with pytest.raises(SimulationFailed) as raised:
        simulate(claim_twice, shrink_for=120)
    failure, text = raised.value, str(raised.value)
    assert failure.violated == "one owner"
    assert re.search(r"2 nodes, [01] faults?, 2 client steps", text), text
    job = re.match(r"one owner: (job\d)", text)[1]
    assert len(re.findall(rf"worker . reads at .: jobs /{job} \(absent\)", text)) == 2, text
    assert len(re.findall(rf'/{job}.*"[abc]"', text)) >= 2, text
    assert 'sim.always("one owner"' in text and text.lower().count("replay:") == 1
    assert "rejoin." not in text and len(text.splitlines()) < 35, text
    assert job in failure.file.with_suffix(".html").read_text()
    with pytest.raises(SimulationFailed) as again:
        simulate(claim_twice, replay=failure.file, twice=True)
    assert (again.value.violated, again.value.trace_hash) == ("one owner", failure.trace_hash)


def test_the_summary_counts_each_property(run):
    async def application(sim):
        sim.always("a", True)
        sim.always("a", True)
        sim.sometimes("s", sim.seed == 2)
        await sim.heal()
        sim.eventually("e", True)

    report = run(application, seeds=3)
    assert list(report.properties.values()) == [
        Property("a", "always", 6, 6, 3),
        Property("e", "eventually", 3, 3, 3),
        Property("s", "sometimes", 3, 1, 1),
    ]
    assert len(str(report).splitlines()) == 6


def test_a_property_that_no_seed_reaches_fails_the_test(failure_of):
    async def application(sim):
        sim.sometimes("it rains", False)

    assert '"it rains" held in none' in str(failure_of(application, seeds=2))


@pytest.mark.parametrize("place", ["main", "task", "thread"])
def test_an_exception_names_its_seed_message_and_line(failure_of, place):
    def work(sim):
        if sim.seed == 3:
            raise KeyError("no such order")

    async def application(sim):
        async def task():
            work(sim)

        if place == "main":
            work(sim)
        elif place == "task":
            asyncio.create_task(task())  # noqa: RUF006
        else:
            await asyncio.to_thread(work, sim)
        await asyncio.sleep(1)

    failure = failure_of(application, seeds=5, shrink_for=0)
    assert failure.seed == 3 and failure.violated.startswith("KeyError at test_failures.py:")
    assert 'raise KeyError("no such order")' in str(failure) and "REJOIN_SEED=3 " in str(failure)


def test_a_failure_at_the_very_start_is_shrunk_to_a_valid_file(failure_of):
    async def application(sim):
        sim.always("never", False)

    assert failure_of(application).file.exists()


def test_a_function_that_is_not_async_is_explained(failure_of):
    assert "expected `async def`" in str(failure_of(lambda sim: None, shrink_for=0))


def test_a_built_in_scenario_does_not_expect_the_states_of_the_built_in_workload(simulate):
    assert simulate(lambda sim: asyncio.sleep(1), "partition_heal", seeds=2).seeds == 2


def test_text_cannot_control_the_terminal_or_the_page(failure_of):
    async def application(sim):
        sim.note("\x1b[2J<img src=x>")
        sim.always("\x1b[31m", False, "</script><img src=x>\x1b[2J")

    failure = failure_of(application)
    assert "\x1b" not in str(failure)
    assert "<img src=x>" not in failure.file.with_suffix(".html").read_text()


def test_an_application_that_never_ends_is_shown_where_it_waits(failure_of):
    async def application(sim):
        await asyncio.Event().wait()

    failure = failure_of(application, duration="1s", shrink_for=0)
    assert failure.violated == "the application finishes"
    assert "still waiting at test_failures.py:" in str(failure)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"scenario": "aplication"}, "no such scenario"),
        ({"scenario": 'duraton = "1s"'}, "duraton"),
        ({"seeds": 0}, "seeds"),
        ({"replay": "missing.toml"}, "missing.toml"),
    ],
)
def test_a_wrong_argument_is_named(simulate, options, message):
    with pytest.raises(InvalidArgument, match=message):
        simulate(claim_twice, **options)


def test_the_printed_command_repeats_a_failure_until_it_is_fixed(tmp_path):
    def shell(command):
        path = os.pathsep.join([os.path.dirname(sys.executable), os.environ["PATH"]])
        options = {"cwd": tmp_path, "env": os.environ | {"PATH": path}, "text": True}
        return subprocess.run(command, shell=True, capture_output=True, **options)

    (tmp_path / "test_my app.py").write_text(TEST_FILE)
    command = re.search(r"Replay: (.*)", shell("pytest").stdout)[1]
    again, fixed = shell(command), shell(f"FIXED=1 {command}")
    assert again.returncode == 1 and "no seven" in again.stdout
    assert fixed.returncode == 0, fixed.stdout
    assert "no seven: held in" in shell("FIXED=1 pytest").stdout
