"""The invariants of volume access modes and node affinity, on valid and invalid states."""

from __future__ import annotations

from attrs import evolve

from tests.invariants.kube.test_convergence import with_object
from tests.model.controllers.conftest import ControllerDriver, success_response
from tests.model.controllers.test_volumes import claim, pod, storage_class
from wavetank.invariants.evaluation import run_monitor_step
from wavetank.invariants.kube.storage.attachments import rwo_volume_attached_to_at_most_one_node
from wavetank.invariants.reference.scheduler.placement import (
    scheduler_respects_volume_topology_and_limits,
)
from wavetank.model.api.json_mapping import UntypedFields, freeze
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.node import Node
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeSpec, VolumeStatus
from wavetank.model.api.volume_attachment import with_volumes_attached
from wavetank.model.assembled.kube import KUBE
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.scheduler import volumes
from wavetank.model.scheduler.scheduler import SCHEDULER
from wavetank.model.semantic_types import Uid

PLANE = KUBE.start(KubeConfig(objects=(storage_class(),)))
IN_ZONE_B = {"key": "topology.kubernetes.io/zone", "operator": "In", "values": ["zone-b"]}


def disk(mode: str = "ReadWriteOnce") -> PersistentVolume:
    """A volume of zone b."""
    said = {
        "accessModes": [mode],
        "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [IN_ZONE_B]}]}},
    }
    return PersistentVolume(
        ObjectMeta("disk", ""), PersistentVolumeSpec(rest=UntypedFields(freeze(said)))
    )


def with_disk_attached(plane: ControlPlane, *names: str) -> ControlPlane:
    for name in names:
        plane = with_object(plane, with_volumes_attached(plane.object(Node.kind, name), ["disk"]))
    return plane


def test_single_node_volume_attached_twice_is_reported() -> None:
    check = rwo_volume_attached_to_at_most_one_node
    plane = with_object(PLANE, disk())
    assert list(check(with_disk_attached(plane, "n1"))) == []
    assert list(check(with_disk_attached(plane, "n1", "n2"))) == [
        "single-node volume disk is attached to nodes n1 and n2 at the same time"
    ]
    shared = with_object(PLANE, disk("ReadWriteMany"))
    assert list(check(with_disk_attached(shared, "n1", "n2"))) == []


def test_binding_against_volume_node_affinity_is_reported(monkeypatch) -> None:
    """The scheduler forgets what volumes say of nodes."""
    bound = claim()
    bound = evolve(
        bound,
        spec=evolve(bound.spec, rest=bound.spec.rest.set("volumeName", "disk")),
        status=VolumeStatus("Bound"),
    )
    for forgets in (False, True):
        if forgets:
            monkeypatch.setattr(volumes, "volume_affinity_matches", lambda volume, node: True)
        scheduler = ControllerDriver(SCHEDULER)
        wanting = pod("one", "")
        wanting = evolve(wanting, metadata=evolve(wanting.metadata, uid=Uid("one")))
        nodes = (example_node("n1", "zone-a"), example_node("n2", "zone-b"))
        scheduler.sees(*nodes, storage_class(), disk(), bound, wanting)
        scheduler.works(success_response)
        sentences: list[str] = []
        for seen in scheduler.observed:
            if isinstance(seen, Asked):
                run_monitor_step(
                    scheduler_respects_volume_topology_and_limits(None, seen), sentences
                )
        assert (
            "does not match the node affinity of PersistentVolume disk" in "; ".join(sentences)
        ) is forgets
