"""The shipped seeds resize pods, and the invariants notice faults in the handling of resizes."""

from random import Random

import pytest

from wavetank.defects.source_edit import SourceEdit, apply_edits
from wavetank.extensions import invariants_for
from wavetank.invariants.checker import Checker
from wavetank.model.worlds.kube import KUBE
from wavetank.scenarios.search import ScenarioSearch
from wavetank.scenarios.seed_corpus import shipped_seeds

CHECKER = Checker.of(KUBE, invariants_for(KUBE, ""))

FAULTS = {
    "a sidecar's resize is dropped": (
        "pod_resize",
        (
            "api.resizing",
            "resized",
            "old_spec.init_containers, spec.init",
            "old_spec.init_containers, old_spec.init",
        ),
        "an_acknowledged_resize_is_in_the_spec",
    ),
    "a shrink counts before the kubelet has seen it": (
        "scheduled_resize",
        ("api.resizing", "resized", "status=status,", ""),
        "a_resize_frees_nothing_before_the_kubelet_acts",
    ),
    "a resize is allocated without room": (
        "pod_resize",
        ("kubelet.resize", "after_resize", "not lacking(", "True or lacking("),
        "a_machine_has_what_it_promises",
    ),
    "a deferred resize is never retried": (
        "pod_resize",
        ("kubelet.kubelet", "keep_running", "sandbox.resize == DEFERRED", "False"),
        "pending_work_is_queued_in_time",
    ),
    "an undone resize stays pending": (
        "pod_resize",
        ("kubelet.resize", "after_resize", " and not was_resized", ""),
        "resizes_complete_or_are_pending",
    ),
    "a restarted kubelet admits the desired size": (
        "pod_resize",
        ("kubelet.admission", "admission_refusal", "allocated_spec(pod)", "pod.spec"),
        "kubelets_refuse_what_does_not_fit",
    ),
    "a sidecar's pending resize counts as allocated": (
        "pod_resize",
        (
            "api.pod_sizes",
            "with_sizes",
            "listed(status.init_container_statuses)",
            "status.init_container_statuses",
        ),
        "a_resize_frees_nothing_before_the_kubelet_acts",
    ),
    "a pod that shrinks wakes no pending pod": (
        "scheduled_resize",
        (
            "scheduler.hints",
            "room_grows",
            "a_pod_leaves(pod, event) or _is_less(",
            "a_pod_leaves(pod, event) or False and _is_less(",
        ),
        "a_pod_that_fits_again_is_requeued",
    ),
    "the scheduler counts only the spec": (
        "scheduled_resize",
        ("scheduler.snapshot", "pod_requests", "counted_spec(pod)", "pod.spec"),
        "a_pod_that_fits_again_is_requeued",
    ),
    "an infeasible resize holds capacity": (
        "scheduled_resize",
        ("api.pod_sizes", "counted_spec", "pending.reason == INFEASIBLE", "False"),
        "a_pod_that_fits_again_is_requeued",
    ),
    "a resize is not charged": (
        "quota_resize",
        ("apiserver.admission.quota", "_may_use_more", "(CREATE, RESIZE)", "(CREATE,)"),
        "admission_charges_what_an_object_adds",
    ),
    "a quota is not replenished after a shrink": (
        "quota_resize",
        ("controllers.resource_quota", "_keys", " or _changes_size(event)", ""),
        "freed_quota_is_recalculated_at_once",
    ),
    "a quota ignores the limits that a pod still has": (
        "quota_resize",
        ("api.pod_sizes", "_combined", ", limits=limits", ""),
        "the_quota_controller_counts_its_cache",
    ),
    "an autoscaler takes all pods to be of one size": (
        "autoscaler_resize",
        (
            "controllers.autoscaling.replicas",
            "for_resource",
            "sum(requests[name] for",
            "sum(max(requests.values()) for",
        ),
        "an_autoscaler_follows_its_metrics",
    ),
}
"""By fault: the subject whose seeds reveal it, the model's edit, and the violated invariant."""


@pytest.mark.parametrize("fault", FAULTS)
def test_a_fault_in_resize_handling_is_noticed(fault):
    subject, (module, *edit), invariant = FAULTS[fault]
    seeds = [each for each in shipped_seeds() if each.recipe.get("subject") == subject]
    with apply_edits([SourceEdit(f"wavetank.model.{module}", *edit)]):
        search = ScenarioSearch(CHECKER, Random(0))
        findings = (each for seed in seeds for each in search.play(seed).run.findings)
        assert next((each.invariant.name for each in findings), None) == invariant
