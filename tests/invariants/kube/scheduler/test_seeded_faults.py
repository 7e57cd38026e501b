"""Faults planted in the scheduler and the volume controllers, each on a small generated cluster."""

from random import Random

import pytest

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import lookup_invariant
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import Scenario

TWO_LARGE_PODS = {"subject": "node_capacity", "p1.cpu": "2", "p2.cpu": "2"}
PREEMPTOR = {"subject": "preemption", "p1.start": "n1", "p2.priority": "high", "p2.start": "later"}
WAITING_CLAIM = {"subject": "volume_scheduling", "storage.waits": True}

FAULTS = {
    "scheduler_requeues_pod_once_it_fits": (
        ("scheduler.queueing_hints", "node_filter_hint", "now and not was", "False"),
        {"subject": "node_selection", "nodes.n1": "cordoned"},
        "settle; uncordon",
    ),
    "scheduler_picks_nominated_or_top_scoring_node": (
        ("scheduler.node_selection", "select_node", "max(totals)", "min(totals)"),
        {"subject": "node_scoring", "nodes.n1": "avoided"},
        "",
    ),
    "scheduler_backs_off_exponentially": (
        (
            "scheduler.binding",
            "handle_binding_failure",
            "remaining_backoff_seconds(memory, key, latest.now)",
            "None",
        ),
        TWO_LARGE_PODS,
        "at scheduler:Bind:Pod; refuse_write",
    ),
    "scheduler_assumes_pod_until_binding_resolves": (
        ("scheduler.cache", "assumed_pod_expired", "return False", "return True"),
        TWO_LARGE_PODS,
        "",
    ),
    "unschedulable_pod_preempts_or_loses_nomination": (
        ("scheduler.preemption", "PreemptionEvaluator.is_eligible", '== "Never"', '== "never"'),
        PREEMPTOR | {"p2.priority": "polite"},
        "settle; apply p2",
    ),
    "preemption_marks_and_deletes_exactly_victims": (
        ("scheduler.preemption_executor", "execute_preemption", "if failures", "if False"),
        PREEMPTOR,
        "settle; apply p2; at scheduler:Delete:Pod; refuse_write",
    ),
    "scheduler_volume_binding_wait_ends": (
        ("scheduler.queue", "pods_to_requeue", "list(waiting_pods(memory))", "[]"),
        WAITING_CLAIM,
        "hold persistentvolume-binder-controller; settle",
    ),
    "volume_force_detaches_after_six_minutes": (
        ("controllers.attach_detach", "may_detach", "seconds >= MAX_WAIT_FOR_UNMOUNT", "True"),
        {"subject": "volume_failover", "p2.start": "later"},
        "settle; wait 1; cut_node n1; jump 60; delete_pod p1 True; settle",
    ),
    "storage_protection_finalizer_kept_while_in_use": (
        (
            "controllers.volume_protection",
            "_sync_protection_finalizer",
            "elif is_used",
            "elif False",
        ),
        WAITING_CLAIM | {"plane.protection": True},
        "settle; delete_object c1",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", FAULTS)
def test_the_invariant_detects_the_fault_and_holds_without_it(name):
    (module, *edit), recipe, script = FAULTS[name]
    scenario = Scenario(recipe, tuple(filter(None, script.split("; "))))
    search = ScenarioSearch(Checker.of(KUBE, [lookup_invariant(KUBE, name)]), Random(0))
    assert not search.play(scenario).run.findings
    with apply_edits([SourceEdit(f"wavetank.model.{module}", *edit)]):
        assert [each.invariant.name for each in search.play(scenario).run.findings][:1] == [name]
