"""A compound action that violates an invariant names the small step at which it does."""

import pytest
from attrs import evolve

from tests.search.explore.questions import invariant
from wavetank.core.traces.trace import Trace
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.process_actions import CatchUp, Reconcile, Send
from wavetank.report.terminal import format_counterexample

CONTROLLER = "deployment-controller"


def no_replica_sets(plane):
    return ["there is one"] if plane.objects("ReplicaSet") else []


@pytest.mark.slow
def test_only_a_compound_action_names_its_small_step(monkeypatch):
    known = (invariant(no_replica_sets, of="kube"),)
    for lookup in ("invariants_for", "invariants_named"):
        monkeypatch.setattr(f"wavetank.core.traces.replay.{lookup}", lambda *_: known)
    trace = Trace("kube", KubeConfig(), (CatchUp(CONTROLLER),), "no_replica_sets", ("one",))
    (line,) = (each for each in format_counterexample(trace) if "small step" in each)
    assert f"the API server handles the request from {CONTROLLER}: create ReplicaSet" in line
    small = evolve(trace, actions=(Reconcile(CONTROLLER), Send(CONTROLLER)))
    story = "\n".join(format_counterexample(small))
    assert "2. the API server handles" in story
    assert "small step" not in story
