"""What every API object has: its name, its identity, its owners, its way out.

Models ``ObjectMeta`` (apimachinery ``meta/v1/types.go``). Rules of this file: fields are named as
in Kubernetes, in snake_case; times are seconds on the clock of whoever wrote them. The
resourceVersion is *not* a field: it is the ``mod_revision`` of the object's key in the store, and
clients get it beside the object. In ``rest`` it is what a client once sent; managed fields too.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Protocol

from attrs import frozen

from wavetank.model.api.wire import NOTHING, Rest, wire
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import Generation, Moment, Namespace, ObjectName, Since, Stamp, Uid


@frozen
class OwnerReference:
    """The object depends on this owner.

    ``kind``, ``name``, ``uid``: which; an owner is its uid, and in the same namespace or in none.
    ``controller``: it manages the object; at most one owner does. ``block_owner_deletion``: a
    foreground deletion of the owner waits for the object. ``api_version``: the owner's group and
    version, which clients have to say. ``rest``: as in every struct, the JSON that the model does
    not read.
    """

    kind: str = wire(absent="")
    name: ObjectName = wire(absent="")
    uid: Uid = wire(absent=Uid(""))
    controller: bool = wire(True, absent=False)
    block_owner_deletion: bool = wire(True, absent=False)
    api_version: str = wire("", written=True, filled=False)
    rest: Rest = NOTHING


@frozen(slots=False)
class ObjectMeta:
    """An object's metadata.

    ``namespace`` is "" for objects of the cluster (nodes, namespaces). ``uid`` is given by the API
    server, once, and never again to another object; "" before creation. ``generation`` grows when
    the spec changes. ``generate_name``: with an empty ``name``, the prefix that the API server
    completes. ``deletion_timestamp``: when the object may go at the earliest, None while nobody has
    asked for its deletion. ``deletion_grace_period_seconds``: how long a pod was given to stop,
    None while nobody has asked. ``creation_timestamp``: seconds, by the API server's clock.
    ``labels``: what selectors look at; ``annotations``: what they do not. ``owner_references``: the
    objects whose end is this one's. ``finalizers``: who has to let it go first, as names; an object
    with any is not removed.
    """

    name: ObjectName = ""
    namespace: Namespace = wire("default", absent="")
    uid: Uid = Uid("")
    generation: Generation = 0
    labels: FrozenMap[str, str] = FrozenMap()
    annotations: FrozenMap[str, str] = FrozenMap()
    owner_references: tuple[OwnerReference, ...] = ()
    finalizers: tuple[str, ...] = ()
    deletion_timestamp: Moment | None = wire(None, format="time")
    deletion_grace_period_seconds: int | None = None
    creation_timestamp: Stamp = wire(0, format="time")
    generate_name: str = ""
    rest: Rest = NOTHING


@frozen
class Condition:
    """Something that is so, is not so, or nobody knows: ``metav1.Condition`` and its relatives.

    ``type``: what is told, unique in a list of conditions. ``status``: "True", "False" or
    "Unknown". ``last_transition_time``: since when, in seconds on the writer's clock, None when
    it was never told. ``reason``: a word for programs. ``message``: a sentence for people.
    """

    type: str = wire(absent="")
    status: str = wire("True", absent="")
    last_transition_time: Since | None = wire(None, format="time")
    reason: str = ""
    message: str = ""
    rest: Rest = NOTHING


def condition(conditions: Iterable[Condition], type: str) -> Condition | None:
    """The condition of this type, None when nothing is told of it."""
    for each in conditions:
        if each.type == type:
            return each
    return None


def with_condition(
    conditions: tuple[Condition, ...], type: str, status: str, since: int | None
) -> tuple[Condition, ...]:
    """The conditions with this one told: in its place when it was there, else at the end."""
    for position, each in enumerate(conditions):
        if each.type == type:
            if each.status == status and each.last_transition_time == since:
                return conditions
            told = evolve(each, status=status, last_transition_time=since)
            return (*conditions[:position], told, *conditions[position + 1 :])
    return (*conditions, Condition(type, status, since))


@frozen
class Unread:
    """A struct of which the model reads nothing: all of it is in ``rest``."""

    rest: Rest = NOTHING


class KubeObject(Protocol):
    """Any API object: it says its kind, and has metadata.

    Most also have ``spec`` and ``status``, each a frozen value of its own; ``kinds`` knows.
    """

    @property
    def kind(self) -> str: ...

    @property
    def metadata(self) -> ObjectMeta: ...

    @property
    def rest(self) -> Rest: ...


def key_of(obj: KubeObject) -> str:
    """``default/web-1``, or ``n1`` for an object without namespace: what work queues hold."""
    metadata = obj.metadata
    return f"{metadata.namespace}/{metadata.name}" if metadata.namespace else metadata.name


def names_in_key(key: str) -> tuple[str, str]:
    """(namespace, name) of a key; the namespace is "" for an object of the cluster."""
    namespace, _, name = key.rpartition("/")
    return namespace, name


def controller_of(obj: KubeObject) -> OwnerReference | None:
    """The owner that manages the object, None for an orphan."""
    for owner in obj.metadata.owner_references:
        if owner.controller:
            return owner
    return None


def owned_by(objects: Iterator[KubeObject], uid: str) -> Iterator[KubeObject]:
    """Those of the objects whose controller has this uid."""
    for obj in objects:
        owner = controller_of(obj)
        if owner is not None and owner.uid == uid:
            yield obj


def is_deleting(obj: KubeObject) -> bool:
    """True once somebody has asked for the object's deletion."""
    return obj.metadata.deletion_timestamp is not None
