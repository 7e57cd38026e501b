"""Helpers of the built-in invariants in release c07ea808 that the present ones no longer use."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.evaluation import (
    EvidenceList,
    NamedValues,
    drain_generator,
    ghost_arguments,
)
from wavetank.invariants.invariant import Invariant
from wavetank.invariants.kube.oracle.config_references import env_references, volume_references
from wavetank.model.api.pod import PodSpec
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.world import Observation

CHECKED_REASONS = (
    "PodFailurePolicy",
    "DeadlineExceeded",
    "SuccessPolicy",
    "MaxFailedIndexesExceeded",
)
"""The reasons for a Job's end that a single snapshot of the controller's cache can verify."""


def required_references(spec: PodSpec) -> Iterator[tuple[str, str, str]]:
    """Yield (kind, name, key) for the ConfigMaps and Secrets that a pod requires."""
    yield from volume_references(spec)
    yield from env_references(*spec.init_containers, *spec.containers)


def has_key(plane: ControlPlane, kind: str, namespace: str, name: str, key: str) -> bool:
    """Return whether the object exists and has this key. An empty key requires only the object."""
    found = plane.object(kind, f"{namespace}/{name}")
    if found is None:
        return False
    return not key or key in found.data or key in (found.rest.get("binaryData") or ())


def advance_monitors(
    histories: tuple[tuple[Invariant, tuple[int, ...]], ...],
    monitors: NamedValues,
    observed: tuple[Observation, ...],
    along: list[NamedValues],
    said: EvidenceList,
) -> NamedValues:
    """Feed each history monitor the observations at its indexes, and return the new states."""
    for invariant, places in histories:
        state, sentences = monitors.get(invariant.name, invariant.start), list[str]()
        for place in places:
            ghosts = ghost_arguments(invariant, along[place]) if invariant.ghosts else ()
            state = drain_generator(invariant.check(state, observed[place], *ghosts), sentences)
        said += ((invariant, sentence) for sentence in sentences)
        monitors = monitors.set(invariant.name, state)
    return monitors
