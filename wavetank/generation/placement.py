"""Generated placement rules: the features of a pod that the scheduler acts on."""

from __future__ import annotations

from wavetank.generation.choices import Choices
from wavetank.generation.draft import Draft, Manifest


def add_placement_features(
    choices: Choices, draft: Draft, spec: Manifest, labels: Manifest
) -> None:
    """Add resource requests to the spec of pods that have ``labels``."""
    cpu = choices.pick("cpu", "100m", "700m", "1", "2")
    spec["containers"][0]["resources"] = {"requests": {"cpu": cpu}}
