"""How a run was set up, in a person's words: the page's answer to "with which configuration?"."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from enum import Enum
from typing import Any

import attrs

from wavetank.invariants.counted import counted
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.quantity import format_amount
from wavetank.model.api.selectors import Taint
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.frozen_map import FrozenMap
from wavetank.views.objects import brief_name

PLAINER = {
    "edits": "objects that users may apply",
    "images": "images that users may roll out",
    "scales": "replicas that users may ask for",
    "wishes": "changes that users make in a run",
    "faults": "faults in a run, at most",
    "watch_window": "events that an API server keeps for watches",
    "warm_up": "fair rounds before anything else",
    "spare_nodes": "nodes that may be added",
    "taints": "taints that users may put on a node",
    "terms": "terms in a run, at most",
    "proposals": "proposals in a run, at most",
    "reads": "reads in a run, at most",
    "changes": "changes of the membership in a run, at most",
    "transfers": "transfers of the leadership in a run, at most",
    "snapshots": "snapshots in a run, at most",
}
"""Fields whose names say too little to somebody who does not know the model."""

LISTED_MAX = 40
"""So many objects are named one by one."""


def settings(config: Any) -> Iterator[tuple[str, str]]:
    """(what, value) of everything in a configuration, what differs from the default first."""
    plain: list[tuple[str, str]] = []
    for f in attrs.fields(type(config)):
        value = getattr(config, f.name)
        name = PLAINER.get(f.name, f.name.replace("_", " "))
        if attrs.has(type(value)):
            plain.extend((f"{name}: {what}", words) for what, words in settings(value))
        elif _is_default(f, value):
            plain.append((name, f"{_words(value)} (the default)"))
        else:
            yield name, _words(value)
    yield from plain


def _is_default(f: attrs.Attribute[Any], value: Any) -> bool:
    return f.default is not attrs.NOTHING and bool(f.default == value)


def _words(value: Any) -> str:
    if value is None:
        return "no limit"
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, Taint):
        return f"{value.key}:{value.effect}"
    if isinstance(value, Enum):
        return str(value.value)
    if isinstance(value, FrozenMap | Mapping):
        said = [f"{key} {each}" for key, each in value.items() if each]
        return ", ".join(said) or "none"
    if isinstance(value, tuple):
        return _listed(value)
    return f"{value:,}" if isinstance(value, int) else str(value)


def _listed(values: tuple[Any, ...]) -> str:
    said = [_one(each) for each in values[:LISTED_MAX]]
    if len(values) > LISTED_MAX:
        said.append(f"and {counted(len(values) - LISTED_MAX, 'other')}")
    return "; ".join(said) or "none"


def _one(value: Any) -> str:
    if not hasattr(value, "metadata"):
        return _words(value)
    said = ", ".join(word for word in _asked(value) if word)
    return brief_name(value) + (f" ({said})" if said else "")


def _asked(obj: Any) -> Iterator[str]:
    """What is asked for by an object, not what has become of it."""
    match obj:
        case Node():
            room = obj.status.allocatable
            yield from (f"{name} {format_amount(name, n)}" for name, n in room.items())
            yield from (f"taint {taint.key}:{taint.effect}" for taint in obj.spec.taints)
        case Deployment() | ReplicaSet():
            yield counted(obj.spec.replicas, "replica")
            yield ", ".join(each.image for each in obj.spec.template.spec.containers)
        case Pod():
            yield ", ".join(each.image for each in obj.spec.containers)
        case PodDisruptionBudget():
            least, most = obj.spec.min_available, obj.spec.max_unavailable
            yield f"minAvailable {least}" if least is not None else f"maxUnavailable {most}"
