"""The invariants of mounted ConfigMaps report a stale version."""

from __future__ import annotations

from attrs import evolve

from tests.invariants.kube.storage.test_attachments import PLANE
from tests.invariants.kube.test_convergence import with_object
from tests.model.controllers.test_volumes import pod
from wavetank.core.defects.kube.h14_mixed_configuration import DEFECT, web_config_map
from wavetank.invariants.kube.kubelet.pod_dependencies import (
    mounted_config_eventually_updates,
    replicas_see_same_config_version,
)
from wavetank.model.api.meta import OwnerReference
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.machine import Sandbox
from wavetank.model.semantic_types import Uid

MOUNTING_SPEC = DEFECT.config.objects[1].spec.template.spec


def with_mounted_config_map(
    plane: ControlPlane, node: str, name: str, version: int
) -> ControlPlane:
    """A pod of the ReplicaSet ``web`` runs there, with the ConfigMap as of this version."""
    owner = OwnerReference("ReplicaSet", "web", Uid("rs"))
    made = pod(name, node)
    metadata = evolve(made.metadata, uid=Uid(name), owner_references=(owner,))
    plane = with_object(plane, evolve(made, metadata=metadata, spec=MOUNTING_SPEC))
    runs = (ContainerRun("db", state="running", started_at=0),)
    versions = FrozenMap({"ConfigMap default/web": version})
    sandbox = Sandbox(f"default/{name}", Uid(name), containers=runs, mounted=versions)
    machine = plane.machines[node].with_pod(sandbox)
    return evolve(plane, machines=plane.machines.set(node, machine))


def test_stale_mounted_config_map_is_reported() -> None:
    plane = with_object(PLANE, web_config_map("blue"))
    newest = plane.store.revision
    plane = with_mounted_config_map(plane, "n1", "one", newest)
    assert list(mounted_config_eventually_updates(plane)) == []
    assert list(replicas_see_same_config_version(plane)) == []
    plane = with_mounted_config_map(plane, "n2", "two", newest - 1)
    (old,) = mounted_config_eventually_updates(plane)
    assert old.startswith(
        "pod default/two on node n2 still mounts ConfigMap default/web at resourceVersion "
        f"{newest - 1}"
    )
    assert len(list(replicas_see_same_config_version(plane))) == 1
