from functools import partial

import pytest

from rejoin.testing import simulation


@pytest.fixture
def simulate(tmp_path):
    return partial(simulation.simulate, output=tmp_path / "failure", stall_timeout=300)


@pytest.fixture
def run(simulate):
    """Runs one seed twice, without random faults."""

    def once(application, duration="10m", **options):
        scenario = f'duration = "{duration}"\nbuggify = false'
        return simulate(application, scenario, **({"seeds": 1, "twice": True} | options))

    return once


@pytest.fixture
def failure_of(run):
    def fail(application, **options):
        with pytest.raises(simulation.SimulationFailed) as raised:
            run(application, **options)
        return raised.value

    return fail
