"""What a controller is: what it watches, what it remembers, and its program.

Models the controllers of kube-controller-manager and controller-runtime. Rules of this file: a
controller is a value of pure functions. Its reconcile is a program (``model/program.py``): it sees
what the informers have received so far (a :class:`View`, which may be behind), yields what it asks
for, and sees the answers. Between any two asks anything can happen, the end of the process
included. Its memory is lost with the process.

A controller of your own is one function::

    WEBSITE = CustomKind("example.com/v1", "Website")

    def reconcile(view: View, key: str) -> Reconciling:
        web = view.get(WEBSITE, key)
        if web is not None and view.get(ConfigMap, key) is None:
            made = yield Create(ConfigMap(ObjectMeta(name=web.metadata.name)))
            if made.reason == "AlreadyExists":
                ...

    WEBSITES = controller("website-controller", WEBSITE, reconcile, owns=(ConfigMap,))
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Any, TypeAlias

from attrs import Factory, field, frozen

from wavetank.model.api.custom import CustomKind
from wavetank.model.api.kinds import owners_kind
from wavetank.model.api.meta import KubeObject, controller_of
from wavetank.model.client.asks import Reconciling
from wavetank.model.client.view import View
from wavetank.model.program import program
from wavetank.model.sorts import NodeName, ObjectKey, ProcessName


@frozen(slots=False)
class WatchEvent:
    """An informer's cache has changed: ``type`` is ADDED, MODIFIED or DELETED.

    ``kind``, ``key``: of the object. ``obj`` is the object now (for DELETED: as it was last
    known), ``old`` as the cache had it before, None when it did not have it;
    ``resource_version``: of the change. A delete and a create of the same name that happened
    while the informer was not looking are one MODIFIED event, with two uids.
    """

    type: str
    kind: str
    key: ObjectKey
    obj: Any
    old: Any = None
    resource_version: int = 0


def key_of_event(view: View, event: WatchEvent) -> tuple[Hashable, ...]:
    """The key of the object that changed."""
    return (event.key,)


def _remembers_nothing(memory: Any, event: WatchEvent) -> Any:
    return memory


def _kinds(controller: Any) -> tuple[str, ...]:
    return tuple(stream.partition("@")[0] for stream in controller.watches)


KindOfObjects: TypeAlias = type[Any] | CustomKind | str
"""A kind, by its class (``Pod``), as a kind of the user's own, or by name."""


def name_of(kind: KindOfObjects) -> str:
    """What objects of the kind call themselves."""
    name: str = kind if isinstance(kind, str) else kind.kind
    return name


@frozen
class Controller:
    """One process of the control plane: what it watches, remembers and does.

    ``name``: of its process. ``watches``: the kinds that it has informers for, ``Pod@n1`` for
    those of one node only. ``reconcile(view, key)``: its program. ``keys(view, event)``: which
    keys an event puts into its work queue, after the cache has changed. ``start``: its memory when
    it starts; ``first_keys``: keys in its queue when it starts, for what it does periodically.
    ``observe(memory, event)`` keeps its memory up to date. ``workers``: on how many keys it works
    at once, at least 1. ``node``: the node that it runs on and whose machine it works, "" for
    those of the control plane. ``reads_its_writes``: it leaves a key alone while its informers do
    not show what it has written for it (``consistency.py``), where the world has that;
    ``tracks_its_writes``: in every world, and of all its writes. ``for_kinds``: it runs only in
    worlds where there can be an object of one of these kinds; empty: in all. ``reconciles``: the
    kind whose objects its keys name, "" where that is not said. ``may_watch``: further kinds, that
    it has informers for where there can be an object of them. ``wakes(memory, view, event)``:
    further keys for its queue, by what it remembers. ``pop(memory, view, keys)``: which is next;
    None: first come, first served. ``configured(config)``: its memory at the start where that
    depends on the world's configuration. ``kinds``: of what it
    watches everywhere, in that order.
    """

    name: ProcessName
    watches: tuple[str, ...]
    reconcile: Callable[[View, Any], Reconciling] = field(eq=False)
    keys: Callable[[View, WatchEvent], tuple[Hashable, ...]] = field(default=key_of_event, eq=False)
    start: Hashable = None
    first_keys: tuple[Hashable, ...] = ()
    observe: Callable[[Any, WatchEvent], Any] = field(default=_remembers_nothing, eq=False)
    workers: int = 1
    node: NodeName = ""
    reads_its_writes: bool = False
    tracks_its_writes: bool = False
    for_kinds: tuple[str, ...] = ()
    reconciles: str = ""
    may_watch: tuple[str, ...] = ()
    wakes: Callable[[Any, View, WatchEvent], tuple[Hashable, ...]] | None = field(
        default=None, eq=False
    )
    pop: Callable[[Any, View, tuple[Hashable, ...]], Hashable] | None = field(
        default=None, eq=False
    )
    configured: Callable[[Any], Hashable] | None = field(default=None, eq=False)
    kinds: tuple[str, ...] = field(
        init=False, repr=False, eq=False, default=Factory(_kinds, takes_self=True)
    )


def owner_key(kind: str, event: WatchEvent) -> tuple[str, ...]:
    """The keys of the objects of ``kind`` that manage the changed object, or did before."""
    found = []
    for obj in (event.obj, event.old):
        key = None if obj is None else key_of_owner(kind, obj)
        if key is not None:
            found.append(key)
    return tuple(dict.fromkeys(found))


def key_of_owner(kind: str, obj: KubeObject) -> str | None:
    """The key of the object of ``kind`` that manages ``obj``, None when none does."""
    owner = controller_of(obj)
    if owner is None or not kind.startswith(owner.kind) or owners_kind(owner) != kind:
        return None
    namespace = obj.metadata.namespace
    return f"{namespace}/{owner.name}" if namespace else owner.name


def controller(
    name: str,
    for_kind: KindOfObjects,
    reconcile: Callable[[View, Any], Reconciling],
    *,
    owns: tuple[KindOfObjects, ...] = (),
    watches: tuple[KindOfObjects, ...] = (),
    depends_on: tuple[KindOfObjects, ...] = (),
) -> Controller:
    """A controller from one function: ``reconcile(view, key)`` yields what it asks for.

    It is called with the key of an object of ``for_kind`` whenever that object, or one of the
    kinds that it ``owns`` (by owner reference), has changed. ``watches``: further kinds that it
    looks at without being woken by them. ``depends_on``: kinds of which a change wakes it for
    all its objects.

    Raises :class:`wavetank.model.program.NoProgram`, with file and line, when ``reconcile`` is
    none.
    """
    reconciled, owned = name_of(for_kind), tuple(map(name_of, owns))
    needed = tuple(map(name_of, depends_on))

    def keys(view: View, event: WatchEvent) -> tuple[Hashable, ...]:
        if event.kind == reconciled:
            return (event.key,)
        there = view.cache(reconciled).objects
        if event.kind in needed:
            return tuple(there)
        owners = owner_key(reconciled, event) if event.kind in owned else ()
        # An owner of the whole cluster is not in the namespace of what it owns.
        return tuple(name if (name := key.rpartition("/")[2]) in there else key for key in owners)

    kinds = tuple(dict.fromkeys((reconciled, *owned, *needed, *map(name_of, watches))))
    return Controller(ProcessName(name), kinds, program(reconcile), keys, reconciles=reconciled)
