"""Leaves out the system objects that would change what a user's controller or invariant counts.

``objects`` can hide them from a test, but not from a controller's watch or from the observed
writes. A controller that creates an object for each Service would create one more than the test
finds Services.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator

from wavetank.core.models import all_custom_controllers, model_named
from wavetank.invariants.invariant import Kind
from wavetank.model.api.config import ROOT_CA_CONFIG_MAP
from wavetank.model.api.namespace import SYSTEM_NAMESPACES
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.assembled.served_cluster import API_SERVICE
from wavetank.model.cluster.config import KubeConfig
from wavetank.stateful.options.built_in_invariants import SelectedInvariants
from wavetank.stateful.options.machine_options import MachineOptions
from wavetank.stateful.user_code.side_effects import SharedState

SYSTEM_PARTS = {
    "Namespace": "undefined Namespaces",
    "ServiceAccount": "ServiceAccount default",
    ROOT_CA_CONFIG_MAP: f"ConfigMap {ROOT_CA_CONFIG_MAP}",
    API_SERVICE: f"Service {API_SERVICE}",
}
"""The parts of a cluster (``further_parts.py``) that are system objects, with their labels."""

_PARTS_BY_KIND = {
    "Namespace": "Namespace",
    "ServiceAccount": "ServiceAccount",
    "ConfigMap": ROOT_CA_CONFIG_MAP,
    **dict.fromkeys(("Service", "Endpoints", "EndpointSlice"), API_SERVICE),
}

_PARTS_BY_OBJECT_NAME = {
    ROOT_CA_CONFIG_MAP: ROOT_CA_CONFIG_MAP,
    API_SERVICE: API_SERVICE,
    **{name: "Namespace" for name in SYSTEM_NAMESPACES if name != "default"},
    **dict.fromkeys(("namespace/default", "ns/default"), "Namespace"),
}
"""The names by which a test asks for system objects. Almost any test has the word ``default``."""

_PARTS_BY_QUOTA_RESOURCE = {
    "serviceaccounts": "ServiceAccount",
    "configmaps": ROOT_CA_CONFIG_MAP,
    "services": API_SERVICE,
}

_WRITTEN_KINDS = frozenset({"ServiceAccount", "ConfigMap"})
"""The other system objects exist from the start, so no observation has them."""

_LISTING_METHODS = frozenset({"list", "objects", "cache", "caches"})


def requested_parts(names: Collection[str]) -> set[str]:
    """Return the parts that code with these ``names`` asks for, by name or with ``system=``."""
    table = _PARTS_BY_OBJECT_NAME | (_PARTS_BY_KIND if "system=" in names else {})
    return {part for name, part in table.items() if name in names}


def omitted_parts(options: MachineOptions, cluster: KubeConfig, names: Collection[str]) -> set[str]:
    """Return the parts that the user's code watches, unless the test or a quota needs them."""
    kinds = {*_kinds_of_controllers(cluster), *_kinds_of_observers(options)}
    watched = {part for kind, part in _PARTS_BY_KIND.items() if kind in kinds}
    return watched and watched - requested_parts(names) - _parts_under_quota(cluster, names)


def _parts_under_quota(cluster: KubeConfig, names: Collection[str]) -> set[str]:
    """Return the parts that a quota counts, in the manifests or in the test's own text."""
    words = set(re.findall(r"\w+", " ".join(names)))
    resources = words if ResourceQuota.kind in words else set()
    for each in cluster.objects:
        if isinstance(each, ResourceQuota):
            limits = each.spec.rest.get("hard") or ()
            resources.update(name.removeprefix("count/") for name in limits)
    return {part for name, part in _PARTS_BY_QUOTA_RESOURCE.items() if name in resources}


def _kinds_of_controllers(cluster: KubeConfig) -> Iterator[str]:
    for each in all_custom_controllers():
        if each.name not in cluster.disabled_controllers:
            attributes = SharedState(object, (each,)).attributes
            reads_all = not each.reconciles or _LISTING_METHODS & attributes
            yield from each.kinds if reads_all else (each.reconciles,)


def _kinds_of_observers(options: MachineOptions) -> Iterator[str]:
    for each in SelectedInvariants(options, model_named(options.model), "").users:
        filters = [ghost.of for ghost in each.all_ghosts if ghost.sees]
        if each.sees or each.kind is Kind.HISTORY:
            filters.append(each.of)
        for kinds in filters:
            yield from _WRITTEN_KINDS.intersection(kinds or _names_in(each))


def _names_in(definition: object) -> set[str]:
    code = SharedState(object, (definition,))
    return code.names | code.strings
