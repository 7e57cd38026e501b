"""The objects of a simulated cluster, as the input of a feasibility question.

An invariant asks after every step, and most steps change nothing that placement depends on. Such
details are left out, and equal objects are shared, so that results can be cached by identity.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Any

from attrs import evolve

from wavetank.model.api.kind_table import KINDS
from wavetank.model.api.meta import Condition, KubeObject
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, PodStatus
from wavetank.model.api.queries import Queries
from wavetank.model.api.resize_resources import counted_spec
from wavetank.model.identity_cache import recent

_UNREAD_KINDS = ("ControllerRevision", "Endpoints", "EndpointSlice", "Event", "Lease")
_READ_KINDS = tuple(kind for kind in KINDS if kind not in _UNREAD_KINDS)


def placement_inputs(state: Queries) -> tuple[tuple[KubeObject, ...], ...]:
    """Return the objects that placement reads, by kind. Equal tuples are mostly the same object."""
    return tuple([_reduced_all(found) for kind in _READ_KINDS if (found := state._list(kind))])


@lru_cache(20_000)
def _shared(value: Any) -> Any:
    return value


@recent(1000)
def _reduced_all(objects: tuple[Any, ...]) -> tuple[KubeObject, ...]:
    return _shared_by_identity(*map(_reduced, objects))


@recent(1000)
def _shared_by_identity(*objects: KubeObject) -> tuple[KubeObject, ...]:
    return objects


@recent(20_000)
def _reduced(obj: Any) -> KubeObject:
    """Return the object without the times and the parts of its status that are not read."""
    status: Any = getattr(obj, "status", None)
    if isinstance(obj, Pod) and counted_spec(obj) is obj.spec:
        kept = PodStatus(status.phase, _timeless(status), rest=status.rest)
        obj = evolve(obj, status=evolve(kept, nominated_node_name=status.nominated_node_name))
    elif isinstance(obj, Node):
        obj = evolve(obj, status=evolve(status, conditions=_timeless(status), images=()))
    elif obj.kind in ("Deployment", "ReplicaSet", "StatefulSet"):
        obj = evolve(obj, status=type(status)(replicas=status.replicas))
    shared: KubeObject = _shared(obj)
    return shared


def _timeless(status: Any) -> tuple[Condition, ...]:
    return tuple(
        Condition(each.type, each.status, reason=each.reason) for each in status.conditions
    )
