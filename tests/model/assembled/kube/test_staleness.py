"""Kubernetes 1.36: a controller waits until its caches show its own writes (KEP-5647).

kubernetes/kubernetes#129795: after five minutes without an event a ReplicaSet's expectations are
given up, and its pods are made a second time.
"""

from __future__ import annotations

from random import Random

import pytest
from attrs import evolve

from wavetank.core.defects.bank import defect_named
from wavetank.core.extensions import lookup_invariant
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.model.client.observed import ReconcileRan
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.failures import BreakWatch, Crash
from wavetank.model.cluster.process_actions import CatchUp, Relist, Restart
from wavetank.model.cluster.servers import Reconnect
from wavetank.model.interface import Action
from wavetank.search.walks.random_walk import generate_episodes

SETS = "replicaset-controller"
SILENCE = (
    *(CatchUp("deployment-controller"), CatchUp(SETS), PassTime(310)),
    *(BreakWatch(f"{SETS}/Pod"), CatchUp(SETS)),
)
"""The pods are created. Five minutes later the controller is sent its own status update only."""


def state_and_reconcile_notes(
    config: KubeConfig, *actions: Action
) -> tuple[ControlPlane, list[str]]:
    """The state after these actions, and what the controller has come to at each key."""
    plane, notes = KUBE.start(config), []
    for action in actions:
        moved = KUBE.step(plane, action)
        plane = moved.state
        notes += [e.note for e in moved.observed if isinstance(e, ReconcileRan)]
    return plane, notes


def pod_count(plane: ControlPlane) -> int:
    return len(plane.objects("Pod"))


def test_pods_are_created_twice_without_the_staleness_guard() -> None:
    plane, _ = state_and_reconcile_notes(
        KubeConfig(stale_controller_consistency=False), *SILENCE, CatchUp(SETS)
    )
    assert pod_count(plane) > 3


def test_the_expiry_of_expectations_requeues_nothing() -> None:
    plane, _ = state_and_reconcile_notes(
        KubeConfig(stale_controller_consistency=False), *SILENCE[:3]
    )
    assert (plane.processes[SETS].queue, plane.processes[SETS].later) == ((), ())


def test_staleness_guard_skips_the_reconcile_and_gives_the_reason() -> None:
    plane, notes = state_and_reconcile_notes(KubeConfig(), *SILENCE)
    assert pod_count(plane) == 3
    assert notes[-1] == (
        "skipped because its Pod cache is at resourceVersion 9, behind its own write at 14"
    )


def test_reconcile_resumes_once_the_cache_shows_its_own_writes() -> None:
    plane, _ = state_and_reconcile_notes(KubeConfig(), *SILENCE)
    plane = KUBE.step(plane, Relist(f"{SETS}/Pod")).state
    moved = KUBE.step(plane, CatchUp(SETS))
    assert [e.note for e in moved.observed if isinstance(e, ReconcileRan)] == [
        "its cache showed 3 of 3 desired pods"
    ]


def test_staleness_guard_loses_its_state_on_restart() -> None:
    """kubernetes/kubernetes#59848: a list may be from an API server that is behind."""
    config = KubeConfig(api_servers=2)
    made, _ = state_and_reconcile_notes(config, *SILENCE[:2])
    other = next(name for name in made.servers if made.connections[SETS] != name)
    assert made.is_behind(other)
    plane, _ = state_and_reconcile_notes(
        config, *SILENCE[:2], Reconnect(SETS, other), Crash(SETS), Restart(SETS)
    )
    assert pod_count(plane) == 3 and not plane.processes[SETS].written


@pytest.mark.slow
@pytest.mark.parametrize("is_on", [False, True])
def test_hunt_finds_surplus_pods_only_without_the_staleness_guard(is_on: bool) -> None:
    known = lookup_invariant(KUBE, "replicaset_creates_no_surplus_despite_cache_lag")
    config = evolve(defect_named("B2").config, stale_controller_consistency=is_on)
    found, steps = 0, 0
    for run in generate_episodes(KUBE, config, Checker.of(KUBE, (known,)), Random(0)):
        found += bool(run.findings)
        steps += len(run.actions) - run.inherited
        if found or steps > 3000:
            break
    assert found == (0 if is_on else 1)
