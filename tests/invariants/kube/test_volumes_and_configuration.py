"""Volumes and ConfigMaps: each invariant on a world that breaks it, and on one that does not."""

from __future__ import annotations

from attrs import evolve

from tests.invariants.kube.test_kube_invariants import with_object
from tests.model.controllers.conftest import Driven, granted
from tests.model.controllers.test_volumes import claim, pod, storage
from wavetank.defects.kube.h14_mixed_configuration import settings
from wavetank.invariants.asking import fold
from wavetank.invariants.kube.kubelet.pod_dependencies import mounted_configuration_is_followed
from wavetank.invariants.kube.kubelet.pod_dependencies import replicas_have_one_configuration
from wavetank.invariants.kube.scheduler.placement import pods_go_where_their_volumes_are
from wavetank.invariants.kube.storage.attachments import a_volume_of_one_node_is_attached_once
from wavetank.model.api.attachment import with_attached
from wavetank.model.api.meta import ObjectMeta, OwnerReference
from wavetank.model.api.node import Node
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeSpec, VolumeStatus
from wavetank.model.api.wire import Rest, freeze
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.machine import Sandbox
from wavetank.model.scheduler import volumes
from wavetank.model.scheduler.scheduler import SCHEDULER
from wavetank.model.sorts import Uid
from wavetank.model.worlds.kube import KUBE

PLANE = KUBE.start(KubeConfig(objects=(storage(),)))
IN_ZONE_B = {"key": "topology.kubernetes.io/zone", "operator": "In", "values": ["zone-b"]}


def disk(mode: str = "ReadWriteOnce") -> PersistentVolume:
    """A volume of zone b."""
    said = {
        "accessModes": [mode],
        "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [IN_ZONE_B]}]}},
    }
    return PersistentVolume(ObjectMeta("disk", ""), PersistentVolumeSpec(rest=Rest(freeze(said))))


def attached(plane: ControlPlane, *names: str) -> ControlPlane:
    for name in names:
        plane = with_object(plane, with_attached(plane.object(Node.kind, name), ["disk"]))
    return plane


def test_a_volume_of_one_node_on_two() -> None:
    check = a_volume_of_one_node_is_attached_once
    plane = with_object(PLANE, disk())
    assert list(check(attached(plane, "n1"))) == []
    assert list(check(attached(plane, "n1", "n2"))) == ["volume disk is attached to n1 and n2"]
    shared = with_object(PLANE, disk("ReadWriteMany"))
    assert list(check(attached(shared, "n1", "n2"))) == []


def test_a_pod_is_sent_away_from_its_volume(monkeypatch) -> None:
    """The scheduler forgets what volumes say of nodes."""
    bound = claim()
    bound = evolve(
        bound,
        spec=evolve(bound.spec, rest=bound.spec.rest.set("volumeName", "disk")),
        status=VolumeStatus("Bound"),
    )
    for forgets in (False, True):
        if forgets:
            monkeypatch.setattr(volumes, "can_be_on", lambda volume, node: True)
        scheduler = Driven(SCHEDULER)
        wanting = pod("one", "")
        wanting = evolve(wanting, metadata=evolve(wanting.metadata, uid=Uid("one")))
        nodes = (example_node("n1", "zone-a"), example_node("n2", "zone-b"))
        scheduler.sees(*nodes, storage(), disk(), bound, wanting)
        scheduler.works(granted)
        sentences: list[str] = []
        for seen in scheduler.observed:
            if isinstance(seen, Asked):
                fold(pods_go_where_their_volumes_are(None, seen), sentences)
        assert ("which cannot have its volume disk" in "; ".join(sentences)) is forgets


def mounting(plane: ControlPlane, node: str, name: str, version: int) -> ControlPlane:
    """A pod of the ReplicaSet ``web`` runs there, with the ConfigMap as of this version."""
    owner = OwnerReference("ReplicaSet", "web", Uid("rs"))
    made = pod(name, node)
    metadata = evolve(made.metadata, uid=Uid(name), owner_references=(owner,))
    plane = with_object(plane, evolve(made, metadata=metadata))
    runs = (ContainerRun("db", state="running", started_at=0),)
    versions = FrozenMap({"ConfigMap default/web": version})
    sandbox = Sandbox(f"default/{name}", Uid(name), containers=runs, mounted=versions)
    machine = plane.machines[node].with_pod(sandbox)
    return evolve(plane, machines=plane.machines.set(node, machine))


def test_a_configuration_that_is_not_followed() -> None:
    plane = with_object(PLANE, settings("blue"))
    newest = plane.store.revision
    plane = mounting(plane, "n1", "one", newest)
    assert list(mounted_configuration_is_followed(plane)) == []
    assert list(replicas_have_one_configuration(plane)) == []
    plane = mounting(plane, "n2", "two", newest - 1)
    (old,) = mounted_configuration_is_followed(plane)
    assert old.startswith(f"pod default/two on n2 has ConfigMap default/web as of {newest - 1}")
    assert len(list(replicas_have_one_configuration(plane))) == 1
