"""Informer cache with indexes by owner, node and selector.

Models client-go's ``Indexer`` (tools/cache/thread_safe_store.go). A cache is a value. Its indexes
are derived from its objects and updated on every change, so finding the pods of a ReplicaSet or a
node does not scan all pods.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import ItemsView, Iterable, Iterator, Mapping, ValuesView
from typing import Any

from attrs import field

from wavetank.model.api.meta import controller_of
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.apiserver.watch_cache import CachedObject
from wavetank.model.client.label_index import in_namespace, with_labels
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import ObjectKey
from wavetank.model.values import frozen

Index = FrozenMap[str, tuple[str, ...]]
"""A map from an indexed value to the sorted keys of the objects that have it."""

ORPHAN_INDEX_KEY = ""
"""The owner UID under which objects of adoptable kinds without a controller are indexed."""

_ADOPTABLE_KINDS = frozenset({"Pod", "ReplicaSet", "ControllerRevision"})

_KIND_INDEXED_BY_SOLE_OWNER = "PersistentVolumeClaim"
"""The kind that is indexed under its single owner even if that owner is not its controller."""

_KIND_INDEXED_BY_SELECTOR = "PodDisruptionBudget"
"""The kind that is indexed by its selector."""

_EXCLUDE_FROM_DIGEST: Any = {"digest": False}


@frozen
class InformerCache(Mapping[str, CachedObject]):
    """An informer's cached objects of one kind, by key. They may be stale.

    - ``objects``: all the objects.
    - ``owners``: the index by controller UID; :data:`ORPHAN_INDEX_KEY` for objects without a
      controller.
    - ``nodes``: the index by node name; "" for unbound pods.
    - ``others``: the index by the UIDs of owners other than the controller.
    - ``labels``: always None, since ``label_index.py`` keeps that index outside the state.
    - ``selectors``: the index of PodDisruptionBudgets by one label that their selector requires;
      ``default/`` if it requires none.
    """

    objects: FrozenMap[ObjectKey, CachedObject] = FrozenMap()
    owners: Index = field(default=FrozenMap(), eq=False, repr=False, metadata=_EXCLUDE_FROM_DIGEST)
    nodes: Index = field(default=FrozenMap(), eq=False, repr=False, metadata=_EXCLUDE_FROM_DIGEST)
    others: Index = field(default=FrozenMap(), eq=False, repr=False, metadata=_EXCLUDE_FROM_DIGEST)
    labels: Index | None = field(default=None, eq=False, repr=False, metadata=_EXCLUDE_FROM_DIGEST)
    selectors: Index = field(
        default=FrozenMap(), eq=False, repr=False, metadata=_EXCLUDE_FROM_DIGEST
    )

    @classmethod
    def of(cls, objects: FrozenMap[ObjectKey, CachedObject]) -> InformerCache:
        """Build a cache and its indexes from these objects."""
        # The indexes by controller, by node, by other owner and by selector, in this order.
        indexes: tuple[dict[str, list[str]], ...] = ({}, {}, {}, {})
        for key, cached in objects.items():
            owner_uid, node, others = _index_values(cached)
            values_by_index = (owner_uid,), (node,), others, (_selector_index_value(cached),)
            for index, values in zip(indexes, values_by_index, strict=True):
                for value in values:
                    if value is not None:
                        index.setdefault(value, []).append(key)
        owners, nodes, other_owners, selectors = (
            FrozenMap({value: tuple(keys) for value, keys in index.items()}) for index in indexes
        )
        return cls(objects, owners, nodes, other_owners, None, selectors)

    def of_node(self, node: str) -> InformerCache:
        """Return a cache of only the pods bound to this node."""
        return InformerCache.of(
            FrozenMap({key: self.objects[key] for key in self.nodes.get(node, ())})
        )

    def selected(self, namespace: str, selector: LabelSelector | None) -> list[Any]:
        """Return the objects in the namespace that match the selector, sorted by key."""
        candidates = with_labels(self.objects, namespace, selector.match_labels if selector else {})
        return [obj for obj in candidates if matches(selector, obj.metadata.labels)]

    def selecting(self, namespace: str, labels: Mapping[str, str]) -> list[str]:
        """Return the keys of the namespace's PodDisruptionBudgets that select these labels."""
        index = self.selectors
        objects = self.objects
        return [
            key
            for label in (
                (f"{namespace}/", *_label_index_values(namespace, labels)) if index else ()
            )
            for key in index.get(label, ())
            if matches(objects[key].obj.spec.selector, labels)
        ]

    def set(self, key: str, cached: CachedObject) -> InformerCache:
        """Return the cache with the object added or replaced."""
        old = self.objects.get(key)
        return self._with(self.objects.set(key, cached), key, old, cached)

    def discard(self, key: str) -> InformerCache:
        """Return the cache without this key, or ``self`` if the key is absent."""
        old = self.objects.get(key)
        return self if old is None else self._with(self.objects.discard(key), key, old, None)

    def _with(
        self,
        objects: FrozenMap[ObjectKey, CachedObject],
        key: str,
        old: CachedObject | None,
        new: CachedObject | None,
    ) -> InformerCache:
        owners = self.owners
        nodes = self.nodes
        others = self.others
        selectors = self.selectors
        if not _has_same_index_values(old, new):
            # Each is (owner UID, node name, UIDs of the other owners).
            old_values = _index_values(old)
            new_values = _index_values(new)
            owners = _move_index_key(owners, key, old_values[0], new_values[0])
            nodes = _move_index_key(nodes, key, old_values[1], new_values[1])
            selectors = _move_index_key(
                selectors, key, _selector_index_value(old), _selector_index_value(new)
            )
            if old_values[2] != new_values[2]:
                for uid in old_values[2]:
                    others = _move_index_key(others, key, uid, None)
                for uid in new_values[2]:
                    others = _move_index_key(others, key, None, uid)
        return InformerCache(objects, owners, nodes, others, None, selectors)

    def managed_by(self, uid: str) -> Iterator[Any]:
        """Iterate over the objects whose controller has this UID, in key order."""
        return self._found(self.owners.get(uid, ()))

    def owned_by(self, uid: str) -> Iterator[CachedObject]:
        """Iterate over the objects with an owner reference to this UID, controller or not."""
        objects = self.objects
        managed = self.owners.get(uid, ())
        return (objects[key] for key in (*managed, *self.others.get(uid, ())))

    def on_node(self, node: str) -> Iterator[Any]:
        """Iterate over the pods bound to this node (unbound pods for ""), in key order."""
        return self._found(self.nodes.get(node, ()))

    def in_namespace(self, namespace: str) -> Iterator[Any]:
        """Iterate over the objects in this namespace, in key order."""
        return in_namespace(self.objects, namespace)

    def _found(self, keys: Iterable[str]) -> Iterator[Any]:
        objects = self.objects
        return (objects[key].obj for key in keys)

    def __getitem__(self, key: str) -> CachedObject:
        return self.objects[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self.objects)

    def items(self) -> ItemsView[str, CachedObject]:
        """Return the (key, cached object) pairs, in key order."""
        return self.objects.items()

    def values(self) -> ValuesView[CachedObject]:
        """Return the cached objects, in key order."""
        return self.objects.values()

    def get(self, key: str, default: Any = None) -> Any:
        """Return the cached object with this key, or ``default``."""
        return self.objects.get(key, default)

    def __contains__(self, key: object) -> bool:
        return key in self.objects

    def __len__(self) -> int:
        return len(self.objects)


