"""Validation of ephemeral containers, which ``kubectl debug`` adds to a running pod.

Models ``validateEphemeralContainers`` and ``ValidatePodEphemeralContainersUpdate``
(pkg/apis/core/validation/validation.go). Ephemeral containers are stored but never run. Each is
validated as a container with a restricted set of fields.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.api.causes import DUPLICATE, FORBIDDEN, NOT_FOUND, Cause
from wavetank.model.api.codec import decode
from wavetank.model.api.container_validation import container_is_good
from wavetank.model.api.json_mapping import Rest, thaw
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.api.pod_validation import EPHEMERAL
from wavetank.model.api.untyped_fields import items_of, text_of
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

Causes = Iterator[Cause]

NOT_THEIRS = (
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

MIRROR = "kubernetes.io/config.mirror"
"""The annotation of a mirror pod: the API's view of a pod that a node runs from a file."""


def ephemeral_containers_are_good(spec: PodSpec, path: str) -> Causes:
    """Validate a pod's ephemeral containers, also against its other containers."""
    others = {each.name for each in (*spec.containers, *spec.init_containers)}
    names = set(others)
    volumes = frozenset(text_of(each, "name") for _, each in items_of(spec.rest, "volumes"))
    for number, item in items_of(spec.rest, EPHEMERAL):
        at, name, target = f"{path}[{number}]", text_of(item, "name"), "targetContainerName"
        forbidden = [key for key in NOT_THEIRS if item.get(key) not in (None, FrozenMap())]
        allowed = item.discard(target)
        for key in NOT_THEIRS:
            allowed = allowed.discard(key)
        yield from container_is_good(decode(Container, thaw(allowed)), volumes, at)
        if name in names:
            yield Cause(f"{at}.name", DUPLICATE, f"the name {name!r} is given twice")
        names.add(name)
        if text_of(item, target) and text_of(item, target) not in others:
            what = f"the pod has no container {text_of(item, target)!r}"
            yield Cause(f"{at}.{target}", NOT_FOUND, what)
        for key in forbidden:
            yield Cause(f"{at}.{key}", FORBIDDEN, "cannot be set for an Ephemeral Container")
        yield from _whole_volumes(item, at)


def _whole_volumes(item: Rest, path: str) -> Causes:
    """Reject subPath and subPathExpr mounts in an ephemeral container."""
    for number, mount in items_of(item, "volumeMounts"):
        for key in ("subPath", "subPathExpr"):
            if text_of(mount, key):
                at = f"{path}.volumeMounts[{number}].{key}"
                yield Cause(at, FORBIDDEN, "cannot be set for an Ephemeral Container")


def with_ephemeral_containers(pod: Pod, wanted: Pod) -> Pod:
    """Return ``pod`` with only its ephemeral containers replaced by those of ``wanted``."""
    rest = pod.spec.rest.discard(EPHEMERAL)
    containers = wanted.spec.rest.get(EPHEMERAL)
    if containers:
        rest = rest.set(EPHEMERAL, containers)
    return evolve(pod, spec=evolve(pod.spec, rest=rest))


def ephemeral_containers_change(old: Pod, new: Pod) -> Causes:
    """Validate that an update neither changes nor removes an existing ephemeral container."""
    by_name = {text_of(each, "name"): each for _, each in items_of(new.spec.rest, EPHEMERAL)}
    for _, each in items_of(old.spec.rest, EPHEMERAL):
        name = text_of(each, "name")
        if by_name.get(name) != each:
            verb = "changed" if name in by_name else "removed"
            what = f"existing ephemeral containers {name!r} may not be {verb}"
            yield Cause(f"spec.{EPHEMERAL}", FORBIDDEN, what)
