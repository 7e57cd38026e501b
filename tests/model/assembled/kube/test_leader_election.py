"""Several processes of a controller: one leads, and another when that one is gone."""

from __future__ import annotations

import pytest
from attrs import evolve

from wavetank.invariants.kube.controllers.leader_election import (
    lease_taken_over_only_after_expiry,
    lease_transitions_increment_on_new_holder,
)
from wavetank.invariants.reference.controllers.leader_election import (
    LeaseHolders,
    deposed_leader_never_writes,
    leader_election_eventually_stabilizes,
    leader_is_always_unique,
    leader_is_unique_unless_responses_are_slow,
)
from wavetank.model.api.coordination import Lease, LeaseSpec
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.apiserver.requests import Update
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.full import FULL
from wavetank.model.assembled.full_state import FullConfig
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.failures import Crash
from wavetank.model.cluster.leadership import Campaign, StopLeader, leaders
from wavetank.model.cluster.observed import ABANDONED_WRITER_SUFFIX, ApiEvent, StoppedLeading
from wavetank.model.cluster.process_actions import CatchUp, Reconcile
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action

FIRST, SECOND = "replicaset-controller", "replicaset-controller#2"
CONFIG = KubeConfig(
    controllers=("deployment-controller", "replicaset-controller"),
    controller_replicas=2,
    faults=FrozenMap({"crash process": 1, "stop leader": 1}),
)
STARTED = KUBE.start(CONFIG)


def after_actions(plane: ControlPlane, *actions: Action) -> ControlPlane:
    for action in actions:
        plane = KUBE.step(plane, action).state
    return plane


def run_fair_rounds(plane: ControlPlane, count: int) -> ControlPlane:
    for _ in range(count):
        plane = run_fair_round(KUBE, plane)
    return plane


def leader_names(plane: ControlPlane) -> list[str]:
    return [each.name for each in leaders(plane)]


SETTLED = run_fair_rounds(STARTED, 2)


def test_each_controller_has_one_leader_and_pods_are_created() -> None:
    assert leader_names(SETTLED) == ["deployment-controller", "replicaset-controller"]
    assert len(SETTLED.objects("Pod")) == 3
    assert list(leader_election_eventually_stabilizes(SETTLED)) == []
    assert len(list(leader_election_eventually_stabilizes(STARTED))) == 2


def test_standby_replicas_have_warm_caches_and_do_not_reconcile() -> None:
    waits = after_actions(SETTLED, Crash(FIRST), PassTime(1))
    assert KUBE.why_not(waits, Reconcile(SECOND)) in (
        "the process is not the leader",
        "the work queue is empty",
    )
    assert len(waits.informers["Pod"][SECOND].objects) == 3


def test_crashed_leader_is_replaced_after_fifteen_seconds() -> None:
    silent = after_actions(SETTLED, Crash(FIRST), PassTime(10), CatchUp(SECOND))
    assert FIRST not in leader_names(silent) and SECOND not in leader_names(silent)
    assert SECOND in leader_names(after_actions(silent, PassTime(5), CatchUp(SECOND)))


def test_gracefully_stopped_leader_is_replaced_immediately() -> None:
    stopped = after_actions(
        SETTLED, StopLeader(FIRST), CatchUp(FIRST), PassTime(5), CatchUp(SECOND)
    )
    assert SECOND in leader_names(stopped)


def test_leader_exits_after_missing_its_renew_deadline() -> None:
    late = after_actions(SETTLED, PassTime(10))
    moved = KUBE.step(late, PassTime(5))
    ended = [each.process for each in moved.observed if isinstance(each, StoppedLeading)]
    assert ended == ["deployment-controller", "replicaset-controller"]
    assert not moved.state.processes[FIRST].up


def test_time_cannot_skip_past_a_lease_renewal() -> None:
    assert KUBE.why_not(SETTLED, PassTime(60)) is not None
    assert KUBE.why_not(KUBE.start(KubeConfig()), PassTime(60)) is None


def test_leader_election_is_off_without_replicas() -> None:
    plane = KUBE.start(KubeConfig())
    assert all(process.candidacy is None for process in plane.processes.values())
    assert KUBE.why_not(plane, Campaign(FIRST)) == "the process does not use leader election"


def test_controller_replicas_must_be_at_least_one() -> None:
    with pytest.raises(ValueError, match="controller_replicas"):
        KubeConfig(controller_replicas=0)


