"""The invariants of volume binding and attachment, on valid and invalid requests."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from attrs import evolve

from tests.invariants.kube.monitor_inputs import (
    CLAIM,
    MEMBER,
    SET,
    as_running_pod,
    request_violations,
)
from wavetank.invariants.reference.storage.attachments import volume_attached_only_where_needed
from wavetank.invariants.reference.storage.persistent_volumes import (
    pv_deleted_only_if_unclaimed_with_delete_policy,
    pvc_binds_smallest_matching_pv,
)
from wavetank.model.api.json_mapping import UntypedFields, freeze
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.selectors import Taint
from wavetank.model.api.storage import (
    PersistentVolume,
    PersistentVolumeSpec,
)
from wavetank.model.api.volume_attachment import with_volumes_attached, with_volumes_in_use
from wavetank.model.apiserver.requests import Delete, Update, UpdateStatus
from wavetank.model.cluster.config import example_node
from wavetank.model.frozen_map import FrozenMap


def disk(name: str, size: int, claim: str = "", policy: str = "Retain") -> PersistentVolume:
    reference = FrozenMap({"namespace": "default", "name": "data", "uid": claim})
    said = {"claimRef": reference} if claim else {}
    rest = UntypedFields({**said, "persistentVolumeReclaimPolicy": policy})
    spec = PersistentVolumeSpec(FrozenMap({"storage": size}), "", rest)
    return PersistentVolume(ObjectMeta(name, "", uid=name), spec)


def test_volumes_match_their_claims_and_are_not_deleted_while_bound() -> None:
    new = evolve(CLAIM, spec=evolve(CLAIM.spec, rest=UntypedFields()))
    free = [disk("a", 4), disk("b", 6), disk("c", 8)]
    monitor: Any = pvc_binds_smallest_matching_pv
    assert request_violations(monitor, Update(disk("b", 6, "claim")), new, *free) == []
    assert (
        "do not satisfy PersistentVolumeClaim"
        in request_violations(monitor, Update(disk("a", 4, "claim")), new, *free)[0]
    )
    assert (
        "PersistentVolume b is a better match"
        in request_violations(monitor, Update(disk("c", 8, "claim")), new, *free)[0]
    )
    monitor = pv_deleted_only_if_unclaimed_with_delete_policy
    used, gone = disk("b", 6, "claim", "Delete"), disk("c", 6, "other", "Delete")
    assert request_violations(monitor, Delete(gone.kind, "c"), gone, CLAIM) == []
    assert (
        "its PersistentVolumeClaim still exists"
        in request_violations(monitor, Delete(used.kind, "b"), used, CLAIM)[0]
    )


def test_volume_attachment_follows_its_pods() -> None:
    monitor = volume_attached_only_where_needed
    bound = evolve(CLAIM, status=evolve(CLAIM.status, phase="Bound"))
    said = freeze([{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}])
    pod = as_running_pod(
        evolve(MEMBER, spec=evolve(MEMBER.spec, rest=UntypedFields({"volumes": said}))), SET, "p"
    )
    n1, n2 = example_node("n1", "a"), example_node("n2", "a")
    there: Iterable[Any] = (pod, bound, disk("b", 6, "claim"))
    assert (
        request_violations(monitor, UpdateStatus(with_volumes_attached(n1, ["b"])), n1, n2, *there)
        == []
    )
    assert (
        "no pod on that node"
        in request_violations(monitor, UpdateStatus(with_volumes_attached(n2, ["b"])), n2, *there)[
            0
        ]
    )
    other = with_volumes_attached(n2, ["b"])
    found = request_violations(
        monitor, UpdateStatus(with_volumes_attached(n1, ["b"])), n1, other, *there
    )
    assert "volume b, which is still attached to node n2" in found[0]
    uses = with_volumes_in_use(other, ["b"])
    assert (
        "still in the node's volumesInUse"
        in request_violations(monitor, UpdateStatus(with_volumes_attached(uses, [])), uses)[0]
    )


def test_a_volume_in_use_may_leave_a_ready_node_that_is_out_of_service() -> None:
    node = with_volumes_in_use(with_volumes_attached(example_node("n1", "a"), ["b"]), ["b"])
    taint = Taint(key="node.kubernetes.io/out-of-service", effect="NoExecute")
    node = evolve(node, spec=evolve(node.spec, taints=(taint,)))
    detachment = UpdateStatus(with_volumes_attached(node, []))
    assert node.status.ready == "True"
    assert request_violations(volume_attached_only_where_needed, detachment, node) == []
