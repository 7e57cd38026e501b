"""The control plane over replicated etcd: asks travel, answers and events arrive."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
from attrs import evolve

from wavetank.core.defects.bank import put_back
from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.runs.recovery import run_calm_phase
from wavetank.invariants.checker import Checker
from wavetank.invariants.etcd.servers import describe_store
from wavetank.invariants.full import refinement as refinement
from wavetank.invariants.invariant import declared_invariants
from wavetank.model.api.kinds import store_key_of
from wavetank.model.assembled.full import FULL, ConnectApiServer, ElectFirst, TimeOutWrite, WorkOff
from wavetank.model.assembled.full_state import FullConfig, FullWorld
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.failures import Crash, LoseAnswer
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.process_actions import (
    CatchUp,
    Receive,
    ReceiveAnswer,
    Reconcile,
    Restart,
    Send,
)
from wavetank.model.cluster.servers import CrashServer, RestartServer, ServerReceives
from wavetank.model.cluster.users import Scale
from wavetank.model.etcd.call import Call
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.quiescence import Replicate
from wavetank.model.etcd.requests import Reply, TxnReply
from wavetank.model.etcd.watch_actions import FillStream
from wavetank.model.interface import Action, Observation
from wavetank.model.raft.group.rules import Crash as CrashMember
from wavetank.model.raft.group.rules import Tick

DEPLOYMENTS = "deployment-controller"


class Port:
    """A run told step by step: ``do`` takes actions, ``seen`` has what was observed."""

    def __init__(self, config: FullConfig) -> None:
        self.world: FullWorld = FULL.start(config)
        self.seen: list[Observation] = []

    def do(self, *actions: Action) -> None:
        for action in actions:
            moved = FULL.step(self.world, action)
            self.world = moved.world
            self.seen.extend(moved.observed)

    def why_not(self, action: Action) -> str | None:
        return FULL.why_not(self.world, action)

    def calm(self, rounds: int = 1) -> None:
        for _ in range(rounds):
            for action in FULL.calm(self.world):
                if self.why_not(action) is None:
                    self.do(action)

    def of(self, kind: type[Any]) -> list[Any]:
        return [each for each in self.seen if isinstance(each, kind)]

    def sets(self) -> list[Any]:
        return list(self.world.plane.objects("ReplicaSet"))


def test_who_has_no_vote_is_not_elected_first() -> None:
    """A spare server of etcd, or a learner, never stands; nor does anybody without a term left."""
    config = FullConfig()
    world = FULL.start(evolve(config, raft=evolve(config.raft, spares=1, learners=1)))
    possible = [i for i in world.etcd.group.ids if FULL.why_not(world, ElectFirst(i)) is None]
    assert possible == [1, 2, 3]


def test_a_spare_server_of_etcd_need_not_have_what_its_members_have() -> None:
    config = FullConfig()
    world = FULL.start(evolve(config, raft=evolve(config.raft, spares=1)))
    checker = Checker.of(
        FULL, [i for i in declared_invariants() if i.name == "etcd_members_reach_latest_revision"]
    )
    assert run_calm_phase(checker, checker.start(world)[0], world).verdict == "reached"


def port_with(servers: int = 1) -> Port:
    faults = KubeConfig().faults.set("crash api server", 3).set("reconnect", 3)
    kube = evolve(KubeConfig(), api_servers=servers, faults=faults)
    port = Port(evolve(FullConfig(), kube=kube))
    port.do(ElectFirst(1))
    return port


@pytest.fixture
def port() -> Port:
    return port_with()


def test_a_write_takes_effect_when_etcd_has_applied_it(port: Port) -> None:
    port.do(Reconcile(DEPLOYMENTS), Send(DEPLOYMENTS))
    assert port.sets() == []
    assert port.why_not(Send(DEPLOYMENTS)) == "the request has already been sent"
    assert port.why_not(ReceiveAnswer(DEPLOYMENTS)) == "no response is in flight"
    port.do(Replicate())
    assert len(port.sets()) == 1
    port.do(ReceiveAnswer(DEPLOYMENTS))
    (answered,) = port.of(Answered)
    assert answered.response.code == 201


def test_what_etcd_does_not_apply_never_appears(port: Port) -> None:
    def nothing(store: Store, call: Call) -> tuple[Store, Reply]:
        return store, TxnReply(store.revision, True)

    inert = Defect(
        id="X0",
        name="inert",
        title="Etcd applies nothing.",
        source="",
        layer="full",
        breaks=(),
        replaces=(Replacement("wavetank.model.etcd.server", "apply_call", nothing),),
    )
    before = port.world.plane.store
    with put_back(inert):
        port.calm(2)
    assert port.of(ApiEvent) == []
    assert port.world.plane.store.keys == before.keys
    shown = port.world.plane.servers["api-1"].cache
    assert shown is not None and shown.revision == before.revision
    assert all(server.store.keys == before.keys for _, server in port.world.etcd.servers())


def test_a_write_of_a_process_that_died_still_takes_effect(port: Port) -> None:
    port.do(Reconcile(DEPLOYMENTS), Send(DEPLOYMENTS), Crash(DEPLOYMENTS), Replicate())
    (event,) = port.of(ApiEvent)
    assert event.by == f"{DEPLOYMENTS}, given up"
    port.do(Restart(DEPLOYMENTS))
    assert port.why_not(ReceiveAnswer(DEPLOYMENTS)) is not None


def test_a_write_that_times_out_may_take_effect_all_the_same(port: Port) -> None:
    port.do(Reconcile(DEPLOYMENTS), Send(DEPLOYMENTS), TimeOutWrite(DEPLOYMENTS))
    port.do(ReceiveAnswer(DEPLOYMENTS))
    assert port.sets() == []
    assert port.world.plane.processes[DEPLOYMENTS].queue == ("default/web",)
    port.do(Replicate())
    assert len(port.sets()) == 1


def test_a_write_asked_of_a_member_that_is_down_fails(port: Port) -> None:
    port.do(Reconcile(DEPLOYMENTS), CrashMember(1), Send(DEPLOYMENTS), ReceiveAnswer(DEPLOYMENTS))
    port.calm()
    (answered, *_) = port.of(Answered)
    assert answered.response.code == 504


def test_an_api_server_loses_what_it_waits_for_with_its_member(port: Port) -> None:
    port.do(Reconcile(DEPLOYMENTS), Send(DEPLOYMENTS), CrashMember(1), ReceiveAnswer(DEPLOYMENTS))
    (answered,) = port.of(Answered)
    assert answered.response.reason == "Timeout"
    assert not port.world.etcd.is_open("api-1", "objects")
    port.do(ConnectApiServer("api-1", 2))
    assert port.world.etcd.is_open("api-1", "objects")


def test_events_arrive_one_by_one(port: Port) -> None:
    port.do(Reconcile(DEPLOYMENTS), Send(DEPLOYMENTS), Replicate())
    assert port.why_not(ServerReceives("api-1")) == "etcd has no pending events for the API server"
    port.do(FillStream("api-1", "objects"))
    assert port.why_not(Receive("replicaset-controller/ReplicaSet")) is not None
    port.do(ServerReceives("api-1"), Receive("replicaset-controller/ReplicaSet"))


def test_an_api_server_at_a_member_that_lags_lags_too() -> None:
    port = port_with(servers=2)
    assert [each.member for each in port.world.plane.servers.values()] == [1, 2]
    port.do(WorkOff(DEPLOYMENTS))
    one, two = (each.cache for each in port.world.plane.servers.values())
    assert one is not None and two is not None
    assert one.revision == port.world.plane.store.revision > two.revision


def test_a_handler_that_read_too_early_tries_again() -> None:
    port = port_with(servers=2)
    port.do(Scale("default/web", 5))
    waiting = port.world.plane.processes["kubectl"].running[0]
    assert waiting.sent and waiting.answer is None  # it reads, through etcd
    port.do(Replicate(), ReceiveAnswer("kubectl"), Send("kubectl"), Replicate())
    assert port.world.plane.object("Deployment", "default/web").spec.replicas == 5


def test_an_api_server_that_starts_again_lists_what_etcd_has(port: Port) -> None:
    port.do(WorkOff(DEPLOYMENTS), CrashServer("api-1"), RestartServer("api-1"))
    assert port.world.plane.servers["api-1"].cache is None
    port.do(RestartServer("api-1"))  # a list that is not answered is asked for again
    port.do(Replicate())
    for _ in range(3):  # the read is confirmed by a round of heartbeats
        if port.world.plane.servers["api-1"].cache is None:
            port.do(Tick(1), Replicate())
    cache = port.world.plane.servers["api-1"].cache
    assert cache is not None and cache.revision == port.world.plane.store.revision
    port.calm()
    assert not port.world.plane.is_behind("api-1")


def test_the_port_comes_to_rest(port: Port) -> None:
    port.calm(4)
    pods = port.world.plane.objects("Pod")
    assert [pod.status.phase for pod in pods] == ["Running"] * 3


def small_steps(port: Port) -> Iterator[tuple[Action, int]]:
    """The small steps of a few fair rounds, each with the API writes made in it."""
    for action in (Scale("default/web", 5), *FULL.calm(port.world), *FULL.calm(port.world)):
        if port.why_not(action) is None:
            for small, moved in FULL.transitions(port.world, action):
                port.world = moved.world
                yield small, sum(isinstance(each, ApiEvent) for each in moved.observed)


def test_every_write_is_seen_alone(port: Port) -> None:
    writes = [(type(small).__name__, count) for small, count in small_steps(port) if count]
    assert sum(count for _, count in writes) > 10
    assert all(count == 1 for _, count in writes), writes


def test_time_alone_moves_no_process(port: Port) -> None:
    before = port.world.plane.store
    port.do(PassTime(10))
    assert port.world.plane.store is before
    assert port.why_not(CatchUp("kubelet-n1")) is None


@pytest.mark.parametrize("then", [ConnectApiServer("api-1", 2), CrashServer("api-1")])
def test_a_server_that_works_for_nobody_any_more_may_stop(port: Port, then: Action) -> None:
    """The answer is lost before etcd gives it: the server works on, its process does not wait."""
    port.do(Reconcile(DEPLOYMENTS), LoseAnswer(DEPLOYMENTS))
    assert port.world.plane.servers["api-1"].handling
    assert port.why_not(ReceiveAnswer(DEPLOYMENTS)) is not None
    port.do(then)
    assert not port.world.plane.servers["api-1"].handling


def test_what_a_server_does_for_nobody_any_more_is_named_and_can_time_out(port: Port) -> None:
    port.do(Reconcile(DEPLOYMENTS), LoseAnswer(DEPLOYMENTS))
    given_up = TimeOutWrite(DEPLOYMENTS, "given up 1")
    assert (
        port.why_not(TimeOutWrite(DEPLOYMENTS, "given up 2"))
        == "the process has no request pending in etcd"
    )
    port.do(given_up)
    assert not port.world.plane.servers["api-1"].handling


def test_what_a_server_does_for_nobody_any_more_takes_effect(port: Port) -> None:
    port.do(Reconcile(DEPLOYMENTS), LoseAnswer(DEPLOYMENTS), Replicate())
    assert len(port.of(ApiEvent)) == 1
    assert not port.world.plane.servers["api-1"].handling


def test_an_answer_that_nobody_waits_for_any_more_reaches_no_other_program(port: Port) -> None:
    port.do(Reconcile(DEPLOYMENTS), LoseAnswer(DEPLOYMENTS), Reconcile(DEPLOYMENTS))
    (number,) = port.world.plane.processes[DEPLOYMENTS].unsent()
    port.do(Replicate())
    running = port.world.plane.processes[DEPLOYMENTS].running[number]
    assert (running.sent, running.answer) == (False, None)


def test_two_stores_are_told_apart_by_the_objects_in_which_they_differ(port: Port) -> None:
    port.do(WorkOff(DEPLOYMENTS))
    store = port.world.plane.store
    (written,) = port.sets()
    key = store_key_of(written)
    without = store.delete(key)
    revision = store.keys[key].mod_revision
    assert describe_store(store, without) == f"revision {store.revision}: {key}=uid-0009@{revision}"
    assert describe_store(without, store) == f"revision {without.revision}: no differing keys"
