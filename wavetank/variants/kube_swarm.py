"""``kube`` worlds that are drawn: few objects of one subject, with their fields left to chance.

The variants have one value for each field; a mistake may need another. ``kube_swarm.yaml`` has the
subjects.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path
from random import Random
from typing import Any

from wavetank.model.api.selectors import Taint
from wavetank.model.cluster.config import GIB, KubeConfig, example_node
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour
from wavetank.variants.kube import ROUGH
from wavetank.variants.kubelet import MIB, object_of
from wavetank.variants.random_yaml import chosen, with_choices

ROOM = FrozenMap({"cpu": 2000, "memory": GIB, "pods": 10, "ephemeral-storage": GIB})
"""Of each node."""

_IN_MIB = ("memory", "leaks", "disk", "writes")


@cache
def subjects() -> dict[str, Any]:
    """By name: the fields of a configuration, with choices."""
    data = with_choices(Path(__file__).with_suffix(".yaml"))
    return {name: subject for name, subject in data.items() if name != "parts"}


def drawn(random: Random, subject: str = "") -> KubeConfig:
    """A world of this subject, or of any."""
    said = chosen(subjects()[subject or random.choice(sorted(subjects()))], random)
    nodes = (example_node(f"n{n}", f"zone-{zone}") for n, zone in enumerate(said.pop("zones"), 1))
    said["nodes"] = [evolve(each, status=evolve(each.status, allocatable=ROOM)) for each in nodes]
    if "taints" in said:
        said["taints"] = [Taint(key, "", effect) for key, effect in said["taints"].items()]
    for field in ("objects", "edits", "static_pods"):
        said[field] = [object_of(**each) for each in said.get(field, ())]
    for image, does in said.get("behaviours", {}).items():
        sizes = {name: does[name] * MIB for name in _IN_MIB if name in does}
        said["behaviours"][image] = Behaviour(**_frozen(does | sizes))
    return KubeConfig(wishes=8, rare_wishes=True, faults=ROUGH, **_frozen(said))


def _frozen(fields: dict[str, Any]) -> dict[str, Any]:
    kinds: dict[type, Any] = {list: tuple, dict: FrozenMap}
    return {name: kinds.get(type(v), lambda same: same)(v) for name, v in fields.items()}
