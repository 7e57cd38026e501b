"""Each rule about a StatefulSet or DaemonSet sync holds, and detects a fault in its controller."""

import pytest

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import invariants_for, lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import DEFAULT_CONTROLLERS, KUBE, kube_model
from wavetank.model.controllers.stateful_set.controller import (
    STATEFUL_SET_CONTROLLER,
    STATEFUL_SET_CONTROLLER_1_20,
)
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.scenarios.player import ScenarioPlayer

STATEFUL, DAEMON = {"subject": "stateful_set"}, {"subject": "daemon_set"}
CLAIMS = {"subject": "stateful_set_claims", "web.whenScaled": "Delete"}
UPDATE = "settle; roll_out web:2; settle"

FAULTS = {
    "statefulset_creates_pod_from_correct_revision": (
        STATEFUL | {"web.partition": 1},
        f"{UPDATE}; delete_pod False; settle",
        (
            "stateful_set.controller",
            "_create_pod",
            "(version.data",
            "(sync.versions.wanted.data",
        ),
        "with other spec than the template",
    ),
    "statefulset_deletes_only_unwanted_pods": (
        CLAIMS,
        "settle; scale web 0; settle",
        ("stateful_set.controller", "_transfer_claims_to_pod", "condemned=True", "condemned=False"),
        "the retention policy has not been applied",
    ),
    "statefulset_pvc_matches_claim_template": (
        CLAIMS,
        "work 10",
        ("stateful_set.claims", "build_pod_claims", ".update(spec.selector.match_labels)", ""),
        "other labels than its template",
    ),
    "statefulset_sync_performs_all_due_pod_changes": (
        STATEFUL | {"web.parallel": True, "web.replicas": 2},
        "work 20",
        ("stateful_set.controller", "_run_for_all", "sync.in_order and stopped", "stopped"),
        "does not create pod default/web-1",
    ),
    "controllerrevision_created_once_per_template": (
        DAEMON,
        UPDATE,
        ("revisions", "sync_revision_history", "revision + 1", "revision"),
        "with revision=1; expected 2",
    ),
    "controllerrevisions_pruned_to_history_limit": (
        DAEMON | {"web.historyLimit": 0, "web.onDelete": True},
        UPDATE,
        ("revisions", "truncate_history", "*live, ", ""),
        "although that revision is in use",
    ),
    "statefulset_and_daemonset_adopt_by_selector": (
        {"subject": "stateful_set_adoption", "orphans": "web-1-0"},
        "work 20",
        ("stateful_set.members", "is_member", 'rpartition("-")[0]', 'partition("-")[0]'),
        "to adopt it",
    ),
    "daemonset_creates_pod_only_where_needed": (
        DAEMON,
        "work 10",
        (
            "daemon_set.nodes",
            "with_daemon_tolerations",
            'spec.rest.get("hostNetwork") is True',
            "True",
        ),
        "with other tolerations",
    ),
    "daemonset_deletes_only_unwanted_pods": (
        DAEMON | {"web.surge": True},
        UPDATE,
        (
            "daemon_set.planning",
            "surplus_pods_on_node",
            "is_available(new[0], seconds, now)",
            "True",
        ),
        "although it should keep running",
    ),
    "daemonset_sync_creates_and_deletes_all_due_pods": (
        DAEMON | {"nodes.zones": "aa", "web.limit": 2},
        UPDATE,
        ("daemon_set.planning", "plan_rolling_update", "is_up, max_unavailable)", "is_up, 1)"),
        "although the update's limits allow it",
    ),
    "daemonset_sets_and_awaits_expectations": (
        DAEMON,
        UPDATE,
        ("daemon_set.controller", "_sync_nodes", ", gone=gone", ""),
        "without expecting to observe the result",
    ),
    "daemonset_enqueued_on_node_eligibility_change": (
        {"subject": "daemon_set_nodes", "nodes.taints": "NoExecute"},
        "settle; taint_node n1; settle",
        ("daemon_set.controller", "_daemon_sets_for_node_event", "not may_stay or ", ""),
        "does not enqueue DaemonSet default/web",
    ),
    "statefulset_and_daemonset_sync_updates_status": (
        DAEMON,
        "at daemonset-controller:Create:Pod; refuse_write; settle",
        ("daemon_set.controller", "reconcile", "if status !=", "if not failed and status !="),
        "with status.desiredNumberScheduled=0",
    ),
    "statefulset_and_daemonset_requeue_on_error": (
        STATEFUL | {"web.minReadySeconds": 10},
        "settle",
        ("stateful_set.controller", "_sync_stateful_set", "Reconciled(wait,", "Reconciled(None,"),
        "does not requeue the key within 10 s",
    ),
}


def play(invariant, recipe, script, model=KUBE, *, has_gate=False):
    cluster = build_cluster(recipe)
    gates = FrozenMap({"MaxUnavailableStatefulSet": True} if has_gate else {})
    config = evolve(cluster.config, feature_gates=gates)
    player = ScenarioPlayer(Run(model, config, Checker.of(model, [invariant])), cluster)
    for command in script.split("; "):
        player.play(command)
    return player.run


@pytest.mark.slow
@pytest.mark.parametrize("name", FAULTS)
def test_a_planted_fault_is_detected(name):
    recipe, script, (module, *edit), expected = FAULTS[name]
    invariant = lookup_invariant(KUBE, name)
    assert not play(invariant, recipe, script).findings
    with apply_edits([SourceEdit(f"wavetank.model.controllers.{module}", *edit)]):
        (finding,) = play(invariant, recipe, script).findings
    assert expected in finding.evidence[0]


C1, C11 = (
    "statefulset_ordered_recovers_from_bad_template",
    "statefulset_parallel_recovers_from_bad_template",
)


def is_stuck(name, hunted, *, parallel, model=KUBE, has_gate=True):
    (invariant,) = (each for each in invariants_for(KUBE, hunted) if each.name == name)
    recipe = STATEFUL | {"web.pod.image": "web:bad", "web.parallel": parallel}
    run = play(invariant, recipe, "settle; roll_out web:1; settle", model, has_gate=has_gate)
    run.settle()
    return bool(run.findings)


@pytest.mark.slow
def test_each_policy_has_its_own_anomaly_for_a_broken_pod():
    assert is_stuck(C11, "C11", parallel=True)
    assert not is_stuck(C11, "", parallel=True)
    assert not is_stuck(C1, "C1", parallel=True)
    assert not is_stuck(C11, "C11", parallel=False)


def test_the_controller_of_1_20_replaces_a_broken_parallel_pod():
    model = kube_model(
        stock=[
            STATEFUL_SET_CONTROLLER_1_20 if c is STATEFUL_SET_CONTROLLER else c
            for c in DEFAULT_CONTROLLERS
        ]
    )
    assert not is_stuck(C11, "C11", parallel=True, model=model)


@pytest.mark.slow
def test_without_the_gate_a_parallel_set_must_replace_a_broken_pod():
    assert not is_stuck(C11, "C11", parallel=True, has_gate=False)
    assert not is_stuck("statefulset_converges", "", parallel=True, has_gate=False)
    module = "wavetank.model.controllers.stateful_set.controller"
    with apply_edits([SourceEdit(module, "_has_max_unavailable_gate", ", False)", ", True)")]):
        assert is_stuck("statefulset_converges", "", parallel=True, has_gate=False)
