"""API server validation of object metadata and of several core kinds.

Models ``pkg/apis/*/validation`` and ``ValidateObjectMeta``. By convention, validation runs after
defaulting and after the object's types have been checked. Each function yields causes, which give
the field, the reason and the expected value. The kind table names the ``Validator`` functions of
each kind.
"""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Callable, Mapping
from operator import attrgetter
from typing import Any

from wavetank.model.api.causes import (
    FORBIDDEN,
    INVALID,
    REQUIRED,
    Cause,
    Causes,
)
from wavetank.model.api.config import ConfigMap, Secret
from wavetank.model.api.coordination import Lease
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.ephemeral_containers import validate_ephemeral_containers
from wavetank.model.api.int_or_percent_validation import validate_int_or_percent
from wavetank.model.api.json_mapping import ABSENT, to_camel_case
from wavetank.model.api.json_text import parse_json
from wavetank.model.api.label_keys import validate_label_key_conflicts
from wavetank.model.api.label_validation import (
    validate_format,
    validate_formats,
    validate_label_key,
    validate_label_selector,
    validate_labels,
    validate_non_negative,
    validate_non_negative_fields,
    validate_one_of,
    validate_range,
    validate_required,
    validate_schema_enum,
    validate_unique,
)
from wavetank.model.api.meta import KubeObject, ObjectMeta, OwnerReference
from wavetank.model.api.name_formats import (
    cidr_error,
    config_key_error,
    dns_label_error,
    dns_subdomain_error,
    label_value_error,
    qualified_name_error,
)
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.pod_requests import effective_requests
from wavetank.model.api.pod_validation import EPHEMERAL_CONTAINERS_FIELD, validate_pod_spec
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.struct_validation import validate_untyped_fields
from wavetank.model.api.untyped_fields import enumerate_list_field, nested_object
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import memoize_recent_calls

Validator = Callable[[Any], Causes]
NameValidator = Callable[[str], str | None]
UpdateValidator = Callable[[Any, Any], Causes]

MAX_ANNOTATIONS_SIZE = 256 * 1024
"""The maximum total size of an object's annotations, in characters."""


def validate_object_meta(obj: KubeObject, not_a_name: NameValidator) -> Causes:
    """Validate an object's name, namespace, labels, annotations, owners and finalizers.

    ``not_a_name`` checks the format of the name, and returns an error message or None.
    """
    metadata = obj.metadata
    if not metadata.name and not metadata.generate_name:
        yield Cause("metadata.name", REQUIRED, "name or generateName is required")
    yield from _validate_object_name(metadata, not_a_name)
    if metadata.namespace and (error := dns_label_error(metadata.namespace)) is not None:
        yield Cause("metadata.namespace", INVALID, f"{metadata.namespace!r}: {error}")
    if metadata.labels:
        yield from _validate_labels_cached(metadata.labels)
    if metadata.annotations:
        yield from validate_annotations(metadata.annotations)
    if metadata.owner_references:
        yield from _validate_owner_references(metadata.owner_references)
    if not metadata.finalizers:
        return
    for number, finalizer in enumerate(metadata.finalizers):
        yield from validate_label_key(finalizer, "metadata.finalizers")
        if is_built_in(obj) and obj.kind not in _KINDS_ALLOWING_ANY_FINALIZER:
            yield from validate_format(
                finalizer, finalizer_name_error, f"metadata.finalizers[{number}]"
            )
    if {"orphan", "foregroundDeletion"} <= set(metadata.finalizers):
        message = "finalizer orphan and foregroundDeletion cannot be both set"
        yield Cause("metadata.finalizers", INVALID, message)


@memoize_recent_calls(256)
def _validate_labels_cached(labels: Mapping[str, str]) -> tuple[Cause, ...]:
    """Validate an object's labels. Most updates keep them, and pods share their template's."""
    return tuple(validate_labels(labels, "metadata.labels"))


