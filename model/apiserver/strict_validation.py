"""Extra validation for HTTP requests and manifests, not applied to objects built in Python.

Models parts of pkg/apis/*/validation. These rules either depend on the request's API version or
concern fields that objects inside the simulation may omit.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.model.api.autoscaling_validation import validate_scale_to_zero
from wavetank.model.api.causes import INVALID, Cause
from wavetank.model.api.client_rules.apply_constraints import validate_field_constraints
from wavetank.model.api.codec import encode
from wavetank.model.api.event_validation import STRICT_EVENT_API_VERSION, validate_event
from wavetank.model.api.feature_gates import DISABLED_BY_DEFAULT
from wavetank.model.api.job_selector import validate_new_job_selector, with_generated_selector
from wavetank.model.api.json_mapping import ABSENT
from wavetank.model.api.kinds import validate_object_create
from wavetank.model.api.label_validation import validate_one_of, validate_range
from wavetank.model.api.pod_validation import validate_sleep_actions
from wavetank.model.api.time_zones import ZONES
from wavetank.model.api.workload_validation import validate_stateful_set_create
from wavetank.model.apiserver.release import CURRENT_RELEASE
from wavetank.model.evolve import evolve


def validate_new_object(
    obj: Any, api_version: str, disabled: frozenset[str] = DISABLED_BY_DEFAULT
) -> Iterator[Cause]:
    """Yield all validation errors of a new object; ``api_version`` is "" for simulated clients."""
    yield from validate_object_create(obj)
    if api_version:
        yield from validate_external_write(None, obj, api_version, disabled)


def validate_manifest_object(
    obj: Any, api_version: str, disabled: frozenset[str]
) -> Iterator[Cause]:
    """Yield the errors of ``validate_new_object``, and those of giving it a UID and node ports."""
    yield from validate_new_object(obj, api_version, disabled)
    if obj.kind == "HorizontalPodAutoscaler":  # the API server stops at ``minReplicas: 0`` itself
        yield from validate_scale_to_zero(obj)
    if obj.kind == "Job":
        job = evolve(obj, metadata=evolve(obj.metadata, uid="the UID of the new Job"))
        yield from validate_new_job_selector(
            with_generated_selector(job, CURRENT_RELEASE.job_labels)
        )
    if obj.kind == "Service":
        for index, port in enumerate(obj.spec.ports):
            # The bounds do not depend on the cluster's range of node ports.
            yield from validate_range(
                port.rest.get("nodePort") or None, f"spec.ports[{index}].nodePort", 1, 65535
            )


def validate_external_write(
    old: Any, new: Any, api_version: str, disabled: frozenset[str] = DISABLED_BY_DEFAULT
) -> Iterator[Cause]:
    """Yield the extra validation errors for external clients. ``old`` is None on create.

    ``disabled`` has the feature gates that are off. An update may keep a value that is invalid.
    """
    if causes := tuple(validate_field_constraints(new, disabled)):
        tolerated = () if old is None else tuple(validate_field_constraints(old, disabled))
        yield from (each for each in causes if each not in tolerated)
    if api_version == STRICT_EVENT_API_VERSION:
        yield from validate_event(old, new)
    if new.kind == "HorizontalPodAutoscaler":
        target = new.spec.scale_target_ref
        is_new = old is None or old.spec.scale_target_ref != target
        has_group = "/" in encode(target).get("apiVersion", "")
        if is_new and not has_group and target.kind != "ReplicationController":
            message = "must include the API group, as in apps/v1"
            yield Cause("spec.scaleTargetRef.apiVersion", INVALID, message)
    if new.kind == "Ingress" and old is None:
        name = new.metadata.annotations.get("kubernetes.io/ingress.class")
        if name is not None and new.spec.rest.get("ingressClassName", name) != name:
            message = "must match the annotation kubernetes.io/ingress.class if both are set"
            yield Cause("spec.ingressClassName", INVALID, message)
    if new.kind == "StatefulSet" and old is None:
        yield from validate_stateful_set_create(new)
    elif new.kind == "StatefulSet" and not any(validate_stateful_set_create(old)):
        yield from (
            c for c in validate_stateful_set_create(new) if c.field.startswith("spec.template.")
        )
    if new.kind == "CSINode" and old is not None:
        yield from _validate_csi_node_update(old, new)
    if hasattr(new, "spec") and (old is None or old.spec != new.spec):
        yield from _validate_workload_spec(new)
    if new.kind == "CustomResourceDefinition" and old is not None:
        names = [each.name for each in new.spec.versions]
        for number, name in enumerate(old.status.rest.get("storedVersions", ())):
            if name not in names:
                message = f"{name} was a storage version and must remain in spec.versions"
                yield Cause(f"status.storedVersions[{number}]", INVALID, message)
    yield from _validate_owner_versions(old, new)


def _validate_owner_versions(old: Any, new: Any) -> Iterator[Cause]:
    """Validate each owner's API version (``validateOwnerReference`` in apimachinery).

    An update may keep an owner that was built in Python without a version.
    """
    kept = () if old is None else old.metadata.owner_references
    for number, owner in enumerate(new.metadata.owner_references):
        version = owner.api_version
        is_omitted = owner.rest.get("apiVersion") is ABSENT  # every validation reports that
        is_empty = not (version or is_omitted or owner in kept)
        if is_empty or version.count("/") > 1 or version.endswith("/"):
            at = f"metadata.ownerReferences[{number}].apiVersion"
            yield Cause(at, INVALID, "expected an API version like v1 or apps/v1")


def without_ambiguous_causes(obj: Any, causes: tuple[Cause, ...]) -> tuple[Cause, ...]:
    """Drop the error about a default that a Job built in Python has whether it is stated or not."""
    if obj.kind != "Job" or obj.spec.pod_replacement_policy != "TerminatingOrFailed":
        return causes
    return tuple(each for each in causes if each.field != "spec.podReplacementPolicy")


def _validate_csi_node_update(old: Any, new: Any) -> Iterator[Cause]:
    """Validate that the drivers that stay in a CSINode keep their node ID and topology keys."""
    old_drivers = {
        each.get("name"): each for each in encode(old).get("spec", {}).get("drivers") or ()
    }
    for driver in encode(new).get("spec", {}).get("drivers") or ():
        stored = old_drivers.get(driver.get("name"), driver)
        if any(stored.get(key) != driver.get(key) for key in ("nodeID", "topologyKeys")):
            yield Cause("spec.drivers", INVALID, "field is immutable")


def _validate_workload_spec(new: Any) -> Iterator[Cause]:
    if new.kind == "Pod":
        yield from validate_sleep_actions(new.spec, "spec")
    elif hasattr(new.spec, "template"):
        yield from validate_sleep_actions(new.spec.template.spec, "spec.template.spec")
    if new.kind == "Job" and new.spec.pod_failure_policy is not None:
        yield from validate_one_of(
            new.spec.pod_replacement_policy, ("Failed",), "spec.podReplacementPolicy"
        )
    if new.kind == "CronJob":
        zone = encode(new.spec).get("timeZone")
        if zone and zone not in ("Local", *ZONES.split()):
            yield Cause("spec.timeZone", INVALID, f"unknown time zone {zone!r}")
