"""Each rule about a StatefulSet or DaemonSet sync holds, and detects a fault in its controller."""

import pytest

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import invariant_named, invariants_for
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE, STOCK, kube_layer
from wavetank.model.controllers.stateful_set.controller import STATEFUL_SET, STATEFUL_SET_1_20
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.scenarios.player import Player

STATEFUL, DAEMON = {"subject": "stateful_set"}, {"subject": "daemon_set"}
CLAIMS = {"subject": "stateful_set_claims", "web.whenScaled": "Delete"}
UPDATE = "settle; roll_out web:2; settle"

FAULTS = {
    "statefulset_creates_pod_from_correct_revision": (
        STATEFUL | {"web.partition": 1},
        f"{UPDATE}; delete_pod False; settle",
        ("stateful_set.controller", "_make", "in(version.data", "in(sync.versions.wanted.data"),
        "with other spec than the template",
    ),
    "statefulset_deletes_only_unwanted_pods": (
        CLAIMS,
        "settle; scale web 0; settle",
        ("stateful_set.controller", "_bequeath", "condemned=True", "condemned=False"),
        "the retention policy has not been applied",
    ),
    "statefulset_pvc_matches_claim_template": (
        CLAIMS,
        "work 10",
        ("stateful_set.claims", "claims_of", ".update(spec.selector.match_labels)", ""),
        "other labels than its template",
    ),
    "statefulset_sync_performs_all_due_pod_changes": (
        STATEFUL | {"web.parallel": True, "web.replicas": 2},
        "work 20",
        ("stateful_set.controller", "_for_all", "sync.in_order and stopped", "stopped"),
        "does not create pod default/web-1",
    ),
    "controllerrevision_created_once_per_template": (
        DAEMON,
        UPDATE,
        ("revisions", "versions_of", "revision + 1", "revision"),
        "with revision=1; expected 2",
    ),
    "controllerrevisions_pruned_to_history_limit": (
        DAEMON | {"web.historyLimit": 0, "web.onDelete": True},
        UPDATE,
        ("revisions", "forget_old", "*live, ", ""),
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
        ("daemon_set.nodes", "stood_by", 'spec.rest.get("hostNetwork") is True', "True"),
        "with other tolerations",
    ),
    "daemonset_deletes_only_unwanted_pods": (
        DAEMON | {"web.surge": True},
        UPDATE,
        ("daemon_set.placing", "surplus", "is_available(new[0], seconds, now)", "True"),
        "although it should keep running",
    ),
    "daemonset_sync_creates_and_deletes_all_due_pods": (
        DAEMON | {"nodes.zones": "aa", "web.limit": 2},
        UPDATE,
        ("daemon_set.placing", "to_update", "is_up, max_unavailable)", "is_up, 1)"),
        "although the update's limits allow it",
    ),
    "daemonset_sets_and_awaits_expectations": (
        DAEMON,
        UPDATE,
        ("daemon_set.controller", "_carry_out", ", gone=gone", ""),
        "without expecting to observe the result",
    ),
    "daemonset_enqueued_on_node_eligibility_change": (
        {"subject": "daemon_set_nodes", "nodes.taints": "NoExecute"},
        "settle; taint_node n1; settle",
        ("daemon_set.controller", "_concerned", "not may_stay or ", ""),
        "does not enqueue DaemonSet default/web",
    ),
    "statefulset_and_daemonset_sync_updates_status": (
        DAEMON,
        "at daemonset-controller:Create:Pod; refuse_write; settle",
        ("daemon_set.controller", "reconcile", "if status !=", "if not failed and status !="),
        "leaves status.desiredNumberScheduled=0",
    ),
    "statefulset_and_daemonset_requeue_on_error": (
        STATEFUL | {"web.minReadySeconds": 10},
        "settle",
        ("stateful_set.controller", "_sync", "Reconciled(wait,", "Reconciled(None,"),
        "does not requeue the key within 10 s",
    ),
}


def play(invariant, recipe, script, layer=KUBE):
    cluster = build_cluster(recipe)
    player = Player(Run(layer, cluster.config, Checker.of(layer, [invariant])), cluster)
    for command in script.split("; "):
        player.play(command)
    return player.run


@pytest.mark.parametrize("name", FAULTS)
def test_a_planted_fault_is_detected(name):
    recipe, script, (module, *edit), expected = FAULTS[name]
    invariant = invariant_named(KUBE, name)
    assert not play(invariant, recipe, script).findings
    with apply_edits([SourceEdit(f"wavetank.model.controllers.{module}", *edit)]):
        (finding,) = play(invariant, recipe, script).findings
    assert expected in finding.evidence[0]


C1, C11 = (
    "statefulset_ordered_recovers_from_bad_template",
    "statefulset_parallel_recovers_from_bad_template",
)


def is_stuck(name, hunted, *, parallel, layer=KUBE):
    (invariant,) = (each for each in invariants_for(KUBE, hunted) if each.name == name)
    recipe = STATEFUL | {"web.pod.image": "web:bad", "web.parallel": parallel}
    run = play(invariant, recipe, "settle; roll_out web:1; settle", layer)
    run.settle()
    return bool(run.findings)


def test_each_policy_has_its_own_anomaly_for_a_broken_pod():
    assert is_stuck(C11, "C11", parallel=True)
    assert not is_stuck(C11, "", parallel=True)
    assert not is_stuck(C1, "C1", parallel=True)
    assert not is_stuck(C11, "C11", parallel=False)


def test_the_controller_of_1_20_replaces_a_broken_parallel_pod():
    layer = kube_layer(stock=[STATEFUL_SET_1_20 if c is STATEFUL_SET else c for c in STOCK])
    assert not is_stuck(C11, "C11", parallel=True, layer=layer)
