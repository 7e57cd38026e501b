"""A workload that a bit flip makes create pods without end costs few steps."""

import pytest

from wavetank.core.extensions import invariants_for
from wavetank.core.runs.fair_schedule import FairSchedule
from wavetank.core.runs.run import Run
from wavetank.core.runs.runaways import is_runaway
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Kind
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.corruption import FlipBit

pytestmark = pytest.mark.slow

FEW_OBJECTS = 100


def after_flip(kind, field):
    """Return the run 20 s after the flip. It checks the liveness invariants."""
    liveness = (each for each in invariants_for(KUBE) if each.kind is Kind.EVENTUALLY)
    run = Run(KUBE, KubeConfig(warm_up=8, faults={"flip_bit": 1}), Checker.of(KUBE, liveness))
    (obj,) = run.state.objects(kind)
    run.follow([FlipBit(f"{kind} default/{obj.metadata.name}", field)])
    for action in FairSchedule(KUBE, lambda: run.state).run_for(20):
        run.follow([action])
    return run


@pytest.mark.costly
def test_time_passes_in_a_runaway_and_its_recovery_fails_soon():
    run = after_flip("ReplicaSet", "spec.selector.match_labels.app")
    assert is_runaway(run.state)
    assert run.settle()
    assert run.recovery.verdict == "not_reached"
    assert len(run.recovery.state.store.keys) < FEW_OBJECTS


def test_a_cluster_that_replaces_what_a_flip_has_released_is_no_runaway():
    run = after_flip("ReplicaSet", "metadata.labels.app")
    assert len(run.state.objects("Pod")) == 6
    assert not is_runaway(run.state)
