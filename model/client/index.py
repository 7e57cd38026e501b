"""An informer's objects, with indexes: by owner, by node.

Models client-go's ``Indexer`` (tools/cache/thread_safe_store.go). Rules of this file: a cache is
a value; the indexes follow from its objects and are kept up to date with each change, so that
nobody who looks for the pods of a ReplicaSet or of a node goes through all pods.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import ItemsView, Iterable, Iterator, Mapping, ValuesView
from typing import Any

from attrs import field, frozen

from wavetank.model.api.meta import controller_of
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.apiserver.watch_cache import Cached
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ObjectKey

Index = FrozenMap[str, tuple[str, ...]]
"""The keys of the objects with this value, ascending, by value."""

ORPHANS = ""
"""In place of an owner's uid: what nobody manages, of the kinds that controllers take in."""

_TAKEN_IN = frozenset({"Pod", "ReplicaSet", "ControllerRevision"})

_GOES_WITH = "PersistentVolumeClaim"
"""Objects that nobody manages, but that go with their one owner."""

_DERIVED: Any = {"digest": False}


@frozen(eq=False)
class Cache(Mapping[str, Cached]):
    """The objects of one kind that an informer has received, by key; it may be behind.

    ``objects``: all of them. ``owners``, ``nodes``: which of them are managed by the owner with
    this uid (:data:`ORPHANS`: by nobody), are bound to this node (pods that are not bound: to "").
    ``others``: which of them also name the owner with this uid, which does not manage them.
    ``labels``: which have a label (``default/app=web``), of those that somebody has asked for.
    """

    objects: FrozenMap[ObjectKey, Cached] = FrozenMap()
    owners: Index = field(default=FrozenMap(), repr=False, metadata=_DERIVED)
    nodes: Index = field(default=FrozenMap(), repr=False, metadata=_DERIVED)
    others: Index = field(default=FrozenMap(), repr=False, metadata=_DERIVED)
    labels: Index | None = field(default=None, repr=False, metadata=_DERIVED)

    @classmethod
    def of(cls, objects: FrozenMap[ObjectKey, Cached]) -> Cache:
        """The cache of these objects."""
        found: tuple[dict[str, list[str]], ...] = ({}, {}, {})
        for key, cached in objects.items():
            manager, node, others = _places(cached)
            for index, values in zip(found, ((manager,), (node,), others), strict=True):
                for value in values:
                    if value is not None:
                        index.setdefault(value, []).append(key)
        made = (FrozenMap({value: tuple(keys) for value, keys in i.items()}) for i in found)
        return cls(objects, *made)

    def of_node(self, node: str) -> Cache:
        """The cache of the pods that are bound to this node."""
        return Cache.of(FrozenMap({key: self.objects[key] for key in self.nodes.get(node, ())}))

    def indexed_for(self, selectors: Iterable[tuple[str, LabelSelector | None]]) -> Cache:
        """The same cache, in which what these select in their namespaces is found at once."""
        found: dict[str, list[str]] = {
            label: []
            for namespace, selector in selectors
            for label in _labels(namespace, selector.match_labels if selector else {})
        }
        for key, cached in self.objects.items() if found else ():
            for label in _labels_of(cached):
                if label in found:
                    found[label].append(key)
        labels = FrozenMap({label: tuple(keys) for label, keys in found.items()})
        return Cache(self.objects, self.owners, self.nodes, self.others, labels)

    def selected(self, namespace: str, selector: LabelSelector | None) -> list[Any]:
        """The objects of this namespace with such labels, by key."""
        among, index = self.in_namespace(namespace), self.labels
        if index is not None and selector is not None:
            known = [index[e] for e in _labels(namespace, selector.match_labels) if e in index]
            known.sort(key=len)
            among = self._found(known[0]) if known else among
        return [obj for obj in among if matches(selector, obj.metadata.labels)]

    def set(self, key: str, cached: Cached) -> Cache:
        """The cache with this object under this key."""
        old = self.objects.get(key)
        return self._with(self.objects.set(key, cached), key, old, cached)

    def discard(self, key: str) -> Cache:
        """The cache without the object of this key; itself when it has none."""
        old = self.objects.get(key)
        return self if old is None else self._with(self.objects.discard(key), key, old, None)

    def _with(
        self,
        objects: FrozenMap[ObjectKey, Cached],
        key: str,
        old: Cached | None,
        new: Cached | None,
    ) -> Cache:
        owners, nodes, others = self.owners, self.nodes, self.others
        was, now = _places(old), _places(new)
        if was != now:
            owners = _moved(owners, key, was[0], now[0])
            nodes = _moved(nodes, key, was[1], now[1])
            if was[2] != now[2]:
                for uid in was[2]:
                    others = _moved(others, key, uid, None)
                for uid in now[2]:
                    others = _moved(others, key, None, uid)
        labels = self.labels and _relabelled(self.labels, key, old, new)
        return Cache(objects, owners, nodes, others, labels)

    def managed_by(self, uid: str) -> Iterator[Any]:
        """The objects whose controller has this uid, by key."""
        return self._found(self.owners.get(uid, ()))

    def owned_by(self, uid: str) -> Iterator[Cached]:
        """What names the owner with this uid, be it managed by it or not."""
        objects = self.objects
        managed = self.owners.get(uid, ())
        return (objects[key] for key in (*managed, *self.others.get(uid, ())))

    def on_node(self, node: str) -> Iterator[Any]:
        """The pods that are bound to this node ("": to none), by key."""
        return self._found(self.nodes.get(node, ()))

    def in_namespace(self, namespace: str) -> Iterator[Any]:
        """The objects of this namespace, by key."""
        between = self.objects.items_between(f"{namespace}/", f"{namespace}0")
        return (cached.obj for _, cached in between)

    def _found(self, keys: Iterable[str]) -> Iterator[Any]:
        objects = self.objects
        return (objects[key].obj for key in keys)

    def __getitem__(self, key: str) -> Cached:
        return self.objects[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self.objects)

    def items(self) -> ItemsView[str, Cached]:
        """(key, cached object), by key."""
        return self.objects.items()

    def values(self) -> ValuesView[Cached]:
        """The cached objects, by key."""
        return self.objects.values()

    def __contains__(self, key: object) -> bool:
        return key in self.objects

    def __len__(self) -> int:
        return len(self.objects)

    def __eq__(self, other: object) -> bool:
        if isinstance(other, Cache):
            return self.objects == other.objects
        return NotImplemented

    def __hash__(self) -> int:
        return hash(self.objects)


