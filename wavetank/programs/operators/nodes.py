"""The nodes and StorageClasses that an operator's samples expect of their cluster."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from attrs import evolve

from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.node import Node
from wavetank.model.assembled.served_cluster import DEFAULT_STORAGE_CLASS
from wavetank.model.cluster.config import GIB, KubeConfig
from wavetank.model.frozen_map import FrozenMap

NODE_CAPACITY = {"cpu": 64_000, "memory": 512 * GIB, "ephemeral-storage": 1024 * GIB}
EXTENDED_RESOURCE_AMOUNT = 64
"""The amount of each extended resource, such as a GPU, that a custom resource asks for."""

_HOSTNAME_LABEL = "kubernetes.io/hostname"
_RESOURCE_FIELD = re.compile("limits|requests|resource|accelerator|gpu|device", re.IGNORECASE)
_EXTENDED_RESOURCE = re.compile(r"[a-z0-9][-.a-z0-9]*/[A-Za-z0-9][-.\w]*")
_OBJECT_NAME = re.compile(r"[a-z0-9]([-.a-z0-9]{0,61}[a-z0-9])?")


def with_nodes_for_samples(config: KubeConfig) -> KubeConfig:
    """Return large nodes, with the labels and extended resources that custom resources ask for."""
    specs = [each.spec for each in config.objects if isinstance(each, CustomResource)]
    labels = {k: v for k, v in _nested_map_entries(specs, "nodeSelector") if isinstance(v, str)}
    wanted = NODE_CAPACITY | dict.fromkeys(_extended_resources(specs), EXTENDED_RESOURCE_AMOUNT)

    def enlarged(node: Node) -> Node:
        has = node.status.allocatable
        more = {name: max(amount, has.get(name, 0)) for name, amount in wanted.items()}
        return evolve(
            node,
            metadata=evolve(node.metadata, labels=FrozenMap({**labels, **node.metadata.labels})),
            status=evolve(node.status, allocatable=FrozenMap({**has, **more})),
        )

    return evolve(config, nodes=tuple(map(enlarged, config.nodes)))


def with_node_names_of_samples(config: KubeConfig) -> KubeConfig:
    """Return the nodes renamed to what custom resources give as ``nodeName``, as far as they go."""
    wanted = _names_in_samples(config, "nodeName")
    missing = iter(sorted(wanted - {each.metadata.name for each in config.nodes}))

    def renamed(node: Node) -> Node:
        if node.metadata.name in wanted or (name := next(missing, None)) is None:
            return node
        labels, status = node.metadata.labels.set(_HOSTNAME_LABEL, name), node.status
        addresses = tuple(
            each.set("address", name) if each["type"] == "Hostname" else each
            for each in status.rest["addresses"]
        )
        return evolve(
            node,
            metadata=evolve(node.metadata, name=name, labels=labels),
            status=evolve(status, rest=status.rest.set("addresses", addresses)),
        )

    return evolve(config, nodes=tuple(map(renamed, config.nodes)))


def with_storage_classes_of_samples(config: KubeConfig) -> KubeConfig:
    """Return the cluster with each StorageClass that a custom resource names."""
    present = {each.metadata.name for each in config.objects if each.kind == "StorageClass"}
    missing = _names_in_samples(config, "storageClass", "storageClassName", "storage.class")
    expanding = DEFAULT_STORAGE_CLASS.rest.set("allowVolumeExpansion", True)
    added = (
        evolve(DEFAULT_STORAGE_CLASS, metadata=ObjectMeta(name, ""), rest=expanding)
        for name in sorted(missing - present)
    )
    return evolve(config, objects=(*config.objects, *added))


def _names_in_samples(config: KubeConfig, *fields: str) -> set[str]:
    specs = [each.spec for each in config.objects if isinstance(each, CustomResource)]
    values = (value for field in fields for value in _nested_values(specs, field))
    return {each for each in values if isinstance(each, str) and _OBJECT_NAME.fullmatch(each)}


def _extended_resources(data: Any, field: str = "") -> Iterator[str]:
    """Yield the names in ``limits: {a.io/gpu: 1}``, ``resourceName: a.io/gpu`` and the like."""
    if _RESOURCE_FIELD.search(field):
        texts = (*data, *data.values()) if isinstance(data, Mapping) else (data,)
        yield from (e for e in texts if isinstance(e, str) and _EXTENDED_RESOURCE.fullmatch(e))
    for key, value in data.items() if isinstance(data, Mapping) else ():
        yield from _extended_resources(value, key)
    for each in data if isinstance(data, list | tuple) else ():
        yield from _extended_resources(each, field)


def _nested_map_entries(data: Any, field: str) -> Iterator[tuple[str, Any]]:
    """Yield the entries of every map named ``field``, at any depth."""
    for each in _nested_values(data, field):
        if isinstance(each, Mapping):
            yield from each.items()


def _nested_values(data: Any, field: str) -> Iterator[Any]:
    """Yield the values of ``field`` at any depth. ``a.b`` is a ``b`` at any depth in an ``a``."""
    first, _, inner = field.partition(".")
    if isinstance(data, Mapping):
        if first in data:
            yield from _nested_values(data[first], inner) if inner else (data[first],)
        data = list(data.values())
    for each in data if isinstance(data, list | tuple) else ():
        yield from _nested_values(each, field)
