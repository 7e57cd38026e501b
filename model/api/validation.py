"""API server validation of object metadata and of several core kinds.

Models ``pkg/apis/*/validation`` and ``ValidateObjectMeta``. By convention, validation runs after
defaulting and after the object's types have been checked. Each function yields causes, which give
the field, the reason and the expected value. The kind table names the ``Rule`` functions of each
kind.
"""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from wavetank.model.api.causes import (
    DUPLICATE,
    FORBIDDEN,
    INVALID,
    NOT_SUPPORTED,
    REQUIRED,
    Cause,
)
from wavetank.model.api.config import ConfigMap, Secret
from wavetank.model.api.coordination import Lease
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.ephemeral_containers import ephemeral_containers_are_good
from wavetank.model.api.int_or_percent_validation import count_or_percent
from wavetank.model.api.json_mapping import ABSENT, camel
from wavetank.model.api.json_text import json_value
from wavetank.model.api.label_keys import label_key_conflicts
from wavetank.model.api.label_validation import (
    is_supported,
    key_is_good,
    labels_are_good,
    named,
    needed,
    not_negative,
    selector_is_good,
)
from wavetank.model.api.meta import KubeObject, ObjectMeta, OwnerReference
from wavetank.model.api.name_formats import (
    not_a_config_key,
    not_a_label,
    not_a_label_value,
    not_a_network,
    not_a_qualified_name,
    not_a_subdomain,
    not_an_address,
)
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.pod_requests import requests_of
from wavetank.model.api.pod_validation import EPHEMERAL, pod_spec_is_good
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.struct_validation import carried_is_good
from wavetank.model.api.untyped_fields import items_of, within
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import recent

Causes = Iterator[Cause]
Rule = Callable[[Any], Causes]
NameRule = Callable[[str], str | None]
ChangeRule = Callable[[Any, Any], Causes]

ANNOTATIONS_MOST = 256 * 1024
"""The maximum total size of an object's annotations, in characters."""


def metadata_is_good(obj: KubeObject, not_a_name: NameRule) -> Causes:
    """Validate an object's name, namespace, labels, annotations, owners and finalizers."""
    metadata = obj.metadata
    if not metadata.name and not metadata.generate_name:
        yield Cause("metadata.name", REQUIRED, "name or generateName is required")
    yield from _name(metadata, not_a_name)
    if metadata.namespace and (why := not_a_label(metadata.namespace)) is not None:
        yield Cause("metadata.namespace", INVALID, f"{metadata.namespace!r}: {why}")
    if metadata.labels:
        yield from _label_causes(metadata.labels)
    if metadata.annotations:
        yield from annotations_are_good(metadata.annotations)
    if metadata.owner_references:
        yield from _owners(metadata.owner_references)
    if not metadata.finalizers:
        return
    for number, finalizer in enumerate(metadata.finalizers):
        yield from key_is_good(finalizer, "metadata.finalizers")
        if is_built_in(obj) and obj.kind not in _TAKE_ANY_FINALIZER:
            yield from named(finalizer, not_a_finalizer, f"metadata.finalizers[{number}]")
    if {"orphan", "foregroundDeletion"} <= set(metadata.finalizers):
        what = "finalizer orphan and foregroundDeletion cannot be both set"
        yield Cause("metadata.finalizers", INVALID, what)


@recent(256)
def _label_causes(labels: Mapping[str, str]) -> tuple[Cause, ...]:
    """Validate an object's labels. Most updates keep them, and pods share their template's."""
    return tuple(labels_are_good(labels, "metadata.labels"))


def annotations_are_good(annotations: Mapping[str, str]) -> Causes:
    """Validate the keys and the total size of annotations."""
    for key in annotations:
        if (why := not_a_qualified_name(key.lower())) is not None:
            yield Cause("metadata.annotations", INVALID, f"the annotation {key!r}: {why}")
    if sum(len(k) + len(v) for k, v in annotations.items()) > ANNOTATIONS_MOST:
        what = f"must have at most {ANNOTATIONS_MOST} bytes"
        yield Cause("metadata.annotations", "FieldValueTooLong", what)


