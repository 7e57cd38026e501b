"""What nobody waits for any more goes on in etcd, and is no reason for an alarm."""

from __future__ import annotations

import pytest
from attrs import evolve

from wavetank.core.extensions import invariants_for
from wavetank.core.runs.run import Run
from wavetank.core.variants.building_blocks import minimal_config, web_replica_set
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.full import FULL, ConnectApiServer, ElectFirst, TimeOutWrite, WorkOff
from wavetank.model.assembled.full_state import FullConfig, FullWorld
from wavetank.model.cluster.failures import LoseAnswer
from wavetank.model.cluster.process_actions import CatchUp, Receive, ReceiveAnswer, Reconcile, Send
from wavetank.model.cluster.replicated_etcd import begin_list
from wavetank.model.cluster.servers import Reconnect
from wavetank.model.etcd.quiescence import Replicate
from wavetank.model.interface import Action

SETS, SCHEDULER = "replicaset-controller", "scheduler"


def five_pods_for_four_places(members: int = 1) -> Run[FullWorld]:
    faults = {"lose answer": 1, "reconnect": 1}
    kube = minimal_config(web_replica_set(5), nodes=1, faults=faults, warm_up=0, api_servers=2)
    config = FullConfig(kube, evolve(FullConfig().raft, members=members))
    run = Run(FULL, config, Checker.of(FULL, invariants_for(FULL)))
    do(run, ElectFirst(1))
    return run


def do(run: Run[FullWorld], *actions: Action) -> None:
    for action in actions:
        assert run.step(action) == ()


@pytest.mark.parametrize(
    "fate",
    [(Send(SCHEDULER), TimeOutWrite(SCHEDULER)), (LoseAnswer(SCHEDULER),)],
    ids=["timed out", "answer lost"],
)
def test_the_room_of_a_binding_that_seems_to_have_failed_is_given_twice(
    fate: tuple[Action, ...],
) -> None:
    run = five_pods_for_four_places()
    do(run, WorkOff(SETS), CatchUp("kubectl"))
    run.follow([CatchUp(SETS), CatchUp("kubelet-n1"), *[Receive("scheduler/Pod")] * 5])
    do(run, Reconcile(SCHEDULER), *fate)
    asking = [Replicate(), ReceiveAnswer(SCHEDULER), Send(SCHEDULER)] * 4
    assert run.follow([*asking, Reconcile(SCHEDULER)] * 5) == ()
    assert [pod.spec.node_name for pod in run.world.plane.objects("Pod")] == ["n1"] * 5


def test_who_goes_to_another_api_server_leaves_no_handler_behind() -> None:
    run = five_pods_for_four_places()
    (other,) = {"api-1", "api-2"} - {run.world.plane.connections[SETS]}
    do(run, Reconcile(SETS), LoseAnswer(SETS), Reconnect(SETS, other), Replicate())
    assert len(run.world.plane.objects("Pod")) == 1
    assert not any(server.handling for server in run.world.plane.servers.values())


def test_an_api_server_that_watches_elsewhere_waits_for_its_old_list_no_longer() -> None:
    """That list may be older than what the new watch has told by the time it comes."""
    run = five_pods_for_four_places(members=2)
    listing = evolve(run.world, plane=begin_list(run.world.plane, "api-2").world)
    assert listing.etcd.client("api-2").calls
    assert not FULL.step(listing, ConnectApiServer("api-2", 1)).world.etcd.client("api-2").calls
