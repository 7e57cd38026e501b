"""The shipped seeds resize pods, and the invariants notice faults in the handling of resizes."""

from random import Random

import pytest

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import invariants_for
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import shipped_seeds

FAULTS = {
    "a sidecar's resize is dropped": (
        "pod_resize",
        (
            "api.pod_resize",
            "apply_pod_resize",
            "old_spec.init_containers, spec.init",
            "old_spec.init_containers, old_spec.init",
        ),
        "pod_resize_is_stored_in_spec",
    ),
    "a shrink counts before the kubelet has seen it": (
        "scheduled_resize",
        ("api.pod_resize", "apply_pod_resize", "allocated_spec(pod)", "spec"),
        "pod_downsize_keeps_allocation_until_kubelet_acts",
    ),
    "a resize is allocated without room": (
        "pod_resize",
        (
            "kubelet.resize",
            "attempt_resize",
            "not insufficient_resource(",
            "True or insufficient_resource(",
        ),
        "kubelet_running_pods_fit_allocatable",
    ),
    "a deferred resize is never retried": (
        "pod_resize",
        ("kubelet.kubelet", "sync_running_pod", "sandbox.resize == DEFERRED", "False"),
        "controller_requeues_time_based_work",
    ),
    "an undone resize stays pending": (
        "pod_resize",
        ("kubelet.resize", "attempt_resize", " and not was_resized", ""),
        "pod_resize_completes_or_reports_pending",
    ),
    "a restarted kubelet admits the desired size": (
        "pod_resize",
        ("kubelet.admission", "admission_rejection_reason", "allocated_spec(pod)", "pod.spec"),
        "kubelet_rejects_only_pods_that_do_not_fit",
    ),
    "a sidecar's pending resize counts as allocated": (
        "pod_resize",
        (
            "api.resize_resources",
            "with_allocated_resources",
            "listed(status.init_container_statuses)",
            "status.init_container_statuses",
        ),
        "pod_downsize_keeps_allocation_until_kubelet_acts",
    ),
    "a pod that shrinks wakes no pending pod": (
        "scheduled_resize",
        (
            "scheduler.queueing_hints",
            "node_resources_hint",
            "does_pod_free_resources(pod, event) or _has_less_of_any_resource(",
            "does_pod_free_resources(pod, event) or False and _has_less_of_any_resource(",
        ),
        "scheduler_requeues_pod_once_it_fits",
    ),
    "the scheduler counts only the spec": (
        "scheduled_resize",
        ("scheduler.snapshot", "pod_requests", "effective_resource_spec(pod)", "pod.spec"),
        "scheduler_requeues_pod_once_it_fits",
    ),
    "an infeasible resize holds capacity": (
        "scheduled_resize",
        (
            "api.resize_resources",
            "effective_resource_spec",
            "pending.reason == INFEASIBLE",
            "False",
        ),
        "scheduler_requeues_pod_once_it_fits",
    ),
    "a resize is not charged": (
        "quota_resize",
        (
            "apiserver.admission.quota",
            "_may_increase_usage",
            "(CREATE, RESIZE_SUBRESOURCE)",
            "(CREATE,)",
        ),
        "quota_admission_charges_exact_usage_delta",
    ),
    "a quota is not replenished after a shrink": (
        "quota_resize",
        ("controllers.resource_quota", "_keys_for_event", " or _changes_pod_usage(event)", ""),
        "quota_enqueued_on_spec_change_or_freed_usage",
    ),
    "a quota ignores the limits that a pod still has": (
        "quota_resize",
        ("api.resize_resources", "_spec_with_max_resources", ", limits=limits", ""),
        "quota_status_matches_cache",
    ),
    "an autoscaler takes all pods to be of one size": (
        "autoscaler_resize",
        (
            "controllers.autoscaling.replicas",
            "replicas_for_utilization",
            "sum(requests[name] for",
            "sum(max(requests.values()) for",
        ),
        "hpa_replicas_match_metrics",
    ),
}
"""By fault: the subject whose seeds reveal it, the model's edit, and the violated invariant."""


@pytest.mark.slow
@pytest.mark.parametrize("fault", FAULTS)
def test_a_fault_in_resize_handling_is_noticed(fault):
    subject, (module, *edit), invariant = FAULTS[fault]
    seeds = [each for each in shipped_seeds() if each.recipe.get("subject") == subject]
    named = [each for each in invariants_for(KUBE, "") if each.name == invariant]
    with apply_edits([SourceEdit(f"wavetank.model.{module}", *edit)]):
        search = ScenarioSearch(Checker.of(KUBE, named), Random(0))
        findings = (each for seed in seeds for each in search.play(seed).run.findings)
        assert next((each.invariant.name for each in findings), None) == invariant
