"""What a pass must name: ignored fields, unread parts of hooks, and shells that keep SIGTERM."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from enum import IntEnum, auto
from functools import lru_cache
from typing import Any, NamedTuple

from wavetank.invariants.plurals import join_first
from wavetank.manifests.field_table import ignored_fields_of
from wavetank.manifests.inventory.workloads import representative_pod
from wavetank.manifests.unsimulated import STORED_ONLY_KINDS
from wavetank.model.api.meta import controller_of
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.grouping import group_by, group_pairs
from wavetank.model.kubelet.container_scripts import ignores_sigterm
from wavetank.model.kubelet.hooks import POST_START, PRE_STOP, read_hook
from wavetank.model.machines.environment import ConfigMapData

MAX_LISTED_OWNERS = 2
"""Most objects that are named for each field."""


class Topic(IntEnum):
    """What the model makes an assumption about, in the order of a report."""

    KIND = auto()
    FIELD = auto()
    HOOK = auto()
    SIGTERM = auto()


class Unmodelled(NamedTuple):
    """A kind, a field, a part of a hook or a container, with the name of the object that has it."""

    topic: Topic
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
    if obj.kind in STORED_ONLY_KINDS:
        return (Unmodelled(Topic.KIND, obj.kind, obj.metadata.name),)
    pod = representative_pod(obj)
    containers = (*pod.spec.init_containers, *pod.spec.containers) if pod else ()
    unsignalled = (each.name for each in containers if pod and ignores_sigterm(pod.spec, each))
    unread = (
        ascii(part[:60])[1:-1]
        for container in containers
        for hook in (PRE_STOP, POST_START)
        for part in read_hook(container, hook, config_maps).unread
    )
    return (
        *(Unmodelled(Topic.FIELD, each, obj.metadata.name) for each in ignored_fields_of(obj)),
        *(Unmodelled(Topic.HOOK, each, obj.metadata.name) for each in unread),
        *(Unmodelled(Topic.SIGTERM, f"container {e}", obj.metadata.name) for e in unsignalled),
    )


def describe_unmodelled(found: Iterable[Unmodelled], hook_time: str) -> Iterator[tuple[str, str]]:
    """Yield a label and a list for each topic. Unread hooks are assumed to ``hook_time``."""
    hooks = f"not read in hooks, and assumed to leave the server running and to {hook_time}"
    labels = {
        Topic.KIND: "stored without effect",
        Topic.FIELD: "ignored fields",
        Topic.HOOK: hooks,
        Topic.SIGTERM: "assumed to serve until killed, because a shell keeps SIGTERM",
    }
    for topic, group in group_by(sorted(found), lambda each: each.topic).items():
        owners = group_pairs((each.name, each.owner) for each in group)
        parts = (f"{k} ({join_first(v, MAX_LISTED_OWNERS)})" for k, v in owners.items())
        yield labels[topic], ", ".join(parts)