_TAKE_ANY_FINALIZER = (
    *("Event", "Lease", "PodDisruptionBudget", "RuntimeClass"),
    *("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"),
    *("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"),
)

STANDARD_FINALIZERS = ("kubernetes", "orphan", "foregroundDeletion")
"""The finalizer names that need no domain prefix."""


def not_a_finalizer(name: str) -> str | None:
    """Check a finalizer name on a built-in kind. Return an error message, or None if valid."""
    if "/" not in name and name not in STANDARD_FINALIZERS:
        return not_a_qualified_name(name) or "is neither a standard finalizer nor fully qualified"
    return not_a_qualified_name(name)


def is_built_in(obj: KubeObject) -> bool:
    """Return whether the object is of a built-in kind rather than a custom resource."""
    return not isinstance(obj, CustomResource)


def _owners(owners: tuple[OwnerReference, ...]) -> Causes:
    """Validate that each owner reference is complete and at most one is a controller."""
    has_controller = False
    for number, owner in enumerate(owners):
        at = f"metadata.ownerReferences[{number}]"
        if owner.rest.get("apiVersion") is ABSENT:
            yield Cause(f"{at}.apiVersion", REQUIRED, "must not be empty")
        for field in ("kind", "name", "uid"):
            if not getattr(owner, field):
                yield Cause(f"{at}.{field}", REQUIRED, "must not be empty")
        if (owner.api_version, owner.kind) == ("v1", "Event"):
            yield Cause(at, INVALID, "an Event is disallowed from being an owner")
        if owner.controller and has_controller:
            what = "Only one reference can have Controller set to true"
            yield Cause("metadata.ownerReferences", INVALID, what)
        has_controller = has_controller or owner.controller


def _name(metadata: ObjectMeta, not_a_name: NameRule) -> Causes:
    if metadata.name and (why := not_a_name(metadata.name)) is not None:
        yield Cause("metadata.name", INVALID, f"{metadata.name!r}: {why}")
    if metadata.generate_name and not (metadata.name and metadata.uid):
        prefix = metadata.generate_name
        # maskTrailingDash drops two characters, so that a name of any length can be a prefix.
        masked = prefix[:-2] + "a" if prefix[1:].endswith("-") else prefix
        if (why := not_a_name(masked)) is not None:
            yield Cause("metadata.generateName", INVALID, f"{prefix!r}: {why}")


subdomain_name: NameRule = not_a_subdomain
label_name: NameRule = not_a_label
service_name: NameRule = not_a_label


def path_segment_name(text: str) -> str | None:
    """Check that a name is a valid URL path segment, the only requirement for some kinds."""
    if text in (".", "..") or "/" in text or "%" in text:
        return "must be a valid URL path segment: not '.' or '..', and without '/' or '%'"
    return None


def address_name(text: str) -> str | None:
    """Check the name of an IPAddress, which must be the IP address itself."""
    return not_an_address(text)


def cron_job_name(text: str) -> str | None:
    """Check a CronJob's name, which must be short enough for its Jobs' time suffix."""
    return not_a_subdomain(text, most=52)


# -- the kinds ------------------------------------------------------------------------------------


def pod(obj: Pod) -> Causes:
    """Validate a Pod."""
    yield from pod_spec_is_good(obj.spec, "spec")
    if obj.spec.rest.get(EPHEMERAL):
        yield from ephemeral_containers_are_good(obj.spec, f"spec.{EPHEMERAL}")
    for number, volume in items_of(obj.spec.rest, "volumes"):
        if volume.get("image") is not None and not within(volume, "image").get("reference"):
            yield Cause(f"spec.volumes[{number}].image.reference", REQUIRED, "the field is missing")
    system = within(obj.spec.rest, "os").get("name")
    if system not in (None, "linux", "windows"):
        yield Cause("spec.os", NOT_SUPPORTED, f"expected linux or windows, found {system!r}")
    for number, container in enumerate(obj.spec.containers):
        if container.image != container.image.strip():
            what = "must not have leading or trailing whitespace"
            yield Cause(f"spec.containers[{number}].image", INVALID, what)


