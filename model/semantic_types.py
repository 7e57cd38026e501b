"""Sorts: semantic types for the ints and strings in a model, such as terms and revisions.

This module defines the sorts and the arithmetic that they allow. At run time each value is a plain
int or str. Code that reads annotations (``model/canonical.py``, error messages, proofs) can tell
them apart.

The Raft sorts are also distinct types for the type checker, so a term is not an index and a member
id is not a count. A *point* (a term or an index) plus an offset is a point of the same sort, and
the difference of two points is a plain int, so ``log.last_index + 1`` is an index. Literals and
external input must state their sort, as in ``Term(0)``. UIDs and process names are distinct types
too, because users who supply objects or controllers never write them.

The other etcd and Kubernetes sorts are visible only in annotations. The type checker sees int and
str, so a manifest in Python can be ``ObjectMeta("web")`` and a request
``Get("Pod", "default/web")``.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, NewType, TypeVar

if TYPE_CHECKING:
    from typing import Self, overload

    class _Point(int):
        def __add__(self, steps: int, /) -> Self: ...
        @overload
        def __sub__(self, other: Self, /) -> int: ...  # type: ignore[overload-overlap]
        @overload
        def __sub__(self, steps: int, /) -> Self: ...
        def __sub__(self, other: int, /) -> int: ...

    class Term(_Point):
        """A Raft term, from 1. It is 0 before the first term and in messages without one."""

    class Index(_Point):
        """A position in a replicated log, from 1. It is 0 before the first entry."""

else:
    Term = NewType("Term", int)
    Index = NewType("Index", int)

ASCENDING = "ascending"
"""The annotation marker for a set that is stored as a sorted tuple."""

S = TypeVar("S")
Ascending = Annotated[tuple[S, ...], ASCENDING]
"""A set of values stored as a sorted tuple. Renaming keeps it sorted."""

MemberId = NewType("MemberId", int)
"""A Raft member id, from 1. Zero means none; negative ids denote a member's local threads."""

Ticks = NewType("Ticks", int)
"""A number of ticks of a Raft member's logical clock."""

Bytes = Annotated[int, "Bytes"]
"""A size in bytes, as serialized on the wire."""

Revision = Annotated[int, "Revision"]
"""An etcd revision, from 1, which API clients see as a resourceVersion. Zero means none."""

Version = Annotated[int, "Version"]
"""The number of writes to an etcd key since its creation, from 1."""

LeaseId = Annotated[int, "LeaseId"]
"""An etcd lease id. Zero means none."""

Generation = Annotated[int, "Generation"]
"""An API object's generation (the number of spec writes, from 1), or an observed generation."""

Moment = Annotated[int, "Moment"]
"""A time in seconds on the writer's clock. The time elapsed since then may affect behaviour."""

Stamp = Annotated[int, "Stamp"]
"""A timestamp that is used only for ordering against other timestamps of this sort."""

Since = Annotated[int, "Since"]
"""The time at which something entered its current state; an object may set a minimum duration."""

Mark = Annotated[int, "Mark"]
"""A timestamp that is only compared for equality."""

Seconds = Annotated[int, "Seconds"]
"""A delay, in seconds, between a moment and the action that follows it."""

Steady = Annotated[int, "Steady"]
"""The number of seconds for which a state must hold before it counts."""

Words = Annotated[str, "Words"]
"""Human-readable text that does not affect behaviour."""

Unread = Annotated[int, "Unread"]
"""An integer that is no longer read."""

Count = Annotated[int, "Count"]
"""A counter that only increases and is compared with others of this sort."""

Address = Annotated[str, "Address"]
"""A pod's IP address, which is only compared for equality."""

Uid = NewType("Uid", str)
"""The unique id of an API object; a recreated object gets a new one. "" means not yet assigned."""

Namespace = Annotated[str, "Namespace"]
"""A namespace name. "" means none, or the caller's namespace."""

ObjectName = Annotated[str, "ObjectName"]
"""The name of an API object, unique among those of its kind and namespace."""

ObjectKey = Annotated[str, "ObjectKey"]
"""The key of an API object within its kind: ``namespace/name``, or the name alone."""

NodeName = Annotated[str, "NodeName"]
"""The name of a Node and of its machine. "" means none."""

ProcessName = NewType("ProcessName", str)
"""The name of a process: a controller, the scheduler, ``kubelet-`` plus a node name, or a user."""
