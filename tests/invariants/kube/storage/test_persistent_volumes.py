"""The invariants of volume binding and attachment, on valid and invalid requests."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from attrs import evolve

from tests.invariants.kube.monitor_inputs import (
    CLAIM,
    MEMBER,
    SET,
    running,
    said_of,
)
from wavetank.invariants.reference.storage.attachments import volume_attached_only_where_needed
from wavetank.invariants.reference.storage.persistent_volumes import (
    pv_deleted_only_if_unclaimed_with_delete_policy,
    pvc_binds_smallest_matching_pv,
)
from wavetank.model.api.json_mapping import Rest, freeze
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.storage import (
    PersistentVolume,
    PersistentVolumeSpec,
)
from wavetank.model.api.volume_attachment import with_attached, with_in_use
from wavetank.model.apiserver.requests import Delete, Update, UpdateStatus
from wavetank.model.cluster.config import example_node
from wavetank.model.frozen_map import FrozenMap


def disk(name: str, size: int, claim: str = "", policy: str = "Retain") -> PersistentVolume:
    reference = FrozenMap({"namespace": "default", "name": "data", "uid": claim})
    said = {"claimRef": reference} if claim else {}
    rest = Rest({**said, "persistentVolumeReclaimPolicy": policy})
    spec = PersistentVolumeSpec(FrozenMap({"storage": size}), "", rest)
    return PersistentVolume(ObjectMeta(name, "", uid=name), spec)


def test_volumes_fit_their_claims_and_stay_while_those_do() -> None:
    new = evolve(CLAIM, spec=evolve(CLAIM.spec, rest=Rest()))
    free = [disk("a", 4), disk("b", 6), disk("c", 8)]
    monitor: Any = pvc_binds_smallest_matching_pv
    assert said_of(monitor, Update(disk("b", 6, "claim")), new, *free) == []
    assert (
        "do not satisfy PersistentVolumeClaim"
        in said_of(monitor, Update(disk("a", 4, "claim")), new, *free)[0]
    )
    assert (
        "PersistentVolume b is a better match"
        in said_of(monitor, Update(disk("c", 8, "claim")), new, *free)[0]
    )
    monitor = pv_deleted_only_if_unclaimed_with_delete_policy
    used, gone = disk("b", 6, "claim", "Delete"), disk("c", 6, "other", "Delete")
    assert said_of(monitor, Delete(gone.kind, "c"), gone, CLAIM) == []
    assert (
        "its PersistentVolumeClaim still exists"
        in said_of(monitor, Delete(used.kind, "b"), used, CLAIM)[0]
    )


def test_a_volume_is_where_its_pods_are() -> None:
    monitor = volume_attached_only_where_needed
    bound = evolve(CLAIM, status=evolve(CLAIM.status, phase="Bound"))
    said = freeze([{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}])
    pod = running(evolve(MEMBER, spec=evolve(MEMBER.spec, rest=Rest({"volumes": said}))), SET, "p")
    n1, n2 = example_node("n1", "a"), example_node("n2", "a")
    there: Iterable[Any] = (pod, bound, disk("b", 6, "claim"))
    assert said_of(monitor, UpdateStatus(with_attached(n1, ["b"])), n1, n2, *there) == []
    assert (
        "no pod on that node"
        in said_of(monitor, UpdateStatus(with_attached(n2, ["b"])), n2, *there)[0]
    )
    other = with_attached(n2, ["b"])
    found = said_of(monitor, UpdateStatus(with_attached(n1, ["b"])), n1, other, *there)
    assert "volume b, which is still attached to node n2" in found[0]
    uses = with_in_use(other, ["b"])
    assert (
        "still in the node's volumesInUse"
        in said_of(monitor, UpdateStatus(with_attached(uses, [])), uses)[0]
    )
