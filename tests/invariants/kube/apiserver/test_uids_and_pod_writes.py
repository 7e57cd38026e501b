"""The invariants of UIDs and of writes to pods, each on a valid and an invalid step."""

from itertools import pairwise
from typing import Any

import pytest
from attrs import evolve
from hypothesis import given
from hypothesis import strategies as st

from tests.invariants.kube.test_convergence import PLANE
from wavetank.core.extensions import invariants_for
from wavetank.invariants.checker import Checker
from wavetank.invariants.kube.apiserver.uids import UidSet
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.requests import Delete
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent, Bound
from wavetank.model.interface import Observation, Transition

POD = PLANE.objects("Pod")[0]
OTHER = PLANE.objects("Pod")[1]


class ManualWrites:
    """Writes by hand, one a step, and what the invariants of kube say of the last."""

    def __init__(self) -> None:
        self.checker = Checker.of(KUBE, invariants_for(KUBE))
        self.plane: ControlPlane = PLANE
        self.readings, _ = self.checker.start(PLANE)
        self.said: dict[str, tuple[str, ...]] = {}

    def _step(
        self, verb: str, obj: Any, before: Any, store: Any, *more: Observation
    ) -> ManualWrites:
        meta = obj.metadata
        request = Delete(obj.kind, key_of(obj), grace_period_seconds=0)
        event = ApiEvent(
            verb, obj.kind, key_of(obj), meta.uid, store.revision, "us", obj, before, request, 0
        )
        moved = Transition(evolve(self.plane, store=store), (event, *more))
        self.readings, found = self.checker.read(self.readings, self.plane, PassTime(1), moved)
        self.readings = self.checker.reach(self.readings, moved.state, self.plane)
        self.plane = moved.state
        self.said = {finding.invariant.name: finding.evidence for finding in found}
        return self

    def put(self, obj: Any, *more: Observation) -> ManualWrites:
        before = self.plane.object(obj.kind, key_of(obj))
        store = self.plane.store.put(store_key(obj.kind, key_of(obj)), obj)
        return self._step("created" if before is None else "updated", obj, before, store, *more)

    def delete(self, obj: Any) -> ManualWrites:
        before = self.plane.object(obj.kind, key_of(obj))
        store = self.plane.store.delete(store_key(obj.kind, key_of(obj)))
        return self._step("deleted", before, before, store)


def pending_copy(pod: Any, name: str, uid: str) -> Any:
    return evolve(
        pod,
        metadata=evolve(pod.metadata, name=name, uid=uid),
        status=evolve(pod.status, phase="Pending"),
    )


def test_pod_changing_its_node_is_reported() -> None:
    spec = evolve(POD.spec, node_name="n9")
    assert "pod_is_bound_at_most_once" in ManualWrites().put(evolve(POD, spec=spec)).said
    assert ManualWrites().put(evolve(POD, status=evolve(POD.status, phase="Pending"))).said == {}


def test_cleared_deletion_timestamp_is_reported() -> None:
    meta = evolve(POD.metadata, deletion_timestamp=40)
    steps = ManualWrites().put(evolve(POD, metadata=meta))
    assert steps.said == {}
    assert "deletion_timestamp_never_cleared_or_postponed" in steps.put(POD).said


def test_pod_leaving_a_terminal_phase_is_reported() -> None:
    ended = evolve(POD, status=evolve(POD.status, phase="Failed"))
    steps = ManualWrites().put(ended)
    assert steps.said == {}
    assert "pod_terminal_phase_is_final" in steps.put(POD).said


def test_overcommitted_node_is_reported() -> None:
    (container,), steps = POD.spec.containers, ManualWrites()
    requests = evolve(container.resources, requests=container.requests.set("cpu", 2000))
    large = evolve(POD.spec, containers=(evolve(container, resources=requests),))
    pod = pending_copy(evolve(POD, spec=large), "more", "uid-7000")
    steps.put(evolve(pod, spec=evolve(pod.spec, node_name="")))
    bound = Bound(key_of(pod), "uid-7000", pod.spec.node_name, "scheduler")
    assert "single_scheduler_never_overcommits_node" in steps.put(pod, bound).said


def test_reused_uid_of_a_live_object_is_reported() -> None:
    twin = pending_copy(POD, "twin", OTHER.metadata.uid)
    steps = ManualWrites().put(twin)
    other = store_key("Pod", key_of(OTHER))
    assert steps.said["uids_are_unique"] == (
        f"{other} and /registry/pods/default/twin have the same UID {OTHER.metadata.uid}",
    )
    assert "uids_are_never_reused" in steps.said
    assert steps.put(pending_copy(POD, "fine", "uid-7000")).said == {}


def test_reused_uid_of_a_deleted_object_is_reported() -> None:
    steps = ManualWrites().delete(POD)
    assert steps.said == {}
    steps.put(pending_copy(POD, "next", POD.metadata.uid))
    assert set(steps.said) == {"uids_are_never_reused"}


def test_cached_predecessor_reaches_its_coverage_target() -> None:
    steps = ManualWrites().delete(POD)
    name = "informer_shows_old_pod_of_reused_name"
    assert name in {inv.name for inv in steps.readings.unreached}
    steps.put(pending_copy(POD, POD.metadata.name, "uid-7000"))
    assert name not in {inv.name for inv in steps.readings.unreached}


@pytest.mark.slow
@given(st.lists(st.integers(0, 12).map("uid-{:04}".format) | st.sampled_from(["a", "7", "x-7"])))
def test_a_set_of_uids_agrees_with_set(uids: list[str]) -> None:
    made, expected = UidSet(), set()
    for uid in uids:
        assert (uid in made) == (uid in expected)
        made = made.add(uid)
        expected.add(uid)
    forwards = UidSet()
    for uid in sorted(expected):
        forwards = forwards.add(uid)
    assert (made, hash(made)) == (forwards, hash(forwards))
    for runs in made.runs.values():
        assert all(one[1] + 1 < two[0] for one, two in pairwise(runs))
