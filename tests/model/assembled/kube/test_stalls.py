"""Work that the real controllers leave undone: anomalies B16 and I7, and the cycle of I4."""

import pytest
from attrs import evolve

from wavetank.core.defects.bank import defect_named
from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.api.meta import is_deleting
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.process_actions import Receive, Reconcile
from wavetank.model.cluster.rare_user_operations import DeleteWith
from wavetank.model.cluster.servers import ServerReceives
from wavetank.search.generation.clusters import GeneratedCluster, build_cluster
from wavetank.search.scenarios.player import ScenarioPlayer

CONVERGES = {
    "replicaset": ("replica_set", "replicaset_converges_to_desired_replicas"),
    "daemonset": ("daemon_set", "daemonset_converges_to_one_pod_per_node"),
    "job": ("job", "job_finishes_when_containers_succeed"),
}


def play_script(cluster, script, *invariants):
    player = ScenarioPlayer(Run(KUBE, cluster.config, Checker.of(KUBE, invariants)), cluster)
    for command in script.split("; "):
        player.play(command)
    return player.run


def cluster_for_anomaly(anomaly, **changes):
    cluster: GeneratedCluster = build_cluster({"subject": "replica_set"})
    return evolve(cluster, config=evolve(defect_named(anomaly).config, **changes))


def active_pods(run):
    return [pod for pod in run.state.objects("Pod") if not is_deleting(pod)]


def lose_pod_script(controller, is_relisted=True):
    watch = f"{controller}-controller/Pod"
    script = f"hold finish_container; hold {watch}; settle; delete_pod @0; settle; release; settle"
    return f"break_watch {watch}; {script}" if is_relisted else script


@pytest.mark.slow
@pytest.mark.parametrize("controller", CONVERGES)
def test_only_a_stall_from_a_pod_skipped_by_a_relist_is_excused(controller):
    subject, name = CONVERGES[controller]
    cluster = build_cluster({"subject": subject})
    strict, excused = (lookup_invariant(KUBE, name, hunt) for hunt in ("B16", ""))
    assert play_script(cluster, lose_pod_script(controller), strict).settle()
    assert not play_script(cluster, lose_pod_script(controller), excused).settle()
    assert not play_script(cluster, lose_pod_script(controller, is_relisted=False), strict).settle()


@pytest.mark.parametrize(
    "then, pods",
    [
        ("wait 1; jump 310; jump 310", 0),
        ("jump 310; crash replicaset-controller; settle", 1),
    ],
)
def test_time_alone_does_not_end_the_stall(then, pods):
    cluster = cluster_for_anomaly("B16", faults={"break watch": 1, "crash process": 1})
    assert (
        len(active_pods(play_script(cluster, f"{lose_pod_script('replicaset')}; {then}"))) == pods
    )


@pytest.mark.parametrize("seconds, pods", [(60, 0), (310, 2)])
def test_an_event_ends_the_stall_once_the_expectations_have_expired(seconds, pods):
    config = defect_named("B16").config
    (rs,) = config.objects
    edits = (evolve(rs, spec=evolve(rs.spec, replicas=2)),)
    cluster = cluster_for_anomaly("B16", edits=edits, max_user_operations=2, user_operations=None)
    run = play_script(cluster, f"{lose_pod_script('replicaset')}; jump {seconds}; apply #2; settle")
    assert len(active_pods(run)) == pods


def test_a_stall_is_reported_if_the_watch_delivered_the_pod():
    excused = lookup_invariant(KUBE, CONVERGES["replicaset"][1], "")
    module = "wavetank.model.controllers.expectations"
    with apply_edits([SourceEdit(module, "update_expectations", 'event.type == "ADDED"', "False")]):
        assert play_script(
            cluster_for_anomaly("B16"), lose_pod_script("replicaset", False), excused
        ).settle()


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
    cluster = cluster_for_anomaly("I7", faults={"break watch": 1, "crash process": 1})
    assert len(active_pods(play_script(cluster, script))) == pods


def test_collector_breaks_a_cycle_if_it_sees_the_first_deletion_alone():
    run = Run(KUBE, defect_named("I4").config, Checker.of(KUBE, ()))
    actions = [
        *(DeleteWith(f"ReplicaSet default/{name}", "Foreground") for name in "ab"),
        *(ServerReceives("api-1"), Receive("garbage-collector/ReplicaSet")),
        Reconcile("garbage-collector", "ReplicaSet default/b"),
    ]
    run.follow(actions)
    assert len(run.actions) == len(actions)
    player = ScenarioPlayer(run, cluster_for_anomaly("I4"))
    player.play("settle")
    assert not player.run.state.objects("ReplicaSet")
