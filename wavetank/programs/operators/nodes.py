"""Generated nodes for an operator's pods, of which the manifests show only the custom resources."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from attrs import evolve

from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.node import Node
from wavetank.model.cluster.config import GIB, KubeConfig
from wavetank.model.frozen_map import FrozenMap

NODE_CAPACITY = {"cpu": 64_000, "memory": 512 * GIB, "ephemeral-storage": 1024 * GIB}
EXTENDED_RESOURCE_AMOUNT = 64
"""The amount of each extended resource, such as a GPU, that a custom resource asks for."""


def with_nodes_for_samples(config: KubeConfig) -> KubeConfig:
    """Return large nodes, with the labels and extended resources that custom resources ask for."""
    specs = [each.spec for each in config.objects if isinstance(each, CustomResource)]
    labels = {k: v for k, v in _nested_map_entries(specs, "nodeSelector") if isinstance(v, str)}
    wanted = NODE_CAPACITY | {
        name: EXTENDED_RESOURCE_AMOUNT
        for name, _ in _nested_map_entries(specs, "limits")
        if "/" in name
    }

    def enlarged(node: Node) -> Node:
        has = node.status.allocatable
        more = {name: max(amount, has.get(name, 0)) for name, amount in wanted.items()}
        return evolve(
            node,
            metadata=evolve(node.metadata, labels=FrozenMap({**labels, **node.metadata.labels})),
            status=evolve(node.status, allocatable=FrozenMap({**has, **more})),
        )

    return evolve(config, nodes=tuple(map(enlarged, config.nodes)))


def _nested_map_entries(data: Any, field: str) -> Iterator[tuple[str, Any]]:
    """Yield the entries of every map named ``field``, at any depth."""
    if isinstance(data, Mapping):
        if isinstance(found := data.get(field), Mapping):
            yield from found.items()
        data = list(data.values())
    for each in data if isinstance(data, list | tuple) else ():
        yield from _nested_map_entries(each, field)
