"""The written seeds of the kubelet and the scheduler expose omitted rules to their invariants."""

from random import Random

import pytest

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import lookup_invariant
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import shipped_seeds

EVERY_NODE = "scheduler_filters_and_scores_every_node"
STATUS = "kubelet_status_write_loses_nothing"

CASES = [
    (
        EVERY_NODE,
        "scheduler/blocked by the node",
        ("filters", "filter_node_resources_fit", 'amount > capacity and name != "pods"', "True"),
    ),
    (
        "scheduler_does_not_requeue_on_status_updates",
        "scheduler/blocked by a bound pod",
        (
            "queueing_hints",
            "volume_availability_hint",
            "does_pod_free_resources(pod, event)",
            'event.type == "ADDED"',
        ),
    ),
    (
        "kubelet_synced_pod_matches_stored_pod",
        "kubelet/grace periods",
        ("termination", "next_containers_to_stop", " or running[-1:]", ""),
    ),
    (
        EVERY_NODE,
        "scheduler/filters and scores",
        ("score_plugins", "normalized_image_name", ':latest"', '"'),
    ),
    (
        EVERY_NODE,
        "scheduler/devices",
        ("devices", "_allocate_request", "max(len(suitable), 1)", "len(suitable)"),
    ),
    (
        EVERY_NODE,
        "scheduler/devices",
        ("devices", "_allocate_request", 'request.get("adminAccess")', "False"),
    ),
    (
        "scheduler_binds_only_to_nodes_passing_filters",
        "scheduler/blocked by an assumed pod",
        ("storage", "_csi_volume_ids", "if name in source", "if False"),
    ),
    (
        "scheduler_cycle_assumes_or_requeues_pod",
        "scheduler/course of a preemption",
        ("preemption_executor", "execute_preemption", ".discard(last[0])", ""),
    ),
    (
        STATUS,
        "kubelet/admission",
        ("status", "with_failed_phase", "reason=reason", "reason=reason, conditions=()"),
    ),
    (
        STATUS,
        "kubelet/back-off",
        ("status", "_container_status", "began, run.finished_at", "began, None"),
    ),
    (
        STATUS,
        "kubelet/resizes",
        ("resize", "with_resize_status", "sandbox.allocated", "desired_resources(pod.spec)"),
    ),
    (
        "kubelet_sync_allocates_resize_if_it_fits",
        "kubelet/resizes",
        ("resize", "attempt_resize", '("cpu", "memory")', '("cpu",)'),
    ),
    (
        "kubelet_leaves_healthy_containers_alone",
        "kubelet/unscripted containers",
        (
            "status_manager",
            "with_readiness_gates",
            "return sandbox\n",
            "return evolve(sandbox, ready_since=now)\n",
        ),
    ),
    (
        "kubelet_sync_refreshes_mounted_config",
        "kubelet/configuration",
        ("references", "refresh_volumes", "if not found.missing and", "if False and"),
    ),
    (
        "kubelet_sync_starts_container_with_dependencies",
        "kubelet/claims",
        (
            "volume_manager",
            "mount_pod_volumes",
            '!= "Bound"',
            '!= "Bound" or response.obj.metadata.deletion_timestamp',
        ),
    ),
    (
        "kubelet_starts_all_due_containers",
        "kubelet/static pods",
        ("kubelet", "sync_pod", "return result", "return None"),
    ),
]


def is_violated(invariant, name):
    (seed,) = (each for each in shipped_seeds() if each.name == name)
    search = ScenarioSearch(Checker.of(KUBE, [lookup_invariant(KUBE, invariant)]), Random(0))
    runs = (search.play(each).run for each in seed.expanded())
    return any(found.invariant.name == invariant for run in runs for found in run.findings)


@pytest.mark.costly
@pytest.mark.parametrize(("invariant", "seed", "edit"), CASES)
def test_an_omitted_rule_violates_its_invariant(invariant, seed, edit):
    assert not is_violated(invariant, seed)
    module = f"wavetank.model.{seed.partition('/')[0]}.{edit[0]}"
    with apply_edits([SourceEdit(module, *edit[1:])]):
        assert is_violated(invariant, seed)
