"""Each invariant of the kubelet and the node controllers detects a fault planted in the model."""

import pytest

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.scenarios.player import ScenarioPlayer

POD = {"subject": "pod_lifecycle"}
CROWDED = {"subject": "kubelet_admission", "b.cpu": "600m", "a.cpu": "600m"}
NODES = {"subject": "unreachable_nodes", "nodes.gracePeriod": 20, "nodes.cordonTaint": True}
REBOOT = "crash_node n1; release; settle"


def evidence(name, recipe, script):
    cluster = build_cluster(recipe)
    run = Run(KUBE, cluster.config, Checker.of(KUBE, [lookup_invariant(KUBE, name)]))
    player = ScenarioPlayer(run, cluster)
    for command in script.split("; "):
        player.play(command)
    return " ".join(line for finding in run.findings or run.settle() for line in finding.evidence)


FAULTS = {
    "kubelet_rejects_only_pods_that_do_not_fit": (
        {"subject": "kubelet_admission", "initialPods": 2, "b.cpu": "1100m", "c.cpu": "20m"},
        "settle",
        ("kubelet.admission", "admit_pods_on_startup", "rejected[pod.metadata.uid] = reason",
         ("rejected[pod.metadata.uid] = reason; admitted = "
"admitted.with_pod(_placeholder_sandbox(pod))")),
        "rejects pod default/c",
    ),
    "kubelet_admission_is_final_and_oldest_first": (
        CROWDED,
        "settle; wait 1; crash_node n1; apply default/a; settle; release; settle",
        ("kubelet.admission", "admit_pods_on_startup",
         "admitted = admitted.with_pod(_placeholder_sandbox(pod))", "pass"),
        "starts pod default/a",
    ),
    "kubelet_admission_checks_labels_and_requests": (
        {"subject": "kubelet_admission", "b.requires": "selector"},
        "settle",
        ("kubelet.admission", "admission_rejection_reason",
         "matches_required_node_affinity(pod, node)", "True"),
        "labels do not satisfy",
    ),
    "pod_terminal_only_after_containers_stop": (
        POD | {"finalizer": True},
        "settle; delete_pod False; settle",
        ("kubelet.status",
         "_with_terminal_phase", '"Succeeded" if succeeded else "Failed"', '"Succeeded"'),
        "the exit codes are",
    ),
    "kubelet_synced_pod_matches_stored_pod": (
        POD | {"finalizer": True},
        ("settle; hold stop_container; delete_pod True; settle; "
         "at kubelet:UpdateStatus:Pod; refuse_write; settle; wait 1"),
        ("kubelet.termination", "terminate_deleted_pod", "written.code >= 500", "False"),
        "is Running in the store and does not run",
    ),
    "kubelet_keeps_pod_history_across_reboot": (
        POD | {"init": "i"},
        f"settle; {REBOOT}",
        ("kubelet.starting", "restore_container_from_status", 'run.stage == "init"', "False"),
        "does not run again",
    ),
    "probe_kills_only_at_failure_threshold": (
        {"subject": "container_probes", "liveness": True},
        "work 12",
        ("kubelet.probes", "evaluate_probes", " if not succeeded]", "]"),
        "has not reached its failureThreshold",
    ),
    "kubelet_deletes_only_outdated_mirror_pods": (
        {"subject": "static_pods", "other": "static-n1"},
        "settle",
        ("kubelet.static_pods", "is_mirror_outdated", "is_another or ", ""),
        "keeps an outdated mirror pod",
    ),
    "kubelet_sync_starts_container_with_dependencies": (
        {"subject": "pod_references", "ConfigMap.optional": True, "ConfigMap.state": "missing"},
        "settle",
        ("kubelet.references", "resolve_references", "elif not each.optional:", "else:"),
        "is waiting",
    ),
    "node_controllers_change_only_own_taints": (
        NODES,
        "settle; cordon n1; settle",
        ("controllers.node_lifecycle", "desired_node_taints",
         "taint.key not in _MANAGED_TAINT_KEYS or ", ""),
        "changes the taint node.kubernetes.io/unschedulable",
    ),
    "status_writers_preserve_foreign_fields": (
        NODES,
        "settle; hold node-life*/Pod; container_crashes; settle; cut_node n1; jump 60",
        ("controllers.node_lifecycle", "_mark_unresponsive_nodes", "yield view.update_status(\n",
         "from wavetank.model.apiserver.requests import UpdateStatus; yield UpdateStatus(\n"),
        "overwrites the status that the kubelet reported",
    ),
    "podgc_pass_deletes_all_collectable_pods": (
        {"subject": "pod_garbage_collection", "nodes.threshold": 1, "pods": 2}
        | {"b.policy": "Never", "c.policy": "Never"},
        "settle; wait 2",
        ("controllers.pod_gc", "excess_terminated_pods", " - most", " * (len(ended) > 1)"),
        "keeps 0 of 2 terminated pods",
    ),
}  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("name", FAULTS)
def test_a_planted_fault_is_detected(name):
    recipe, script, (module, *edit), expected = FAULTS[name]
    assert evidence(name, recipe, script) == ""
    with apply_edits([SourceEdit(f"wavetank.model.{module}", *edit)]):
        assert expected in evidence(name, recipe, script)
