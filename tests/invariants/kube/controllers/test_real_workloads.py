"""The guarantees for real workload controllers hold on the model's, and catch faults in them."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from attrs import evolve

from wavetank.core.defects.bank import put_back
from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit
from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.invariants.kube.oracle.stale_reads import (
    ControllerWrite,
    versions_replaced_during_syncs,
)
from wavetank.model.assembled.kube import KUBE
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.scenarios.player import ScenarioPlayer

TWO_PODS = {"subject": "job", "work.parallelism": 2, "work.completions": 3}
ORDERED = {"subject": "stateful_set", "web.replicas": 2}
DUE = lookup_invariant(KUBE, "job_and_statefulset_create_only_pods_that_are_due")


def play_script(recipe, script, *invariants):
    cluster = build_cluster(recipe)
    checked = [evolve(each, needs=lambda plane: True) for each in invariants]
    run = Run(KUBE, cluster.config, Checker.of(KUBE, checked))
    player = ScenarioPlayer(run, cluster)
    for command in ("hold finish_container", *script.split("; ")):
        player.play(command)
    return run


@pytest.mark.slow
@pytest.mark.parametrize(
    ("invariant", "recipe", "script", "edit"),
    [
        (DUE, TWO_PODS, "settle", ("job.pods", "missing_pod_count", " - len(of.active)", "")),
        (
            DUE,
            ORDERED,
            "settle",
            ("stateful_set.controller", "_run_for_all", "sync.in_order", "False"),
        ),
        (
            lookup_invariant(KUBE, "job_reports_its_active_pods"),
            TWO_PODS,
            "settle; container_crashes; settle",
            ("job.controller", "manage_and_track_pods", "as_of_1_34 and ", ""),
        ),
    ],
)
def test_wrong_write_is_detected(invariant, recipe, script, edit):
    edits = (SourceEdit(f"wavetank.model.controllers.{edit[0]}", *edit[1:]),)
    defect = Defect(id="X1", name="x", title="x", source="x", model="kube", breaks=(), edits=edits)
    for context, is_violated in ((nullcontext(), False), (put_back(defect), True)):
        with context:
            assert bool(play_script(recipe, script, invariant).findings) is is_violated


@pytest.mark.parametrize(
    ("invariant", "recipe", "process"),
    [
        (lookup_invariant(KUBE, "job_status_converges"), TWO_PODS, "job-controller"),
        (
            lookup_invariant(KUBE, "daemonset_status_converges"),
            {"subject": "daemon_set"},
            "daemonset-controller",
        ),
    ],
)
def test_stale_status_is_detected(invariant, recipe, process):
    def evidence(script):
        plane = play_script(recipe, script).state
        plane = evolve(plane, config=evolve(plane.config, real_components=(process,)))
        return list(invariant.check(plane, frozenset()))

    assert not evidence("settle")
    frozen = f"at {process}:UpdateStatus:*; delay; settle"
    assert "reports status." in evidence(frozen)[0]


def test_deleted_pod_may_have_been_chosen_from_a_stale_cache():
    plane = play_script(
        TWO_PODS, "at job-controller:Create:Pod; hold job-controller/Pod; settle"
    ).state
    key, by = "default/work-1", "job-controller"
    deleted = ((by, plane.clock, key),)
    own, other = (SimpleNamespace(by=by, key=each) for each in (key, "default/work-2"))
    assert None in ControllerWrite(plane, own, (), deleted).versions("Pod", key).each
    assert None not in ControllerWrite(plane, other, (), deleted).versions("Pod", key).each


@pytest.mark.parametrize("real", [(), ("job-controller",)])
def test_only_a_real_controller_may_lag_behind_a_burst_of_events(real):
    plane = play_script(TWO_PODS, "settle").state
    plane = evolve(plane, config=evolve(plane.config, real_components=real))
    event = SimpleNamespace(kind="Pod", key="default/work-1", old="old")
    seen = SimpleNamespace(process="job-controller", events=(event,))
    replaced = versions_replaced_during_syncs.fold((), plane, seen, plane)
    later = evolve(plane, clock=plane.clock + 1)
    for now, count in (plane, 2), (later, 1):
        again = versions_replaced_during_syncs.fold(replaced, now, seen, now)
        assert [each[3] for each in again].count("old") == count * len(real)
