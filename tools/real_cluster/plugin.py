"""The pytest plugin whose ``tank_simulation`` starts a new real cluster for each test."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from tools.real_cluster.behaviours import Behaviours
from tools.real_cluster.cluster import RealCluster
from tools.real_cluster.manifests import check_supported, initial_objects
from tools.real_cluster.simulation import RealSimulation
from tools.real_cluster.unsupported import unsupported
from wavetank import ControlPlaneConfig
from wavetank.stateful import KubeMachine

_SIMULATION = pytest.StashKey[RealSimulation]()

_NEUTRAL_OPTIONS = {"machine": KubeMachine, "faults": {}, "control_plane": ControlPlaneConfig()}
"""With these values, the options ask for nothing that the real cluster lacks."""

_IGNORED_OPTIONS = ("check_model", "only_invariants", "skip_invariants", "fix_seconds")
"""They do not change what happens in a cluster."""


class RealClusterPlugin:
    """Replaces the fixture, and lets only a test that has used a real cluster pass."""

    def __init__(self, programs: Path) -> None:
        self._programs = programs

    @pytest.hookimpl(trylast=True)
    def pytest_configure(self, config: pytest.Config) -> None:
        config.pluginmanager.register(_Fixtures(self._programs))  # the last fixture of a name wins

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        if not isinstance(item, pytest.Function) or "tank_simulation" not in item.fixturenames:
            unsupported("a test without tank_simulation")
        if hasattr(item.function, "expected_warning"):  # tests/conformance_list/results.py
            unsupported("wavetank's warnings")

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Generator[None]:
        try:
            yield
        finally:
            if _SIMULATION in item.stash:
                item.stash[_SIMULATION].check_cluster()
        if _SIMULATION not in item.stash:
            unsupported("a test that starts no real cluster")


class _Fixtures:
    def __init__(self, programs: Path) -> None:
        self._programs = programs

    @pytest.fixture
    def tank_simulation(self, request: pytest.FixtureRequest) -> Iterator[Callable[..., Any]]:
        """Start a real cluster, with the arguments of wavetank's fixture."""

        def start(
            manifests: Any = None,
            *,
            start_converged: bool = True,
            behaviours: Any = None,
            durations: Any = None,
            config: Any = None,
            **options: Any,
        ) -> RealSimulation:
            if _SIMULATION in request.node.stash:
                unsupported("two clusters in one test")
            for name, value in options.items():
                if name not in _IGNORED_OPTIONS and value != _NEUTRAL_OPTIONS.get(name):
                    unsupported(f"the option {name}={value!r:.60}")
            declared = Behaviours(behaviours or {}, durations or {}, config)
            objects = initial_objects(request.node, manifests)
            check_supported(objects)
            cluster = RealCluster(self._programs, declared, stack)
            has_hosts = "control_plane" in options
            simulation = RealSimulation(cluster, request.path, has_hosts=has_hosts)
            request.node.stash[_SIMULATION] = simulation
            simulation.populate(objects, start_converged)
            return simulation

        with ExitStack() as stack:
            yield start