def new_pod(obj: Pod) -> Causes:
    """Validate a Pod on create. Its template may have passed, since these rules are not for it."""
    spec = obj.spec
    if spec.affinity is not None or spec.topology_spread_constraints:
        yield from label_key_conflicts(obj)
    if spec.resources is not None:
        requested = requests_of(evolve(spec, resources=None, overhead=FrozenMap()))
        for name, limit in spec.resources.limits.items():
            if name not in spec.resources.requests and requested.get(name, 0) > limit:
                what = f"the containers request more {name} than the pod's limit"
                yield Cause("spec.resources.requests", INVALID, what)
    if obj.spec.rest.get(EPHEMERAL):
        yield Cause(f"spec.{EPHEMERAL}", FORBIDDEN, "cannot be set on create")
    if obj.spec.node_name and obj.spec.rest.get("schedulingGates"):
        what = "cannot be set until all schedulingGates have been cleared"
        yield Cause("spec.nodeName", FORBIDDEN, what)


def node(obj: Node) -> Causes:
    """Validate a Node."""
    taints = obj.spec.taints
    for number, taint in enumerate(taints):
        yield from key_is_good(taint.key, f"spec.taints[{number}].key")
        if any((each.key, each.effect) == (taint.key, taint.effect) for each in taints[:number]):
            what = f"{taint.key} with {taint.effect} is given twice"
            yield Cause(f"spec.taints[{number}]", DUPLICATE, what)
        if (why := not_a_label_value(taint.value)) is not None:
            yield Cause(f"spec.taints[{number}].value", INVALID, f"{taint.value!r}: {why}")
        at = f"spec.taints[{number}].effect"
        yield from (
            is_supported(taint.effect, "core/v1/Taint", "effect", at)
            if taint.effect
            else needed("", at)
        )
    networks = obj.spec.rest.get("podCIDRs") or ()
    for number, network in enumerate(networks):
        yield from named(network, not_a_network, f"spec.podCIDRs[{number}]")
    if len({":" in network for network in networks}) < len(networks):
        yield Cause("spec.podCIDRs", INVALID, "expected at most one CIDR for each IP family")
    for name, amount in obj.status.allocatable.items():
        if amount < 0:
            what = f"expected at least 0, found {amount}"
            yield Cause(f"status.allocatable.{name}", INVALID, what)


def disruption_budget(obj: PodDisruptionBudget) -> Causes:
    """Validate a PodDisruptionBudget."""
    spec = obj.spec
    if spec.min_available is not None and spec.max_unavailable is not None:
        what = "minAvailable and maxUnavailable are both given; keep one of them"
        yield Cause("spec", INVALID, what)
    yield from count_or_percent(spec.min_available, "spec.minAvailable", most=100)
    yield from count_or_percent(spec.max_unavailable, "spec.maxUnavailable", most=100)
    if spec.selector is not None:
        yield from selector_is_good(spec.selector, "spec.selector")
    yield from carried_is_good(spec.rest, "policy/v1/PodDisruptionBudgetSpec", "spec")


def disruption_budget_status(old: PodDisruptionBudget, new: PodDisruptionBudget) -> Causes:
    """Validate a PodDisruptionBudget's status: no count may be negative."""
    status = new.status
    for field in ("disruptions_allowed", "current_healthy", "desired_healthy", "expected_pods"):
        yield from not_negative(getattr(status, field), f"status.{camel(field)}")


def config(obj: ConfigMap | Secret) -> Causes:
    """Validate the keys and the data size of a ConfigMap or a Secret."""
    for key in obj.data:
        if (why := not_a_config_key(key)) is not None:
            yield Cause(f"data[{key}]", INVALID, f"{key!r}: {why}")
    binary_data = within(obj.rest, "binaryData")
    for key in binary_data:
        if (why := not_a_config_key(key)) is not None:
            yield Cause(f"binaryData[{key}]", INVALID, f"{key!r}: {why}")
        if key in obj.data:
            yield Cause(f"data[{key}]", INVALID, "duplicate of key present in binaryData")
    if (
        sum(len(str(each)) for part in (obj.data, binary_data) for each in part.values())
        > DATA_MOST
    ):
        at = "data" if isinstance(obj, Secret) else ""
        yield Cause(at, "FieldValueTooLong", f"must have at most {DATA_MOST} bytes")