def _places(cached: Cached | None) -> tuple[str | None, str | None, tuple[str, ...]]:
    """(uid of its owner, its node, uids of its other owners), the first two None for none; a pod
    that is not bound is on node ""."""
    if cached is None:
        return None, None, ()
    obj = cached.obj
    owner = controller_of(obj)
    spec = getattr(obj, "spec", None)
    manager: str | None = None
    if owner is not None:
        manager = owner.uid
    elif obj.kind in _TAKEN_IN:
        manager = ORPHANS
    elif obj.kind == _GOES_WITH and obj.metadata.owner_references:
        manager = obj.metadata.owner_references[0].uid
    named, others = obj.metadata.owner_references, ()
    if len(named) > 1 or (named and owner is None):
        others = tuple(dict.fromkeys(each.uid for each in named if each.uid != manager))
    return manager, getattr(spec, "node_name", None), others


def _labels(namespace: str, labels: Mapping[str, str]) -> list[str]:
    return [f"{namespace}/{key}={value}" for key, value in labels.items()]


def _labels_of(cached: Cached | None) -> list[str]:
    return _labels(cached.obj.metadata.namespace, cached.obj.metadata.labels) if cached else []


def _relabelled(index: Index, key: str, old: Cached | None, new: Cached | None) -> Index:
    """A label that nobody has any more stays in the index."""
    was, now = _labels_of(old), _labels_of(new)
    for label in now:
        if label not in was and label in index:
            index = _moved(index, key, None, label)
    for label in was:
        if label not in now and label in index:
            index = index.set(label, _without(index[label], key))
    return index


def _without(keys: tuple[str, ...], key: str) -> tuple[str, ...]:
    at = bisect_left(keys, key)
    return keys[:at] + keys[at + 1 :]


def _moved(index: Index, key: str, was: str | None, now: str | None) -> Index:
    """The index after the object of this key has changed its value."""
    if was == now:
        return index
    if was is not None:
        left = _without(index[was], key)
        index = index.set(was, left) if left else index.discard(was)
    if now is not None:
        keys = index.get(now, ())
        at = bisect_left(keys, key)
        index = index.set(now, (*keys[:at], key, *keys[at:]))
    return index
