"""Placeholder objects for what manifests refer to but leave to their cluster."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from wavetank.manifests import Manifests
from wavetank.manifests.inventory.workloads import kind_and_key_of, representative_pods
from wavetank.model.api.json_mapping import UntypedFields
from wavetank.model.api.meta import ObjectMeta, with_annotation
from wavetank.model.api.namespace import SYSTEM_NAMESPACES
from wavetank.model.api.pod import Pod
from wavetank.model.api.quota import PriorityClass
from wavetank.model.api.runtime_class import RuntimeClass
from wavetank.model.api.storage import PersistentVolumeClaim, StorageClass
from wavetank.model.api.volume_attachment import PLACEHOLDER_ANNOTATION
from wavetank.model.api.volume_binding import (
    BETA_STORAGE_CLASS_ANNOTATION,
    DEFAULT_CLASS_ANNOTATION,
    LOCAL_STORAGE,
    PLACEHOLDER_PROVISIONER,
    is_default_class,
    storage_class_name_of,
)
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.references import ConfigReference, config_references
from wavetank.model.kubelet.status_manager import readiness_gate_types

DEFAULT_STORAGE_CLASS = StorageClass(
    ObjectMeta(
        "default-of-the-cluster", "", annotations=FrozenMap({DEFAULT_CLASS_ANNOTATION: "true"})
    ),
    PLACEHOLDER_PROVISIONER,
)
"""The generated default StorageClass, for claims that name none."""


def generate_storage_classes(manifests: Manifests) -> tuple[StorageClass, ...]:
    """Generate the StorageClasses that claims name and the input lacks.

    Generate none if the input has no volume or class, or if it has nodes. A default cluster then
    assumes them (``assumed_storage.py``).
    """
    has_storage = manifests.of_kind("PersistentVolume") or manifests.of_kind("StorageClass")
    if manifests.of_kind("Node") or not has_storage:
        return ()
    return missing_storage_classes(manifests, manifests.of_kind("PersistentVolumeClaim"))


def missing_storage_classes(
    manifests: Manifests, claims: Sequence[PersistentVolumeClaim]
) -> tuple[StorageClass, ...]:
    """Return a placeholder for each missing class of these claims, and of the claim templates.

    The class of a given volume has no provisioner, unless that volume has a CSI driver.
    """
    volumes = manifests.of_kind("PersistentVolume")
    classes = manifests.of_kind("StorageClass")
    wanted = {
        storage_class_name_of(each) for each in claims if not each.spec.rest.get("volumeName")
    }
    for owner in manifests.of_kind("StatefulSet"):
        wanted.update(template_class_names(owner))
    manual = {storage_class_name_of(each) for each in volumes if "csi" not in each.spec.rest}
    present = manual | {each.metadata.name for each in classes}
    named = sorted(name for name in wanted if name and name not in present)
    generated = list(map(_assumed_class, named))
    if None in wanted and not any(map(is_default_class, classes)):
        generated.append(DEFAULT_STORAGE_CLASS)
    return tuple(map(as_placeholder, generated))


def _assumed_class(name: str) -> StorageClass:
    # A local volume can be provisioned only once its pod has a node.
    fields = {"volumeBindingMode": "WaitForFirstConsumer"} if LOCAL_STORAGE.search(name) else {}
    return StorageClass(ObjectMeta(name, ""), PLACEHOLDER_PROVISIONER, rest=UntypedFields(fields))


def template_class_names(stateful_set: Any) -> Iterator[str | None]:
    """Yield the StorageClass of each claim template. None is the default class."""
    for template in stateful_set.spec.volume_claim_templates:
        annotations = (template.get("metadata") or {}).get("annotations") or {}
        name = (template.get("spec") or {}).get("storageClassName")
        yield annotations.get(BETA_STORAGE_CLASS_ANNOTATION, name)


def as_placeholder(obj: Any) -> Any:
    """Return a StorageClass, claim or volume with the mark that it is assumed."""
    return with_annotation(obj, PLACEHOLDER_ANNOTATION, "true")


def is_placeholder(obj: Any) -> bool:
    """Return whether the object is an assumed StorageClass, claim or volume."""
    return obj is not None and PLACEHOLDER_ANNOTATION in obj.metadata.annotations


KIND_BY_CLASS_NAME_FIELD = {
    "priorityClassName": PriorityClass.kind,
    "runtimeClassName": RuntimeClass.kind,
}
"""The pod fields that name a cluster-scoped object, with its kind."""


def find_external_dependencies(objects: Sequence[Any]) -> tuple[str, ...]:
    """Return the ConfigMaps and Secrets that pods need and the objects lack, and all readiness
    gates.

    The result is for ``KubeConfig.granted``: in a simulation pods find these objects, and the gates
    are open, as a controller of the real cluster would open them.
    """
    pods = list(representative_pods(objects))
    needed = {each.name for pod in pods for each in config_references(pod)}
    needed |= {f"ReadinessGate {each}" for pod in pods for each in readiness_gate_types(pod)}
    return tuple(sorted(needed - set(map(kind_and_key_of, objects))))


def namespaces_and_accounts_of(objects: Sequence[Any]) -> set[tuple[str, str]]:
    """Return the kinds and keys of those that the objects need, except any cluster's own."""
    namespaces = {each.metadata.namespace for each in objects} - {"", *SYSTEM_NAMESPACES}
    named = {("Namespace", each) for each in namespaces}
    for pod in representative_pods(objects):
        if (account := pod.spec.rest.get("serviceAccountName") or "default") != "default":
            named.add(("ServiceAccount", f"{pod.metadata.namespace}/{account}"))
    return named


def assumed_to_exist(config: KubeConfig) -> tuple[str, ...]:
    """Return what the initial objects need and do not define, as in ``Namespace shop``."""
    named = set(map(" ".join, namespaces_and_accounts_of(config.objects)))
    return (*config.granted, *sorted(named - set(map(kind_and_key_of, config.objects))))


RequiredEntries = dict[tuple[str, str], set[str]]
"""The keys that a Secret or ConfigMap must have, by its kind, and its namespace and name."""


def required_entries_of(references: Iterable[ConfigReference]) -> RequiredEntries:
    """Return the objects and keys that these references require. Optional ones are left out."""
    required: RequiredEntries = {}
    for each in references:
        if not each.optional:
            required.setdefault((each.kind, each.key), set()).update(each.entries)
    return required


def generate_pod_classes(manifests: Manifests) -> tuple[Any, ...]:
    """Generate the PriorityClasses and RuntimeClasses that pods name and the input lacks."""
    pods = representative_pods(manifests.objects)
    present = set(map(kind_and_key_of, manifests.objects))
    return tuple(
        PriorityClass(ObjectMeta(each.key, ""))
        if each.kind == PriorityClass.kind
        else RuntimeClass(ObjectMeta(each.key, ""), "made-up")
        for each in dict.fromkeys(each for pod in pods for each in class_references(pod))
        if each.name not in present
    )


def class_references(pod: Pod) -> Iterator[ConfigReference]:
    """Yield the pod's references to a PriorityClass or RuntimeClass, except built-in ones."""
    for name, kind in KIND_BY_CLASS_NAME_FIELD.items():
        named = pod.spec.rest.get(name)
        if named and not named.startswith("system-"):
            yield ConfigReference(kind, named)


def next_rollout_image(image: str) -> str:
    """Return the image that a simulated rollout changes this one to."""
    return f"{image.partition('@')[0]}-next"
