"""Work that the real controllers leave undone: anomalies B16 and I7, and the cycle of I4."""

import pytest
from attrs import evolve

from wavetank.core.defects.bank import defect_named
from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import invariant_named
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.api.meta import is_deleting
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.process_actions import Receive, Reconcile
from wavetank.model.cluster.rare_user_operations import DeleteWith
from wavetank.model.cluster.servers import ServerReceives
from wavetank.search.generation.clusters import Cluster, build_cluster
from wavetank.search.scenarios.player import Player

CONVERGES = {
    "replicaset": ("replica_set", "replicaset_converges_to_desired_replicas"),
    "daemonset": ("daemon_set", "daemonset_converges_to_one_pod_per_node"),
    "job": ("job", "job_finishes_when_containers_succeed"),
}


def played(cluster, script, *invariants):
    player = Player(Run(KUBE, cluster.config, Checker.of(KUBE, invariants)), cluster)
    for command in script.split("; "):
        player.play(command)
    return player.run


def cluster_of(anomaly, **changes):
    cluster: Cluster = build_cluster({"subject": "replica_set"})
    return evolve(cluster, config=evolve(defect_named(anomaly).config, **changes))


def active_pods(run):
    return [pod for pod in run.world.objects("Pod") if not is_deleting(pod)]


def lose_a_pod(controller, is_relisted=True):
    watch = f"{controller}-controller/Pod"
    script = f"hold finish_container; hold {watch}; settle; delete_pod @0; settle; release; settle"
    return f"break_watch {watch}; {script}" if is_relisted else script


@pytest.mark.slow
@pytest.mark.parametrize("controller", CONVERGES)
def test_a_pod_that_a_relist_skips_stalls_its_owner_and_only_that_is_excused(controller):
    subject, name = CONVERGES[controller]
    cluster = build_cluster({"subject": subject})
    strict, excused = (invariant_named(KUBE, name, hunt) for hunt in ("B16", ""))
    assert played(cluster, lose_a_pod(controller), strict).settle()
    assert not played(cluster, lose_a_pod(controller), excused).settle()
    assert not played(cluster, lose_a_pod(controller, is_relisted=False), strict).settle()


@pytest.mark.parametrize(
    "then, pods",
    [
        ("wait 1; jump 310; jump 310", 0),
        ("jump 310; crash replicaset-controller; settle", 1),
    ],
)
def test_time_alone_does_not_end_the_stall(then, pods):
    cluster = cluster_of("B16", faults={"break watch": 1, "crash process": 1})
    assert len(active_pods(played(cluster, f"{lose_a_pod('replicaset')}; {then}"))) == pods


@pytest.mark.parametrize("seconds, pods", [(60, 0), (310, 2)])
def test_an_event_ends_the_stall_once_the_expectations_have_expired(seconds, pods):
    config = defect_named("B16").config
    (rs,) = config.objects
    edits = (evolve(rs, spec=evolve(rs.spec, replicas=2)),)
    cluster = cluster_of("B16", edits=edits, wishes=2, user_operations=None)
    run = played(cluster, f"{lose_a_pod('replicaset')}; jump {seconds}; apply #2; settle")
    assert len(active_pods(run)) == pods


def test_a_stall_is_reported_if_the_watch_delivered_the_pod():
    excused = invariant_named(KUBE, CONVERGES["replicaset"][1], "")
    module = "wavetank.model.controllers.expectations"
    with apply_edits([SourceEdit(module, "observe", 'event.type == "ADDED"', "False")]):
        assert played(cluster_of("B16"), lose_a_pod("replicaset", False), excused).settle()


REPLACE = "hold garbage-collector/ReplicaSet; delete_object; settle; apply; settle; release; settle"
BREAK = "break_watch garbage-collector/ReplicaSet"


@pytest.mark.parametrize(
    "script, pods",
    [
        (REPLACE, 1),
        (f"{BREAK}; {REPLACE}", 2),
        (f"{BREAK}; {REPLACE}; crash garbage-collector; settle", 1),
    ],
)
def test_a_relist_hides_a_replaced_owner_until_the_collector_restarts(script, pods):
    cluster = cluster_of("I7", faults={"break watch": 1, "crash process": 1})
    assert len(active_pods(played(cluster, script))) == pods


def test_the_collector_breaks_a_cycle_if_it_handles_the_first_deletion_alone():
    run = Run(KUBE, defect_named("I4").config, Checker.of(KUBE, ()))
    actions = [
        *(DeleteWith(f"ReplicaSet default/{name}", "Foreground") for name in "ab"),
        *(ServerReceives("api-1"), Receive("garbage-collector/ReplicaSet")),
        Reconcile("garbage-collector", "ReplicaSet default/b"),
    ]
    run.follow(actions)
    assert len(run.actions) == len(actions)
    player = Player(run, cluster_of("I4"))
    player.play("settle")
    assert not player.run.world.objects("ReplicaSet")