def _index_values(cached: CachedObject | None) -> tuple[str | None, str | None, tuple[str, ...]]:
    """Return an object's index values: (owner UID, node name, UIDs of its other owners).

    The first two are None if they do not apply. An unbound pod has the node name "".
    """
    if cached is None:
        return None, None, ()
    obj = cached.obj
    owner = controller_of(obj)
    spec = getattr(obj, "spec", None)
    owner_uid: str | None = None
    if owner is not None:
        owner_uid = owner.uid
    elif obj.kind in _ADOPTABLE_KINDS:
        owner_uid = ORPHAN_INDEX_KEY
    elif obj.kind == _KIND_INDEXED_BY_SOLE_OWNER and obj.metadata.owner_references:
        owner_uid = obj.metadata.owner_references[0].uid
    references = obj.metadata.owner_references
    others = ()
    if len(references) > 1 or (references and owner is None):
        others = tuple(dict.fromkeys(each.uid for each in references if each.uid != owner_uid))
    return owner_uid, getattr(spec, "node_name", None), others


def _selector_index_value(cached: CachedObject | None) -> str | None:
    """Return a PodDisruptionBudget's value in the selector index, or None for other objects.

    It is the last required label, which by convention is ``app.kubernetes.io/name``.
    """
    if (
        cached is None
        or cached.obj.kind != _KIND_INDEXED_BY_SELECTOR
        or cached.obj.spec.selector is None
    ):
        return None
    namespace = cached.obj.metadata.namespace
    return max(
        _label_index_values(namespace, cached.obj.spec.selector.match_labels),
        default=f"{namespace}/",
    )


def _has_same_index_values(old: CachedObject | None, new: CachedObject | None) -> bool:
    """Return whether an update certainly leaves the object's index values unchanged."""
    if old is None or new is None:
        return False
    old_obj = old.obj
    new_obj = new.obj
    if old_obj.metadata.owner_references is not new_obj.metadata.owner_references:
        return False
    old_spec = getattr(old_obj, "spec", None)
    new_spec = getattr(new_obj, "spec", None)
    return old_spec is new_spec or (
        old_obj.kind != _KIND_INDEXED_BY_SELECTOR
        and getattr(old_spec, "node_name", None) == getattr(new_spec, "node_name", None)
    )


def _label_index_values(namespace: str, labels: Mapping[str, str]) -> list[str]:
    return [f"{namespace}/{key}={value}" for key, value in labels.items()]


def _without_key(keys: tuple[str, ...], key: str) -> tuple[str, ...]:
    position = bisect_left(keys, key)
    return keys[:position] + keys[position + 1 :]


def _move_index_key(index: Index, key: str, old: str | None, new: str | None) -> Index:
    """Return the index with the key moved from its old value to its new one."""
    if old == new:
        return index
    if old is not None:
        remaining = _without_key(index[old], key)
        index = index.set(old, remaining) if remaining else index.discard(old)
    if new is not None:
        keys = index.get(new, ())
        position = bisect_left(keys, key)
        index = index.set(new, (*keys[:position], key, *keys[position:]))
    return index
