"""Warns of what admission assumes about the objects that a test writes."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.manifests.inventory.assumed_storage import (
    describe_shared_local_claims,
    describe_unpinned_classes,
    ephemeral_claims,
)
from wavetank.manifests.inventory.placeholders import (
    DEFAULT_STORAGE_CLASS,
    is_placeholder,
    namespaces_and_accounts_of,
    template_class_names,
)
from wavetank.manifests.inventory.workloads import pod_selector_of
from wavetank.model.api.meta import KubeObject, controller_of, key_of
from wavetank.model.api.selectors import matches
from wavetank.model.api.untyped_fields import enumerate_list_field, nested_object
from wavetank.model.api.volume_binding import (
    PLACEHOLDER_PROVISIONER,
    find_matching_volumes,
    storage_class_name_of,
)
from wavetank.model.apiserver.admission.config import POLICY_KIND, default_cluster_admission
from wavetank.model.apiserver.range_allocator import NODE_PORT_RANGE
from wavetank.model.apiserver.service_allocation import allocated_node_ports
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.hash_selectors import selects_by_hash
from wavetank.model.controllers.new_replica_set import POD_TEMPLATE_HASH_LABEL
from wavetank.model.grouping import group_pairs
from wavetank.stateful.differences.warned import (
    SHARED_LOCAL_VOLUME,
    SHORT_NAMES,
    UNPINNED_LOCAL_VOLUME,
)
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.pass_warnings import is_plain_test, warn_at_test, warn_if_test_passes


def warn_of_assumptions(execution: Execution[Any], written: Sequence[Any]) -> None:
    """Warn of each undefined Namespace, account or StorageClass that only these objects name.

    Also warn of each admission policy that could not judge them, and of unusual node ports.
    """
    plane = control_plane_of(execution.run.state)
    named = namespaces_and_accounts_of(written) - set(plane.known_missing)
    if assumed := {each for each in named if plane.stored_object(*each) is None}:
        assumed -= namespaces_and_accounts_of(
            (*plane.config.objects, *(plane.config.running or ()))
        )
    assumed.update(_assumed_classes(plane, written))
    for cause in (
        *UNPINNED_LOCAL_VOLUME.named(describe_unpinned_classes(written)),
        *SHARED_LOCAL_VOLUME.named(describe_shared_local_claims(written, _given_storage(plane))),
        *SHORT_NAMES.named(_describe_shared_hashes(plane, written)),
        *SHORT_NAMES.named(_describe_taken_names(plane, written)),
    ):
        warn_of_assumption(execution, cause)
    for kind, key in sorted(assumed):
        warn_of_assumption(
            execution,
            f"a kubectl call names {kind} {key}, which is not in the manifests and is assumed to "
            "exist; correct the name, or define it",
        )
    if ports := _unusual_node_ports(written):
        ports -= _unusual_node_ports(plane.config.objects)
    for port in sorted(ports):
        warn_of_assumption(
            execution,
            f"node port {port} is outside the default range, {NODE_PORT_RANGE[0]} to "
            f"{NODE_PORT_RANGE[-1]}; --service-node-port-range is assumed to include it",
        )
    rules = default_cluster_admission().rules
    for policy in plane.stored_objects(POLICY_KIND):
        title = f"{POLICY_KIND} {key_of(policy)}"
        for _, validation in enumerate_list_field(policy.spec.rest, "validations"):
            if rules is None:
                warn_of_assumption(execution, f"{title} is not enforced; install wavetank[cel]")
            elif not rules.understands(expression := validation.get("expression", "")):
                warn_of_assumption(execution, f"{title}: {expression!r:.80} is not evaluated")


def _given_storage(plane: ControlPlane) -> list[Any]:
    """Return the StorageClasses, and the volumes that the manifests or the test define."""
    given = (*plane.config.objects, *plane.config.edits)
    volumes = (each for each in given if each.kind == "PersistentVolume")
    return [*plane.stored_objects("StorageClass"), *volumes]


def _assumed_classes(plane: ControlPlane, written: Sequence[Any]) -> Iterator[tuple[str, str]]:
    """Yield the kind and name of each assumed StorageClass that no initial object names."""
    names = _class_names(list(_without_static_storage(plane, written)))
    for name in names - {key_of(DEFAULT_STORAGE_CLASS)}:  # admission has set that name
        is_assumed = is_placeholder(plane.stored_object("StorageClass", name))
        if is_assumed and name not in _class_names(plane.config.objects):
            yield "StorageClass", name


def _without_static_storage(plane: ControlPlane, written: Sequence[Any]) -> Iterator[Any]:
    """Leave out volumes, and a matching claim for each of the user's. They need no class."""
    volumes = [
        e
        for e in plane.stored_objects("PersistentVolume")
        if nested_object(e.spec.rest, "csi").get("driver") != PLACEHOLDER_PROVISIONER
    ]
    for each in written:
        is_claim = each.kind == "PersistentVolumeClaim"
        stored = is_claim and plane.stored_object(each.kind, key_of(each))
        if stored and (found := find_matching_volumes(stored, None, volumes, None)):
            volumes.remove(found[0])
        elif each.kind != "PersistentVolume":
            yield each


