"""Guarantees of autoscaling, kubelets, lifecycle, quotas and scheduling catch bugs on their own."""

from random import Random

import pytest
from attrs import evolve

from benchmarks.scripted_bugs import judge_script
from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.defects.source_edit import SourceEdit
from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.run import clear_initial_state_cache
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Level
from wavetank.model.assembled.kube import KUBE
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import shipped_seeds

pytestmark = pytest.mark.slow

SCRIPTED_BUGS = {
    "U53690": "hpa_scales_within_its_limits",
    "U99514": "hpa_scales_down_only_with_all_metrics",
    "U47599": "init_containers_complete_before_later_containers_start",
    "U86320": "kubelet_writes_status_only_of_its_own_pods",
    "U115331": "deleted_pods_finish_terminating",
    "U118497": "deleted_pods_finish_terminating",
    "U44058": "cascading_deletion_orphans_no_dependents",
    "U93722": "taint_eviction_respects_tolerations",
    "U115056": "podgc_marks_no_finished_pod_as_disrupted",
    "U130060": "quota_rejects_writes_over_its_limit",
    "U55957": "pod_bindings_satisfy_scheduling_constraints",
    "U87845": "pod_bindings_satisfy_scheduling_constraints",
    "U91168": "pod_bindings_satisfy_scheduling_constraints",
    "U82235": "preemption_violates_pdb_only_as_last_resort",
}

MUTANTS = {
    "kubelet_kills_running_pod_only_after_grace_period": (
        "pod_lifecycle",
        (
            "kubelet.termination",
            "advance_pod_shutdown",
            'now >= deadline or sandbox.state == "stopped"',
            "True",
        ),
    ),
    "init_containers_complete_before_later_containers_start": (
        "pod_lifecycle",
        ("kubelet.containers", "_blocks_later_containers", "run.exit_code != 0", "False"),
    ),
    "terminating_namespace_contents_are_deleted": (
        "namespace_deletion",
        ("controllers.namespace", "delete_all_of_kind", "not is_deleting(obj)", 'kind != "Pod"'),
    ),
    "taint_eviction_respects_tolerations": (
        "taint_eviction",
        ("controllers.taint_eviction", "due_eviction_keys", ">= each.after", ">= each.after // 2"),
    ),
    "preemption_requires_higher_priority_pending_pod": (
        "preemption",
        (
            "scheduler.preemption",
            "PreemptionEvaluator._candidate",
            "self.pod.spec.priority",
            "2**31",
        ),
    ),
    "scheduler_eventually_preempts_for_pending_pod": (
        "preemption",
        ("scheduler.preemption_executor", "try_preemption", "not candidates", "True"),
    ),
    "pod_bindings_satisfy_scheduling_constraints": (
        "volume_scheduling",
        (
            "scheduler.volumes",
            "filter_volume_binding",
            "volume_affinity_matches(each, info.node)",
            "True",
        ),
    ),
}
"""For promises that no scripted bug breaks: the subject of the seeds to play, and a source edit."""


@pytest.mark.parametrize(("bug", "name"), SCRIPTED_BUGS.items())
def test_scripted_bug_violates_the_guarantee_and_the_clean_model_does_not(bug, name):
    guarantee = lookup_invariant(KUBE, name)
    assert guarantee.level is Level.GUARANTEE
    with put_back(defect_named(bug)):
        verdict, findings = judge_script(bug, [guarantee])
    assert (verdict, [each.invariant.name for each in findings]) == ("violated", [name])
    assert judge_script(bug, [guarantee]) == ("held", ())


def test_an_early_scale_down_is_only_a_deviation():
    check = lookup_invariant(KUBE, "hpa_waits_a_stabilization_window_after_start")
    assert check.level is Level.REFERENCE
    with put_back(defect_named("U68831")):
        assert judge_script("U68831", [check])[0] == "violated"
    assert judge_script("U68831", [check]) == ("held", ())


def violations(name, seeds):
    clear_initial_state_cache()
    search = ScenarioSearch(Checker.of(KUBE, [lookup_invariant(KUBE, name)]), Random(0))
    for seed in seeds:
        run = search.play(seed).run
        if [each.invariant.name for each in run.findings] == [name]:
            yield seed


@pytest.mark.parametrize("name", MUTANTS)
def test_mutant_violates_the_guarantee_and_the_clean_model_does_not(name):
    subject, (module, *edit) = MUTANTS[name]
    seeds = [each for each in shipped_seeds() if each.recipe.get("subject") == subject]
    mutant = evolve(defect_named("U44058"), edits=(SourceEdit(f"wavetank.model.{module}", *edit),))
    with put_back(mutant):
        seed = next(violations(name, seeds), None)
    assert seed is not None
    assert not list(violations(name, [seed]))
