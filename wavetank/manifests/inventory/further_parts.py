"""Adds the parts of a complete cluster to a test's: controllers, informers and system objects.

Every test gets the parts that act in any cluster. A part that only reacts to certain objects is
added when the test has or writes one:

- An Endpoints object adds the mirroring to EndpointSlices.
- All kinds are garbage collected if an object or a patch has ``ownerReferences``, and otherwise
  only those that controllers own.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Any

from attrs import evolve

from wavetank.manifests import Manifests
from wavetank.manifests.approximations import as_replication_controller
from wavetank.manifests.inventory.assumed_storage import ephemeral_claims
from wavetank.manifests.inventory.workloads import kind_and_key_of
from wavetank.model.api.account import ServiceAccount
from wavetank.model.api.config import ROOT_CA_CONFIG_MAP
from wavetank.model.api.meta import KubeObject, ObjectMeta
from wavetank.model.api.namespace import SYSTEM_NAMESPACES, Namespace
from wavetank.model.apiserver.watch_cache import ALL_KINDS_STREAM
from wavetank.model.assembled.served_cluster import API_SERVICE, api_service_objects
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.controllers.cordon_taint import CORDON_TAINT_CONTROLLER
from wavetank.model.controllers.core_endpoints import CORE_ENDPOINTS_CONTROLLER
from wavetank.model.controllers.endpoint_mirroring import SLICE_MIRRORING_CONTROLLER
from wavetank.model.controllers.ephemeral_volumes import EPHEMERAL_VOLUME_CONTROLLER
from wavetank.model.controllers.replica_set import REPLICATION_MANAGER
from wavetank.model.controllers.role_aggregation import ROLE_AGGREGATION_CONTROLLER
from wavetank.model.controllers.root_ca import ROOT_CA_PUBLISHER, root_ca_config_map
from wavetank.model.controllers.service_accounts import (
    DEFAULT_SERVICE_ACCOUNT,
    SERVICE_ACCOUNT_CONTROLLER,
)
from wavetank.model.controllers.volume_protection import (
    PV_PROTECTION_CONTROLLER,
    PVC_PROTECTION_CONTROLLER,
)

CONTROLLERS_BY_NAME = {
    "Endpoints": CORE_ENDPOINTS_CONTROLLER,
    "ServiceAccount": SERVICE_ACCOUNT_CONTROLLER,
    ROOT_CA_CONFIG_MAP: ROOT_CA_PUBLISHER,
    "taints": CORDON_TAINT_CONTROLLER,
    "PersistentVolumeClaim": PVC_PROTECTION_CONTROLLER,
    "PersistentVolume": PV_PROTECTION_CONTROLLER,
}
"""The controllers that act unasked, by the kind, object or field that they write."""

ALL_PARTS = frozenset(
    {*CONTROLLERS_BY_NAME, API_SERVICE, "Namespace", "EndpointSlice", "ReplicationController"}
)
"""The parts of a new run. A stored one may have fewer."""

_CONTROLLERS_BY_WRITTEN_KIND = {
    "Endpoints": (CORE_ENDPOINTS_CONTROLLER, SLICE_MIRRORING_CONTROLLER),
    "ReplicationController": (REPLICATION_MANAGER,),
    "PersistentVolumeClaim": (PVC_PROTECTION_CONTROLLER,),
    "PersistentVolume": (PV_PROTECTION_CONTROLLER,),
}

_CONTROLLERS_OF_RARE_DEPENDENTS = frozenset(
    each.name
    for each in (SLICE_MIRRORING_CONTROLLER, REPLICATION_MANAGER, EPHEMERAL_VOLUME_CONTROLLER)
)
"""The controllers whose objects only a garbage collector of all kinds deletes."""


def has_fixed_parts(config: KubeConfig) -> bool:
    """Return whether the cluster's source decides its parts, so that a test adds none."""
    return any((config.complete, config.is_imported, config.controllers, config.real_components))