def _class_names(objects: Sequence[Any]) -> set[str]:
    names: set[str | None] = set()
    for each in (*objects, *ephemeral_claims(objects)):
        if each.kind in ("PersistentVolumeClaim", "PersistentVolume"):
            names.add(storage_class_name_of(each))
        elif each.kind == "StatefulSet":
            names.update(template_class_names(each))
    return set(filter(None, names))


def _describe_shared_hashes(plane: ControlPlane, written: Sequence[Any]) -> Iterator[str]:
    """Yield a warning for each selector that pins a short hash which several ReplicaSets have."""
    for obj in (each for each in written if each.kind in ("Service", "PodDisruptionBudget")):
        selector = pod_selector_of(obj)
        if not selects_by_hash(selector):
            continue
        names_by_hash = group_pairs(
            (each.spec.template.labels.get(POD_TEMPLATE_HASH_LABEL), each.metadata.name)
            for each in plane.stored_objects("ReplicaSet")
            if each.metadata.namespace == obj.metadata.namespace
            and matches(selector, each.spec.template.labels)
        )
        for names in (each for each in names_by_hash.values() if len(each) > 1):
            yield (
                f"{obj.kind} {key_of(obj)} selects the ReplicaSets {' and '.join(names)}, which "
                f"share a {POD_TEMPLATE_HASH_LABEL} only in the model; add a Service that "
                "selects both to the manifests, or select another label"
            )


def _describe_taken_names(plane: ControlPlane, written: Sequence[Any]) -> Iterator[str]:
    """Yield a warning for each StatefulSet whose pod names another workload has generated."""
    for obj in (each for each in written if each.kind == "StatefulSet"):
        for pod in plane.stored_objects("Pod"):
            stem, _, suffix = key_of(pod).rpartition("-")
            owner = controller_of(pod)
            if stem == key_of(obj) and suffix.isdigit() and owner and owner.kind != obj.kind:
                yield (
                    f"StatefulSet {stem} may need the name of pod {key_of(pod)}, which in "
                    f"Kubernetes would be random; rename it or {owner.kind} {owner.name}"
                )


def _unusual_node_ports(objects: Sequence[Any]) -> set[int]:
    specs = (each.spec for each in objects if each.kind == "Service")
    ports = (port for spec in specs for port in allocated_node_ports(spec))
    return {port for port in ports if port not in NODE_PORT_RANGE}


def namespace_of(obj: KubeObject) -> str:
    """Return the namespace that an object is in, or that it defines."""
    return key_of(obj) if obj.kind == "Namespace" else obj.metadata.namespace


def warn_of_assumption(execution: Execution[Any], cause: str) -> None:
    """Warn a plain test at once, because the assumption may be why it fails."""
    if is_plain_test(execution.machine):
        warn_at_test(type(execution.machine), cause)
    else:
        warn_if_test_passes(execution.machine, cause)