def test_leaders_are_elected_over_a_replicated_etcd_too() -> None:
    state = FULL.start(FullConfig(kube=evolve(CONFIG, nodes=())))
    for _ in range(3):
        state = run_fair_round(FULL, state)
    assert leader_names(state.plane) == ["deployment-controller", "replicaset-controller"]


# What must hold, on what breaks it.


def state_with_two_leaders(response_delay: int) -> ControlPlane:
    """A state in which the second process leads beside the first, whose answer was so slow."""
    first, second = SETTLED.processes[FIRST], SETTLED.processes[SECOND]
    assert first.candidacy is not None and second.candidacy is not None
    slow = evolve(first.candidacy, tried=first.candidacy.observed - response_delay)
    taken = evolve(second.candidacy, until=99, tried=second.candidacy.observed)
    changed = {
        FIRST: evolve(first, candidacy=slow),
        SECOND: evolve(second, candidacy=taken),
    }
    return evolve(SETTLED, processes=SETTLED.processes.update(changed))


def test_two_leaders_are_reported_unless_a_response_was_slow() -> None:
    assert list(leader_is_unique_unless_responses_are_slow(SETTLED)) == []
    (said,) = leader_is_unique_unless_responses_are_slow(state_with_two_leaders(3))
    assert (
        said
        == f"{FIRST} and {SECOND} are both leader, although no Lease response took longer than 3 s"
    )
    assert list(leader_is_unique_unless_responses_are_slow(state_with_two_leaders(4))) == []
    assert len(list(leader_is_always_unique(state_with_two_leaders(4)))) == 1


def lease_event(before: LeaseSpec, now: LeaseSpec, by: str = SECOND) -> ApiEvent:
    meta = ObjectMeta("replicaset-controller", "kube-system", uid="uid-1")
    was, obj = Lease(meta, before), Lease(meta, now)
    key = "kube-system/replicaset-controller"
    return ApiEvent("updated", "Lease", key, "uid-1", 9, by, obj, was, Update(obj), 0)


@pytest.mark.parametrize(
    ("holder", "transitions", "is_right"),
    [("a_1", 3, True), ("b_1", 4, True), ("", 3, True), ("b_1", 3, False), ("a_1", 4, False)],
)
def test_lease_transitions_are_validated(holder: str, transitions: int, is_right: bool) -> None:
    event = lease_event(
        LeaseSpec("a_1", lease_transitions=3), LeaseSpec(holder, lease_transitions=transitions)
    )
    said = list(lease_transitions_increment_on_new_holder(SETTLED, PassTime(1), SETTLED, (event,)))
    assert (not said) == is_right, said


def test_writes_of_a_deposed_leader_are_counted() -> None:
    (pod, *_) = SETTLED.objects("Pod")
    write = ApiEvent("updated", "Pod", "default/web", "uid-9", 9, FIRST, pod, pod, Update(pod), 0)
    deposed = LeaseHolders(FrozenMap({"replicaset-controller": SECOND}), writes=1)
    (said,) = deposed_leader_never_writes(deposed, write)
    assert said.endswith(
        f"{SECOND} now holds the leader Lease (writes by a former leader so far: 2)"
    )
    assert list(deposed_leader_never_writes(deposed, evolve(write, by=SECOND))) == []
    for writer, is_deposed in ((write.by, True), (SECOND, False)):
        timed_out = evolve(write, by=writer + ABANDONED_WRITER_SUFFIX)
        assert any(deposed_leader_never_writes(deposed, timed_out)) == is_deposed


@pytest.mark.parametrize("suffix", ["", ABANDONED_WRITER_SUFFIX])
def test_a_write_of_a_lease_is_judged_alike_after_its_timeout(suffix) -> None:
    lease = next(each for each in SETTLED.objects("Lease") if each.metadata.name == FIRST)
    key, now = f"{lease.metadata.namespace}/{FIRST}", lease.metadata.creation_timestamp

    def is_reported(writer, holder):
        old = evolve(lease, spec=evolve(lease.spec, holder_identity=f"{SECOND}_1"))
        new = evolve(lease, spec=evolve(lease.spec, holder_identity=holder))
        seen = ApiEvent(
            "updated", "Lease", key, "u", 9, writer + suffix, new, old, Update(new), now
        )
        return any(lease_taken_over_only_after_expiry(FrozenMap(), seen))

    assert not is_reported(SECOND, "")
    assert is_reported(FIRST, "")
    assert is_reported(FIRST, f"{FIRST}_1")