def parts_of(config: KubeConfig) -> frozenset[str]:
    """Return the parts with which a cluster was completed."""
    found = {name for name, e in CONTROLLERS_BY_NAME.items() if e.name in config.extra_controllers}
    if REPLICATION_MANAGER.name in config.extra_controllers:
        found.add("ReplicationController")
    if "Node" in config.extra_informers:
        found.add("EndpointSlice")
    for each in config.assumed_objects:
        found.add(each.kind if isinstance(each, Namespace | ServiceAccount) else each.metadata.name)
    return ALL_PARTS & found


def with_replication_controllers(config: KubeConfig, manifests: Manifests) -> KubeConfig:
    """Restore the ReplicationControllers that were read as ReplicaSets."""
    objects = (
        as_replication_controller(obj) if kind_and_key_of(obj) in manifests.converted else obj
        for obj in config.objects
    )
    return evolve(config, objects=tuple(objects))


def complete_fields(
    config: KubeConfig,
    named: Collection[str] = (),
    coming: Sequence[Any] = (),
    omitted: Collection[str] = (),
) -> dict[str, Any]:
    """Return the fields that have to change for the parts that a test uses, with their values.

    ``named`` are some of ``ALL_PARTS``, and ``coming`` the objects that it is about to apply.
    The parts in ``omitted`` are left out even if they are named.
    """
    if has_fixed_parts(config):
        return {}
    objects = (*config.objects, *config.edits, *coming)
    named = {*named} - {*omitted}
    controllers: list[str] = [
        each.name for name, each in CONTROLLERS_BY_NAME.items() if name in named
    ]
    controllers += _controllers_for(objects, config)
    informers = ["Node"] if "EndpointSlice" in named else []  # for the zones of endpoints
    if CORE_ENDPOINTS_CONTROLLER.name in controllers:
        informers.append("Endpoints")
    if (
        _CONTROLLERS_OF_RARE_DEPENDENTS.intersection(controllers)
        or any(each.metadata.owner_references for each in objects)
        or _is_patched(config, "ownerReferences")
        or any(each.propagation in ("Foreground", "Orphan") for each in config.deletions)
    ):
        informers.append(ALL_KINDS_STREAM)
    added: dict[str, Sequence[Any]] = {
        "extra_controllers": controllers,
        "extra_informers": informers,
        "assumed_objects": [e for e in _system_objects(config, named) if e.kind not in omitted],
    }
    return {
        name: tuple(dict.fromkeys((*getattr(config, name), *values)))
        for name, values in added.items()
        if not set(values).issubset(getattr(config, name))
    }


def _is_patched(config: KubeConfig, field: str) -> bool:
    return any(each.mentions(field) for each in config.patches)


def _controllers_for(objects: Sequence[Any], config: KubeConfig) -> Iterator[str]:
    for obj in (*objects, *config.patches):
        yield from (each.name for each in _CONTROLLERS_BY_WRITTEN_KIND.get(obj.kind, ()))
    if any(ephemeral_claims(objects)) or _is_patched(config, repr("ephemeral")):
        yield EPHEMERAL_VOLUME_CONTROLLER.name
    is_aggregated = any("aggregationRule" in each.rest for each in objects)
    if is_aggregated or _is_patched(config, "aggregationRule"):
        yield ROLE_AGGREGATION_CONTROLLER.name


def _system_objects(config: KubeConfig, named: Collection[str]) -> Iterator[KubeObject]:
    used = (
        each.metadata.name if isinstance(each, Namespace) else each.metadata.namespace
        for each in (*config.objects, *(config.running or ()))
    )
    for namespace in sorted({*SYSTEM_NAMESPACES, *used} - {""}):
        if any(each in named for each in (Namespace.kind, ServiceAccount.kind, ROOT_CA_CONFIG_MAP)):
            yield Namespace(ObjectMeta(namespace, ""))
        if ServiceAccount.kind in named:
            yield ServiceAccount(ObjectMeta(DEFAULT_SERVICE_ACCOUNT, namespace))
        if ROOT_CA_CONFIG_MAP in named:
            yield root_ca_config_map(namespace, config.root_ca)
    if API_SERVICE in named:
        yield from api_service_objects()