DATA_MOST = 1024 * 1024
"""The maximum total size of a ConfigMap's or a Secret's data, in characters."""


KEYS_OF_TYPE = {
    "kubernetes.io/tls": ("tls.crt", "tls.key"),
    "kubernetes.io/dockerconfigjson": (".dockerconfigjson",),
    "kubernetes.io/dockercfg": (".dockercfg",),
    "kubernetes.io/ssh-auth": ("ssh-privatekey",),
}
"""The required data keys, by Secret type."""


def secret(obj: Secret) -> Causes:
    """Validate a Secret."""
    yield from config(obj)
    for key in KEYS_OF_TYPE.get(obj.type, ()):
        if key not in obj.data:
            yield Cause(f"data[{key}]", REQUIRED, "Required value")
        elif key.startswith(".docker") and not _is_json_object(obj.data[key]):
            yield Cause(f"data[{key}]", INVALID, "expected a JSON object")
    account = "kubernetes.io/service-account.name"
    is_token = obj.type == "kubernetes.io/service-account-token"
    if is_token and not obj.metadata.annotations.get(account):
        yield Cause(f"metadata.annotations[{account}]", REQUIRED, "the field is missing")
    if obj.type == "kubernetes.io/basic-auth" and not {"username", "password"} & set(obj.data):
        for key in ("username", "password"):
            yield Cause(
                f"data[{key}]",
                REQUIRED,
                f"a Secret of type {obj.type} requires a username or a password",
            )


def _is_json_object(encoded: str) -> bool:
    """Return whether base64 data decodes to a JSON object."""
    try:
        return isinstance(json_value(b64decode(encoded).decode()), dict)
    except ValueError:
        return False


def namespace(obj: Namespace) -> Causes:
    """Validate a Namespace."""
    for name in obj.spec.finalizers:
        if (why := not_a_finalizer(name)) is not None:
            yield Cause("spec.finalizers", INVALID, f"{name!r}: {why}")


def lease(obj: Lease) -> Causes:
    """Validate a Lease."""
    seconds = obj.spec.lease_duration_seconds
    if seconds is not None and seconds <= 0:
        yield Cause(
            "spec.leaseDurationSeconds", INVALID, f"must be greater than 0, found {seconds}"
        )
    yield from not_negative(obj.spec.lease_transitions, "spec.leaseTransitions")


def nothing(obj: Any) -> Causes:
    """Accept any object. Used for kinds of which only the metadata is validated."""
    return iter(())


def unchanged(old: Any, new: Any, paths: tuple[str, ...]) -> Causes:
    """Validate that the attributes at these paths (``spec.node_name``) have not changed."""
    for path in paths:
        before, after = old, new
        for name in path.split("."):
            before, after = getattr(before, name), getattr(after, name)
        if before != after:
            field = ".".join(camel(name) for name in path.split("."))
            yield Cause(field, INVALID, "field is immutable")


def config_change(old: ConfigMap | Secret, new: ConfigMap | Secret) -> Causes:
    """Validate that an update does not change a ConfigMap or Secret that is marked immutable."""
    if not old.immutable:
        return
    if not new.immutable:
        yield Cause("immutable", FORBIDDEN, "field is immutable when `immutable` is set")
    if old.data != new.data:
        yield Cause("data", FORBIDDEN, "field is immutable when `immutable` is set")
    if old.rest.get("binaryData") != new.rest.get("binaryData"):
        yield Cause("binaryData", FORBIDDEN, "field is immutable when `immutable` is set")


def no_change(old: Any, new: Any) -> Causes:
    """Accept any update. Used for kinds that have no update rules beyond immutable fields."""
    return iter(())
