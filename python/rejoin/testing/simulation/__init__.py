"""Runs an application on simulated nodes, in virtual time (docs/how-to/simulate-python.md).

The pytest fixture is in `rejoin.testing.plugin`.
"""

from rejoin.testing.simulation._campaign import simulate
from rejoin.testing.simulation._results import Property, Report, SimulationFailed
from rejoin.testing.simulation._scheduler import NotSimulated
from rejoin.testing.simulation._simulation import Simulation, Step

__all__ = [
    "NotSimulated",
    "Property",
    "Report",
    "Simulation",
    "SimulationFailed",
    "Step",
    "simulate",
]
