"""Generated nodes: their number, zones and capacity."""

from __future__ import annotations

from wavetank.generation.choices import Choices
from wavetank.generation.draft import Draft, Manifest, manifest

HOSTNAME = "kubernetes.io/hostname"
ZONE = "topology.kubernetes.io/zone"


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