def validate_annotations(annotations: Mapping[str, str]) -> Causes:
    """Validate the keys and the total size of annotations."""
    for key in annotations:
        if (error := qualified_name_error(key.lower())) is not None:
            yield Cause("metadata.annotations", INVALID, f"the annotation {key!r}: {error}")
    if sum(len(k) + len(v) for k, v in annotations.items()) > MAX_ANNOTATIONS_SIZE:
        message = f"Too long: may not be more than {MAX_ANNOTATIONS_SIZE} bytes"
        yield Cause("metadata.annotations", "FieldValueTooLong", message)


_KINDS_ALLOWING_ANY_FINALIZER = (
    *("Event", "Lease", "PodDisruptionBudget", "RuntimeClass"),
    *("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"),
    *("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"),
)

STANDARD_FINALIZERS = ("kubernetes", "orphan", "foregroundDeletion")
"""The finalizer names that need no domain prefix."""


def finalizer_name_error(name: str) -> str | None:
    """Check a finalizer name on a built-in kind. Return an error message, or None if valid."""
    if "/" not in name and name not in STANDARD_FINALIZERS:
        return qualified_name_error(name) or "is neither a standard finalizer nor fully qualified"
    return qualified_name_error(name)


def is_built_in(obj: KubeObject) -> bool:
    """Return whether the object is of a built-in kind rather than a custom resource."""
    return not isinstance(obj, CustomResource)


def _validate_owner_references(owners: tuple[OwnerReference, ...]) -> Causes:
    """Validate that each owner reference is complete and at most one is a controller."""
    has_controller = False
    for number, owner in enumerate(owners):
        field_path = f"metadata.ownerReferences[{number}]"
        if owner.rest.get("apiVersion") is ABSENT:
            yield Cause(f"{field_path}.apiVersion", REQUIRED, "must not be empty")
        for field in ("kind", "name", "uid"):
            if not getattr(owner, field):
                yield Cause(f"{field_path}.{field}", REQUIRED, "must not be empty")
        if (owner.api_version, owner.kind) == ("v1", "Event"):
            yield Cause(field_path, INVALID, "an Event is disallowed from being an owner")
        if owner.controller and has_controller:
            message = "Only one reference can have Controller set to true"
            yield Cause("metadata.ownerReferences", INVALID, message)
        has_controller = has_controller or owner.controller


def _validate_object_name(metadata: ObjectMeta, check_name: NameValidator) -> Causes:
    if metadata.name and (error := check_name(metadata.name)) is not None:
        yield Cause("metadata.name", INVALID, f"{metadata.name!r}: {error}")
    if metadata.generate_name and not (metadata.name and metadata.uid):
        prefix = metadata.generate_name
        # maskTrailingDash drops two characters, so that a name of any length can be a prefix.
        masked = prefix[:-2] + "a" if prefix[1:].endswith("-") else prefix
        if (error := check_name(masked)) is not None:
            yield Cause("metadata.generateName", INVALID, f"{prefix!r}: {error}")


subdomain_name: NameValidator = dns_subdomain_error
label_name: NameValidator = dns_label_error
service_name: NameValidator = dns_label_error


def path_segment_name_error(text: str) -> str | None:
    """Check that a name is a valid URL path segment, the only requirement for some kinds."""
    if text in (".", "..") or "/" in text or "%" in text:
        return "must be a valid URL path segment: not '.' or '..', and without '/' or '%'"
    return None


def cron_job_name_error(text: str) -> str | None:
    """Check a CronJob's name, which must be short enough for its Jobs' time suffix."""
    return dns_subdomain_error(text, most=52)


# -- the kinds ------------------------------------------------------------------------------------


def validate_pod(obj: Pod) -> Causes:
    """Validate a Pod."""
    yield from validate_pod_spec(obj.spec, "spec")
    if obj.spec.rest.get(EPHEMERAL_CONTAINERS_FIELD):
        yield from validate_ephemeral_containers(obj.spec, f"spec.{EPHEMERAL_CONTAINERS_FIELD}")
    for number, volume in enumerate_list_field(obj.spec.rest, "volumes"):
        if volume.get("image") is not None and not nested_object(volume, "image").get("reference"):
            yield Cause(f"spec.volumes[{number}].image.reference", REQUIRED, "the field is missing")
    os_name = nested_object(obj.spec.rest, "os").get("name")
    yield from validate_one_of(os_name, ("linux", "windows"), "spec.os")
    for number, container in enumerate(obj.spec.containers):
        if container.image != container.image.strip():
            message = "must not have leading or trailing whitespace"
            yield Cause(f"spec.containers[{number}].image", INVALID, message)


