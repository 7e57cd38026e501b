"""Random ``kube`` configurations: a few objects on one subject, with random field values.

A variant has one value for each field, and detecting a mutant may need another. The subjects are
defined in ``kube_swarm.yaml``.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path
from random import Random
from typing import Any

from wavetank.core.variants.kube import FREQUENT_FAULTS
from wavetank.core.variants.kubelet import MIB, build_object
from wavetank.core.variants.random_yaml import load_yaml_with_choices, resolve_choices
from wavetank.model.api.selectors import Taint
from wavetank.model.cluster.config import GIB, KubeConfig, example_node
from wavetank.model.cluster.stateful_set_gate import with_gate_if_used
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour

NODE_ALLOCATABLE = FrozenMap({"cpu": 2000, "memory": GIB, "pods": 10, "ephemeral-storage": GIB})
"""Allocatable resources of each node."""

_FIELDS_IN_MIB = ("memory", "leaks", "disk", "writes")


@cache
def load_subjects() -> dict[str, Any]:
    """Return the subjects by name. Each is a set of configuration fields with random choices."""
    data = load_yaml_with_choices(Path(__file__).with_suffix(".yaml"))
    return {name: subject for name, subject in data.items() if name != "parts"}


def random_config(random: Random, subject: str = "") -> KubeConfig:
    """Return a random configuration for ``subject``, or for a random subject."""
    fields = resolve_choices(
        load_subjects()[subject or random.choice(sorted(load_subjects()))], random
    )
    nodes = (example_node(f"n{n}", f"zone-{zone}") for n, zone in enumerate(fields.pop("zones"), 1))
    fields["nodes"] = [
        evolve(each, status=evolve(each.status, allocatable=NODE_ALLOCATABLE)) for each in nodes
    ]
    if "taints" in fields:
        fields["taints"] = [Taint(key, "", effect) for key, effect in fields["taints"].items()]
    for field in ("objects", "edits", "static_pods"):
        fields[field] = [build_object(**each) for each in fields.get(field, ())]
    for image, behaviour in fields.get("behaviours", {}).items():
        sizes = {name: behaviour[name] * MIB for name in _FIELDS_IN_MIB if name in behaviour}
        fields["behaviours"][image] = Behaviour(**_freeze_fields(behaviour | sizes))
    config = KubeConfig(
        max_user_operations=8,
        rare_user_operations=True,
        faults=FREQUENT_FAULTS,
        **_freeze_fields(fields),
    )
    return with_gate_if_used(config)


def _freeze_fields(fields: dict[str, Any]) -> dict[str, Any]:
    kinds: dict[type, Any] = {list: tuple, dict: FrozenMap}
    return {name: kinds.get(type(v), lambda same: same)(v) for name, v in fields.items()}
