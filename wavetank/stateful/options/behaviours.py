"""The option ``behaviours``: checks it, and finds the images in it that nothing uses."""

from __future__ import annotations

import warnings
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from wavetank.core.runs.run import Run
from wavetank.core.support.errors import BadInput, did_you_mean
from wavetank.core.variants.restrictions import cluster_config, with_cluster_config
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.manifests.inventory.workloads import (
    POD_SOURCE_KINDS,
    representative_pods,
)
from wavetank.model.cluster.users import RollOut
from wavetank.model.machines.behaviour import Behaviour


class UnusedBehaviourWarning(UserWarning):
    """No manifest and no call of a test used an image that ``behaviours`` describes."""


def with_behaviours(config: Any, behaviours: Any) -> Any:
    """Return ``config`` with these behaviours added to its own. Raises ``BadInput``."""
    if not isinstance(behaviours, Mapping) or not all(
        isinstance(image, str) and isinstance(each, Behaviour) for image, each in behaviours.items()
    ):
        raise BadInput(
            "behaviours: expected a Behaviour for each image, as in "
            '{"cache:v1": Behaviour(memory="100Mi")}'
        )
    if not behaviours:
        return config
    if (cluster := cluster_config(config)) is None:
        raise BadInput("behaviours: this model has no containers; use KubeMachine")
    containers = list(_containers_in((*cluster.objects, *(cluster.running or ()))))
    for key in sorted(behaviours.keys() - {each.image for each, _ in containers}):
        for container, owner in containers:
            if key in (owner, container.name, container.image.rpartition(":")[0]):
                raise BadInput(
                    f"behaviours: {key!r} is not a whole image name; use {container.image!r}"
                )
    return with_cluster_config(config, behaviours=cluster.behaviours.update(behaviours))


def images_used_by(run: Run[Any]) -> set[str]:
    """Return the images in a run's configuration, its rollouts and its last state."""
    plane = control_plane_of(run.state)
    config, stored = plane.config, (obj for k in POD_SOURCE_KINDS for obj in plane.objects(k))
    objects = (*config.objects, *config.edits, *(config.running or ()), *config.static_pods)
    images = {container.image for container, _ in _containers_in((*objects, *stored))}
    return images | {each.image for each in run.actions if isinstance(each, RollOut)}


def warn_of_unused_behaviours(test: str, declared: Iterable[str], used: set[str]) -> None:
    """Warn of each declared image that is not among those that the test has used."""
    for image in sorted({*declared} - used):
        message = (
            f"{test}: behaviours: no manifest and no call uses the image {image!r}"
            f"{did_you_mean(image, used)}; its Behaviour had no effect"
        )
        warnings.warn(UnusedBehaviourWarning(message), stacklevel=2)


def _containers_in(objects: Iterable[Any]) -> Iterator[tuple[Any, str]]:
    """Yield each container, with the name of the object that declares it."""
    for pod in representative_pods(objects):
        for container in (*pod.spec.init_containers, *pod.spec.containers):
            yield container, pod.metadata.name