def validate_pod_create(obj: Pod) -> Causes:
    """Apply the checks for a new Pod, which do not apply to a workload's pod template.

    A pod can therefore be rejected although its template was accepted.
    """
    spec = obj.spec
    if spec.affinity is not None or spec.topology_spread_constraints:
        yield from validate_label_key_conflicts(obj)
    if spec.resources is not None:
        requested = effective_requests(evolve(spec, resources=None, overhead=FrozenMap()))
        for name, limit in spec.resources.limits.items():
            if name not in spec.resources.requests and requested.get(name, 0) > limit:
                what = f"the containers request more {name} than the pod's limit"
                yield Cause("spec.resources.requests", INVALID, what)
    if obj.spec.rest.get(EPHEMERAL_CONTAINERS_FIELD):
        yield Cause(f"spec.{EPHEMERAL_CONTAINERS_FIELD}", FORBIDDEN, "cannot be set on create")
    if obj.spec.node_name and obj.spec.rest.get("schedulingGates"):
        what = "cannot be set until all schedulingGates have been cleared"
        yield Cause("spec.nodeName", FORBIDDEN, what)


def validate_node(obj: Node) -> Causes:
    """Validate a Node."""
    earlier_taints: set[tuple[str, str]] = set()
    for number, taint in enumerate(obj.spec.taints):
        yield from validate_label_key(taint.key, f"spec.taints[{number}].key")
        yield from validate_unique(
            (taint.key, taint.effect),
            earlier_taints,
            f"spec.taints[{number}]",
            f"{taint.key} with {taint.effect}",
        )
        yield from validate_format(taint.value, label_value_error, f"spec.taints[{number}].value")
        field_path = f"spec.taints[{number}].effect"
        yield from (
            validate_schema_enum(taint.effect, "core/v1/Taint", "effect", field_path)
            if taint.effect
            else validate_required("", field_path)
        )
    networks = obj.spec.rest.get("podCIDRs") or ()
    yield from validate_formats(networks, cidr_error, "spec.podCIDRs")
    if len({":" in network for network in networks}) < len(networks):
        yield Cause("spec.podCIDRs", INVALID, "expected at most one CIDR for each IP family")
    for name, amount in obj.status.allocatable.items():
        yield from validate_non_negative(amount, f"status.allocatable.{name}")


def validate_pdb(obj: PodDisruptionBudget) -> Causes:
    """Validate a PodDisruptionBudget."""
    spec = obj.spec
    if spec.min_available is not None and spec.max_unavailable is not None:
        message = "minAvailable and maxUnavailable are both given; keep one of them"
        yield Cause("spec", INVALID, message)
    yield from validate_int_or_percent(spec.min_available, "spec.minAvailable", most=100)
    yield from validate_int_or_percent(spec.max_unavailable, "spec.maxUnavailable", most=100)
    if spec.selector is not None:
        yield from validate_label_selector(spec.selector, "spec.selector")
    yield from validate_untyped_fields(spec.rest, "policy/v1/PodDisruptionBudgetSpec", "spec")


def validate_pdb_status(old: PodDisruptionBudget, new: PodDisruptionBudget) -> Causes:
    """Validate a PodDisruptionBudget's status: no count may be negative."""
    yield from validate_non_negative_fields(
        new.status,
        "status",
        "disruptions_allowed",
        "current_healthy",
        "desired_healthy",
        "expected_pods",
    )


