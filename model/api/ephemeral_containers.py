"""Validation of ephemeral containers, which ``kubectl debug`` adds to a running pod.

Models ``validateEphemeralContainers`` and ``ValidatePodEphemeralContainersUpdate``
(pkg/apis/core/validation/validation.go). Ephemeral containers are stored but never run. Each is
validated as a container with a restricted set of fields.
"""

from __future__ import annotations

from wavetank.model.api.causes import FORBIDDEN, NOT_FOUND, Cause, Causes
from wavetank.model.api.codec import decode
from wavetank.model.api.container_validation import validate_container
from wavetank.model.api.json_mapping import UntypedFields, thaw
from wavetank.model.api.label_validation import validate_unique_name
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.api.pod_validation import EPHEMERAL_CONTAINERS_FIELD
from wavetank.model.api.untyped_fields import enumerate_list_field, string_field, with_untyped_field
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

FORBIDDEN_EPHEMERAL_FIELDS = (
    "ports",
    "resources",
    "livenessProbe",
    "readinessProbe",
    "startupProbe",
    "lifecycle",
    "resizePolicy",
    "restartPolicy",
    "restartPolicyRules",
)
"""Container fields that are forbidden in an ephemeral container."""


def validate_ephemeral_containers(spec: PodSpec, path: str) -> Causes:
    """Validate a pod's ephemeral containers, also against its other containers."""
    regular_names = {each.name for each in (*spec.containers, *spec.init_containers)}
    used_names = set(regular_names)
    volumes = frozenset(
        string_field(each, "name") for _, each in enumerate_list_field(spec.rest, "volumes")
    )
    for number, container in enumerate_list_field(spec.rest, EPHEMERAL_CONTAINERS_FIELD):
        field_path = f"{path}[{number}]"
        name = string_field(container, "name")
        target_field = "targetContainerName"
        forbidden = [
            key
            for key in FORBIDDEN_EPHEMERAL_FIELDS
            if container.get(key) not in (None, FrozenMap())
        ]
        allowed = container.discard(target_field)
        for key in FORBIDDEN_EPHEMERAL_FIELDS:
            allowed = allowed.discard(key)
        yield from validate_container(decode(Container, thaw(allowed)), volumes, field_path)
        yield from validate_unique_name(name, used_names, field_path)
        if (
            string_field(container, target_field)
            and string_field(container, target_field) not in regular_names
        ):
            message = f"the pod has no container {string_field(container, target_field)!r}"
            yield Cause(f"{field_path}.{target_field}", NOT_FOUND, message)
        for key in forbidden:
            yield Cause(
                f"{field_path}.{key}", FORBIDDEN, "cannot be set for an Ephemeral Container"
            )
        yield from _forbid_sub_path_mounts(container, field_path)


def _forbid_sub_path_mounts(container: UntypedFields, path: str) -> Causes:
    """Reject subPath and subPathExpr mounts in an ephemeral container."""
    for number, mount in enumerate_list_field(container, "volumeMounts"):
        for key in ("subPath", "subPathExpr"):
            if string_field(mount, key):
                field_path = f"{path}.volumeMounts[{number}].{key}"
                yield Cause(field_path, FORBIDDEN, "cannot be set for an Ephemeral Container")


def with_ephemeral_containers(pod: Pod, wanted: Pod) -> Pod:
    """Return ``pod`` with only its ephemeral containers replaced by those of ``wanted``."""
    containers = wanted.spec.rest.get(EPHEMERAL_CONTAINERS_FIELD)
    return evolve(pod, spec=with_untyped_field(pod.spec, EPHEMERAL_CONTAINERS_FIELD, containers))


def validate_ephemeral_containers_update(old: Pod, new: Pod) -> Causes:
    """Validate that an update neither changes nor removes an existing ephemeral container."""
    by_name = {
        string_field(each, "name"): each
        for _, each in enumerate_list_field(new.spec.rest, EPHEMERAL_CONTAINERS_FIELD)
    }
    for _, each in enumerate_list_field(old.spec.rest, EPHEMERAL_CONTAINERS_FIELD):
        name = string_field(each, "name")
        if by_name.get(name) != each:
            verb = "changed" if name in by_name else "removed"
            message = f"existing ephemeral containers {name!r} may not be {verb}"
            yield Cause(f"spec.{EPHEMERAL_CONTAINERS_FIELD}", FORBIDDEN, message)
