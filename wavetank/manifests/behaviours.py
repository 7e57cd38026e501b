"""Parses the pod annotations that describe how each container behaves in the simulator."""

from __future__ import annotations

from typing import Any

from attrs import fields_dict

from wavetank.model.api.pod import Pod
from wavetank.model.api.quantity import NotAQuantity, parse_resource_quantity
from wavetank.model.machines.behaviour import Behaviour

BEHAVIOUR_ANNOTATION_PREFIX = "behaviour.wavetank.dev/"
"""Annotation key prefix, followed by a container name.

Example value: ``opens_after=45 ports=8080,9090 memory=300Mi``.
"""

BYTE_FIELDS = ("memory", "leaks", "disk", "writes")


def parse_behaviours(pod: Pod) -> dict[str, Behaviour]:
    """Return the pod's container behaviours by image.

    Raises ``ValueError`` naming the invalid annotation and the expected form.
    """
    images = {each.name: each.image for each in (*pod.spec.init_containers, *pod.spec.containers)}
    behaviours = {}
    for key, text in pod.metadata.annotations.items():
        if key.startswith(BEHAVIOUR_ANNOTATION_PREFIX):
            image = images.get(key.removeprefix(BEHAVIOUR_ANNOTATION_PREFIX))
            if image is None:
                raise ValueError(f"{key}: no such container; choose from: {', '.join(images)}")
            behaviours[image] = Behaviour(
                **dict(_parse_behaviour_setting(key, word) for word in text.split())
            )
    return behaviours


def _parse_behaviour_setting(key: str, word: str) -> tuple[str, Any]:
    name, _, value = word.partition("=")
    if name not in fields_dict(Behaviour):
        raise ValueError(
            f"{key}: unknown setting {name!r}; choose from: {', '.join(fields_dict(Behaviour))}"
        )
    if name == "accepts_after_sigterm":
        if value not in ("true", "false"):
            raise ValueError(f"{key}: {word!r}: expected true or false")
        return name, value == "true"
    try:
        if name in ("ports", "binds"):
            return name, tuple(map(int, value.split(",")))
        return name, parse_resource_quantity("memory", value) if name in BYTE_FIELDS else int(value)
    except (ValueError, NotAQuantity):
        expected = "a quantity such as 300Mi" if name in BYTE_FIELDS else "an integer"
        raise ValueError(f"{key}: {word!r}: expected {expected}") from None
