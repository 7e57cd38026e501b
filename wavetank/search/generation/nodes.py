"""Generated nodes: their number, zones, capacity, labels and taints."""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.model.cluster.edits import ObjectPatch
from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import Draft, Manifest, manifest, merged

HOSTNAME = "kubernetes.io/hostname"
ZONE = "topology.kubernetes.io/zone"
GPU = "example.com/gpu"


def _labels(labels: Manifest) -> Manifest:
    return {"metadata": {"labels": labels}}


def _tainted(*effects: str) -> Manifest:
    return {
        "spec": {"taints": [{"key": "dedicated", "value": "web", "effect": e} for e in effects]}
    }


def _allocatable(amounts: Manifest) -> Manifest:
    return {"status": {"allocatable": amounts}}


def _image(name: str, mebibytes: int) -> Manifest:
    return {"status": {"images": [{"names": [name], "sizeBytes": mebibytes * 2**20}]}}


NODE_TRAITS: Mapping[str, Manifest] = {
    "pool": _labels({"pool": "web", "rank": "2"}),
    "other pool": _labels({"pool": "db", "rank": "1"}),
    "no zone": _labels({ZONE: None}),
    "tainted": _tainted("NoSchedule"),
    "tainted NoExecute": _tainted("NoExecute"),
    "avoided": _tainted("PreferNoSchedule"),
    "cordoned": {"spec": {"unschedulable": True}},
    "small": _allocatable({"cpu": "1"}),
    "large": _allocatable({"cpu": "4"}),
    "much memory": _allocatable({"memory": "16Gi"}),
    "one pod": _allocatable({"pods": "1"}),
    "gpu": _allocatable({GPU: "1", "ephemeral-storage": "1Gi"}),
    "has image": _image("web:1", 900),
    "has latest image": _image("web:latest", 900),
}
"""Named fragments of a node's manifest."""

NODE_PATCHES = tuple(
    ObjectPatch("Node", "n*", body, subresource="status" if "status" in body else "")
    for body in (
        NODE_TRAITS["pool"],
        _labels({"pool": None, "rank": None}),
        _labels({ZONE: "zone-a"}),
        _labels({ZONE: "zone-b"}),
        NODE_TRAITS["no zone"],
        NODE_TRAITS["tainted"],
        {"spec": {"taints": None}},
        NODE_TRAITS["large"],
        NODE_TRAITS["gpu"],
    )
)
"""What users and device plugins change on a node."""


def node(
    name: str, zone: str = "a", cpu: str = "2", memory: str = "4Gi", pods: int = 10
) -> Manifest:
    """Return the manifest of a ready node."""
    allocatable = {"cpu": cpu, "memory": memory, "pods": str(pods)}
    return manifest(
        "Node",
        name,
        metadata={"labels": {HOSTNAME: name, ZONE: f"zone-{zone}"}},
        spec={},
        status={"allocatable": allocatable, "conditions": [{"type": "Ready", "status": "True"}]},
    )


def add_nodes(choices: Choices, draft: Draft, zones: tuple[str, ...] = ("a", "a", "ab")) -> None:
    """Add the nodes ``n1``, ``n2`` and so on. Each option in ``zones`` has one letter per node."""
    choices = choices.within("nodes")
    pods = choices.pick("pods", 10, 10, 10, 10, 10, 3, 2)
    for number, zone in enumerate(choices.pick("zones", *zones), 1):
        draft.nodes.append(node(f"n{number}", zone, pods=pods))


def add_varied_nodes(
    choices: Choices, draft: Draft, zones: tuple[str, ...], traits: tuple[str, ...]
) -> None:
    """Add nodes as :func:`add_nodes` does, some with one of ``traits``, and maybe a spare node.

    A recipe may join several traits with ``+``.
    """
    choices = choices.within("nodes")
    layout, spare = choices.pick("zones", *zones), choices.pick("spare", "", "", "a", "c")
    for number, zone in enumerate(layout + spare, 1):
        new = node(f"n{number}", zone)
        names = choices.pick(f"n{number}", *("",) * len(traits), "", *traits)
        for name in filter(None, names.split("+")):
            new = merged(new, NODE_TRAITS[name])
        (draft.nodes if number <= len(layout) else draft.spare_nodes).append(new)