def validate_config_data(obj: ConfigMap | Secret) -> Causes:
    """Validate the keys and the data size of a ConfigMap or a Secret."""
    for key in obj.data:
        yield from validate_format(key, config_key_error, f"data[{key}]")
    binary_data = nested_object(obj.rest, "binaryData")
    for key in binary_data:
        yield from validate_format(key, config_key_error, f"binaryData[{key}]")
        if key in obj.data:
            yield Cause(f"data[{key}]", INVALID, "duplicate of key present in binaryData")
    if (
        sum(len(str(each)) for part in (obj.data, binary_data) for each in part.values())
        > MAX_CONFIG_DATA_SIZE
    ):
        field_path = "data" if isinstance(obj, Secret) else ""
        yield Cause(
            field_path,
            "FieldValueTooLong",
            f"Too long: may not be more than {MAX_CONFIG_DATA_SIZE} bytes",
        )


MAX_CONFIG_DATA_SIZE = 1024 * 1024
"""The maximum total size of a ConfigMap's or a Secret's data, in characters."""


REQUIRED_KEYS_BY_SECRET_TYPE = {
    "kubernetes.io/tls": ("tls.crt", "tls.key"),
    "kubernetes.io/dockerconfigjson": (".dockerconfigjson",),
    "kubernetes.io/dockercfg": (".dockercfg",),
    "kubernetes.io/ssh-auth": ("ssh-privatekey",),
}
"""The required data keys, by Secret type."""


def validate_secret(obj: Secret) -> Causes:
    """Validate a Secret."""
    yield from validate_config_data(obj)
    for key in REQUIRED_KEYS_BY_SECRET_TYPE.get(obj.type, ()):
        if key not in obj.data:
            yield Cause(f"data[{key}]", REQUIRED, "Required value")
        elif key.startswith(".docker") and not _is_base64_json_object(obj.data[key]):
            yield Cause(f"data[{key}]", INVALID, "expected a JSON object")
    account_annotation = "kubernetes.io/service-account.name"
    is_token = obj.type == "kubernetes.io/service-account-token"
    if is_token and not obj.metadata.annotations.get(account_annotation):
        yield Cause(f"metadata.annotations[{account_annotation}]", REQUIRED, "the field is missing")
    if obj.type == "kubernetes.io/basic-auth" and not {"username", "password"} & set(obj.data):
        for key in ("username", "password"):
            yield Cause(
                f"data[{key}]",
                REQUIRED,
                f"a Secret of type {obj.type} requires a username or a password",
            )


def _is_base64_json_object(encoded: str) -> bool:
    """Return whether base64 data decodes to a JSON object."""
    try:
        return isinstance(parse_json(b64decode(encoded).decode()), dict)
    except ValueError:
        return False


def validate_namespace(obj: Namespace) -> Causes:
    """Validate a Namespace."""
    for name in obj.spec.finalizers:
        yield from validate_format(name, finalizer_name_error, "spec.finalizers")


def validate_lease(obj: Lease) -> Causes:
    """Validate a Lease."""
    seconds = obj.spec.lease_duration_seconds
    yield from validate_range(seconds, "spec.leaseDurationSeconds", 1)
    yield from validate_non_negative(obj.spec.lease_transitions, "spec.leaseTransitions")


def accept_any_object(obj: Any) -> Causes:
    """Accept any object. Used for kinds of which only the metadata is validated."""
    return iter(())


def validate_immutable_fields(old: Any, new: Any, paths: tuple[str, ...]) -> Causes:
    """Validate that the attributes at these paths (``spec.node_name``) have not changed."""
    for path in paths:
        read = attrgetter(path)
        if read(old) != read(new):
            field = ".".join(to_camel_case(name) for name in path.split("."))
            yield Cause(field, INVALID, "field is immutable")


def validate_config_data_update(old: ConfigMap | Secret, new: ConfigMap | Secret) -> Causes:
    """Validate that an update does not change a ConfigMap or Secret that is marked immutable."""
    if not old.immutable:
        return
    for field, before, after in (
        ("immutable", old.immutable, new.immutable),
        ("data", old.data, new.data),
        ("binaryData", old.rest.get("binaryData"), new.rest.get("binaryData")),
    ):
        if before != after:
            yield Cause(field, FORBIDDEN, "field is immutable when `immutable` is set")


def accept_any_update(old: Any, new: Any) -> Causes:
    """Accept any update. Used for kinds that have no update rules beyond immutable fields."""
    return iter(())
