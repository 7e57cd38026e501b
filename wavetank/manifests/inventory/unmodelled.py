"""What a pass must name: the ignored fields that objects set, and the unread parts of hooks."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import lru_cache
from typing import Any, NamedTuple

from wavetank.invariants.plurals import join_first
from wavetank.manifests.field_table import ignored_fields_of
from wavetank.manifests.inventory.workloads import representative_pod
from wavetank.model.api.meta import controller_of
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.hooks import POST_START, PRE_STOP, read_hook
from wavetank.model.machines.environment import ConfigMapData

MAX_LISTED_OWNERS = 2
"""Most objects that are named for each field."""


class Unmodelled(NamedTuple):
    """An ignored field or an unread part of a hook, with the name of the object that has it."""

    is_hook: bool
    name: str
    owner: str


def find_unmodelled(objects: Iterable[Any], context: Iterable[Any]) -> frozenset[Unmodelled]:
    """Return what the model leaves out of these objects. ``context`` has their ConfigMaps."""
    data: dict[str, ConfigMapData] = {}
    for meta, values in (
        (each.metadata, each.data) for each in context if each.kind == "ConfigMap"
    ):
        data[meta.namespace] = data.get(meta.namespace, FrozenMap()).set(meta.name, values)
    objects = list(objects)
    uids = {each.metadata.uid for each in objects}
    return frozenset(
        each
        for obj in objects
        # In a dump, the template of a pod's owner stands for the pod.
        if (owner := controller_of(obj)) is None or owner.uid not in uids
        for each in _unmodelled_in(obj, data.get(obj.metadata.namespace, FrozenMap()))
    )


@lru_cache(maxsize=256)
def _unmodelled_in(obj: Any, config_maps: ConfigMapData) -> tuple[Unmodelled, ...]:
    pod = representative_pod(obj)
    unread = (
        ascii(part[:60])[1:-1]
        for container in ((*pod.spec.init_containers, *pod.spec.containers) if pod else ())
        for hook in (PRE_STOP, POST_START)
        for part in read_hook(container, hook, config_maps).unread
    )
    return (
        *(Unmodelled(False, each, obj.metadata.name) for each in ignored_fields_of(obj)),
        *(Unmodelled(True, each, obj.metadata.name) for each in unread),
    )


def describe_unmodelled(found: Iterable[Unmodelled], hook_time: str) -> Iterator[tuple[str, str]]:
    """Yield a label and a list for fields, and for hooks, which are assumed to ``hook_time``."""
    owners: dict[bool, dict[str, list[str]]] = {}
    for each in sorted(found):
        owners.setdefault(each.is_hook, {}).setdefault(each.name, []).append(each.owner)
    hooks = f"not read in hooks, and assumed to leave the server running and to {hook_time}"
    for is_hook, by_name in owners.items():
        parts = (f"{k} ({join_first(v, MAX_LISTED_OWNERS)})" for k, v in by_name.items())
        yield hooks if is_hook else "ignored fields", ", ".join(parts)
