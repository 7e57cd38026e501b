"""What has to hold of an object, as the API server sees to it.

Models ``pkg/apis/*/validation`` and ``ValidateObjectMeta``. Rules of this file: an object has its
defaults by now; its shape is known to be right. Each function yields causes with the field, the
reason and what would be right. ``Rule`` functions of kinds stand in the kinds' rows.
"""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Callable, Iterator
from typing import Any

from wavetank.model.api.amount_validation import count_or_percent
from wavetank.model.api.carried import within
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
from wavetank.model.api.custom import CustomResource
from wavetank.model.api.ephemeral_containers import ephemeral_containers_are_good
from wavetank.model.api.json_text import json_value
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
from wavetank.model.api.names import (
    not_a_1035_label,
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
from wavetank.model.api.pod_validation import EPHEMERAL, pod_spec_is_good
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.struct_rules import carried_is_good
from wavetank.model.api.wire import ABSENT, camel

Causes = Iterator[Cause]
Rule = Callable[[Any], Causes]
NameRule = Callable[[str], str | None]
ChangeRule = Callable[[Any, Any], Causes]

ANNOTATIONS_MOST = 256 * 1024
"""Characters of all annotations of an object together."""


def metadata_is_good(obj: KubeObject, not_a_name: NameRule) -> Causes:
    """Name, labels, annotations, finalizers, owners."""
    metadata = obj.metadata
    if not metadata.name and not metadata.generate_name:
        yield Cause("metadata.name", REQUIRED, "name or generateName is required")
    yield from _name(metadata, not_a_name)
    if metadata.namespace and (why := not_a_label(metadata.namespace)) is not None:
        yield Cause("metadata.namespace", INVALID, f"{metadata.namespace!r}: {why}")
    yield from labels_are_good(metadata.labels, "metadata.labels")
    for key in metadata.annotations:
        if (why := not_a_qualified_name(key.lower())) is not None:
            yield Cause("metadata.annotations", INVALID, f"the annotation {key!r}: {why}")
    if sum(len(k) + len(v) for k, v in metadata.annotations.items()) > ANNOTATIONS_MOST:
        what = f"must have at most {ANNOTATIONS_MOST} bytes"
        yield Cause("metadata.annotations", "FieldValueTooLong", what)
    yield from _owners(metadata.owner_references)
    for number, finalizer in enumerate(metadata.finalizers):
        yield from key_is_good(finalizer, "metadata.finalizers")
        if is_built_in(obj) and obj.kind not in _TAKE_ANY_FINALIZER:
            yield from named(finalizer, not_a_finalizer, f"metadata.finalizers[{number}]")
    if {"orphan", "foregroundDeletion"} <= set(metadata.finalizers):
        what = "finalizer orphan and foregroundDeletion cannot be both set"
        yield Cause("metadata.finalizers", INVALID, what)


_TAKE_ANY_FINALIZER = (
    *("Event", "Lease", "PodDisruptionBudget", "RuntimeClass"),
    *("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"),
)

STANDARD_FINALIZERS = ("kubernetes", "orphan", "foregroundDeletion")
"""Finalizers without a domain."""


def not_a_finalizer(name: str) -> str | None:
    """Why this is no name of a finalizer of a built-in kind, None if it is one."""
    if "/" not in name and name not in STANDARD_FINALIZERS:
        return not_a_qualified_name(name) or "is neither a standard finalizer nor fully qualified"
    return not_a_qualified_name(name)


def is_built_in(obj: KubeObject) -> bool:
    """Whether Kubernetes itself knows the kind."""
    return not isinstance(obj, CustomResource)


def _owners(owners: tuple[OwnerReference, ...]) -> Causes:
    """Each owner is named in full, and one at most is in charge."""
    in_charge = False
    for number, owner in enumerate(owners):
        at = f"metadata.ownerReferences[{number}]"
        if owner.rest.get("apiVersion") is ABSENT:
            yield Cause(f"{at}.apiVersion", REQUIRED, "must not be empty")
        for field in ("kind", "name", "uid"):
            if not getattr(owner, field):
                yield Cause(f"{at}.{field}", REQUIRED, "must not be empty")
        if (owner.api_version, owner.kind) == ("v1", "Event"):
            yield Cause(at, INVALID, "an Event is disallowed from being an owner")
        if owner.controller and in_charge:
            what = "Only one reference can have Controller set to true"
            yield Cause("metadata.ownerReferences", INVALID, what)
        in_charge = in_charge or owner.controller


def _name(metadata: ObjectMeta, not_a_name: NameRule) -> Causes:
    if metadata.name and (why := not_a_name(metadata.name)) is not None:
        yield Cause("metadata.name", INVALID, f"{metadata.name!r}: {why}")
    if metadata.generate_name and not (metadata.name and metadata.uid):
        prefix = metadata.generate_name
        masked = prefix[:-1] + "a" if prefix.endswith("-") else prefix
        if (why := not_a_name(masked)) is not None:
            yield Cause("metadata.generateName", INVALID, f"{prefix!r}: {why}")


subdomain_name: NameRule = not_a_subdomain
label_name: NameRule = not_a_label
service_name: NameRule = not_a_1035_label


def path_segment_name(text: str) -> str | None:
    """All that is asked of the names of some kinds: that they can be part of an address."""
    if text in (".", "..") or "/" in text or "%" in text:
        return "must be a part of an address: not '.' or '..', and without '/' and '%'"
    return None


def address_name(text: str) -> str | None:
    """The name of an IPAddress is the address."""
    return not_an_address(text)


def cron_job_name(text: str) -> str | None:
    """A CronJob's name leaves room for the time in the names of its Jobs."""
    return not_a_subdomain(text, most=52)


# -- the kinds ------------------------------------------------------------------------------------


def pod(obj: Pod) -> Causes:
    """A Pod."""
    yield from pod_spec_is_good(obj.spec, "spec")
    if obj.spec.rest.get(EPHEMERAL):
        yield from ephemeral_containers_are_good(obj.spec, f"spec.{EPHEMERAL}")
    system = within(obj.spec.rest, "os").get("name")
    if system not in (None, "linux", "windows"):
        yield Cause("spec.os", NOT_SUPPORTED, f"expected linux or windows, found {system!r}")
    for number, container in enumerate(obj.spec.containers):
        if container.image != container.image.strip():
            what = "must not have leading or trailing whitespace"
            yield Cause(f"spec.containers[{number}].image", INVALID, what)


def new_pod(obj: Pod) -> Causes:
    """A Pod that is created: what others do to it has not been done yet."""
    if obj.spec.rest.get(EPHEMERAL):
        yield Cause(f"spec.{EPHEMERAL}", FORBIDDEN, "cannot be set on create")
    if obj.spec.node_name and obj.spec.rest.get("schedulingGates"):
        what = "cannot be set until all schedulingGates have been cleared"
        yield Cause("spec.nodeName", FORBIDDEN, what)


def node(obj: Node) -> Causes:
    """A Node."""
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
        yield Cause("spec.podCIDRs", INVALID, "expected at most one network of each family")
    for name, amount in obj.status.allocatable.items():
        if amount < 0:
            what = f"expected at least 0, found {amount}"
            yield Cause(f"status.allocatable.{name}", INVALID, what)


def disruption_budget(obj: PodDisruptionBudget) -> Causes:
    """A PodDisruptionBudget."""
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
    """What the disruption controller has counted is not negative."""
    status = new.status
    for field in ("disruptions_allowed", "current_healthy", "desired_healthy", "expected_pods"):
        yield from not_negative(getattr(status, field), f"status.{camel(field)}")


def config(obj: ConfigMap | Secret) -> Causes:
    """A ConfigMap or a Secret."""
    for key in obj.data:
        if (why := not_a_config_key(key)) is not None:
            yield Cause(f"data[{key}]", INVALID, f"{key!r}: {why}")
    others = within(obj.rest, "binaryData")
    for key in others:
        if (why := not_a_config_key(key)) is not None:
            yield Cause(f"binaryData[{key}]", INVALID, f"{key!r}: {why}")
        if key in obj.data:
            yield Cause(f"data[{key}]", INVALID, "duplicate of key present in binaryData")
    if sum(len(str(each)) for part in (obj.data, others) for each in part.values()) > DATA_MOST:
        at = "data" if isinstance(obj, Secret) else ""
        yield Cause(at, "FieldValueTooLong", f"must have at most {DATA_MOST} bytes")


DATA_MOST = 1024 * 1024
"""Characters of a ConfigMap's or a Secret's data together."""


KEYS_OF_TYPE = {
    "kubernetes.io/tls": ("tls.crt", "tls.key"),
    "kubernetes.io/dockerconfigjson": (".dockerconfigjson",),
    "kubernetes.io/dockercfg": (".dockercfg",),
    "kubernetes.io/ssh-auth": ("ssh-privatekey",),
}
"""What Secrets of some types have to hold."""


def secret(obj: Secret) -> Causes:
    """A Secret."""
    yield from config(obj)
    for key in KEYS_OF_TYPE.get(obj.type, ()):
        if key not in obj.data:
            yield Cause(f"data[{key}]", REQUIRED, f"a Secret of type {obj.type} has it")
        elif key.startswith(".docker") and not _is_json_object(obj.data[key]):
            yield Cause(f"data[{key}]", INVALID, "expected an object in JSON")
    account = "kubernetes.io/service-account.name"
    is_token = obj.type == "kubernetes.io/service-account-token"
    if is_token and not obj.metadata.annotations.get(account):
        yield Cause(f"metadata.annotations[{account}]", REQUIRED, "the field is missing")
    if obj.type == "kubernetes.io/basic-auth" and not {"username", "password"} & set(obj.data):
        for key in ("username", "password"):
            yield Cause(f"data[{key}]", REQUIRED, f"a Secret of type {obj.type} has one of them")


def _is_json_object(encoded: str) -> bool:
    """Whether data in base64 is an object in JSON."""
    try:
        return isinstance(json_value(b64decode(encoded).decode()), dict)
    except ValueError:
        return False


def namespace(obj: Namespace) -> Causes:
    """A Namespace."""
    for name in obj.spec.finalizers:
        if (why := not_a_finalizer(name)) is not None:
            yield Cause("spec.finalizers", INVALID, f"{name!r}: {why}")


def lease(obj: Lease) -> Causes:
    """A Lease."""
    seconds = obj.spec.lease_duration_seconds
    if seconds is not None and seconds <= 0:
        yield Cause(
            "spec.leaseDurationSeconds", INVALID, f"must be greater than 0, found {seconds}"
        )
    yield from not_negative(obj.spec.lease_transitions, "spec.leaseTransitions")


def nothing(obj: Any) -> Causes:
    """Kinds of which only the metadata is looked at."""
    return iter(())


def unchanged(old: Any, new: Any, paths: tuple[str, ...]) -> Causes:
    """What never changes has not: attributes by their path (``spec.node_name``)."""
    for path in paths:
        was, now = old, new
        for name in path.split("."):
            was, now = getattr(was, name), getattr(now, name)
        if was != now:
            field = ".".join(camel(name) for name in path.split("."))
            yield Cause(field, INVALID, "field is immutable")


def config_change(old: ConfigMap | Secret, new: ConfigMap | Secret) -> Causes:
    """What is said to be immutable stays as it is."""
    if not old.immutable:
        return
    if not new.immutable:
        yield Cause("immutable", FORBIDDEN, "field is immutable when `immutable` is set")
    if old.data != new.data:
        yield Cause("data", FORBIDDEN, "field is immutable when `immutable` is set")
    if old.rest.get("binaryData") != new.rest.get("binaryData"):
        yield Cause("binaryData", FORBIDDEN, "field is immutable when `immutable` is set")


def no_change(old: Any, new: Any) -> Causes:
    """Kinds of which nothing is said of changes but what is immutable."""
    return iter(())
