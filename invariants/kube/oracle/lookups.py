"""Finds the objects that are related to another, without listing their kind.

The indexes are not those of the controllers, so that a mistake there cannot agree with itself.
Results are in key order.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable
from typing import Any

from wavetank.invariants.selection import selector_matches
from wavetank.model.api.meta import controller_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.service import SERVICE_NAME_LABEL, EndpointSlice, Service
from wavetank.model.api.workloads import Deployment
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.map_index import MapIndex

Source = ControlPlane | View
"""The stored objects, or those in a process's caches."""


def _terms(obj: Any) -> tuple[Hashable, ...]:
    meta = getattr(obj, "metadata", None)
    if meta is None:  # etcd's other clients store what they like
        return ()
    owner = controller_of(obj)
    terms: list[Hashable] = [(obj.kind, "uid", meta.uid), (obj.kind, "owner", owner and owner.uid)]
    if isinstance(obj, Pod):
        terms += [meta.namespace, *meta.labels.items()]
    elif isinstance(obj, EndpointSlice):
        terms.append(
            (obj.kind, "service", f"{meta.namespace}/{meta.labels.get(SERVICE_NAME_LABEL, '')}")
        )
        terms += [(obj.kind, "pod", e.target_ref.uid) for e in obj.endpoints if e.target_ref]
    elif isinstance(obj, Deployment | PodDisruptionBudget) and obj.spec.selector:
        # Any one label that the selector requires narrows the search.
        terms.append((obj.kind, "selects", max(obj.spec.selector.match_labels.items(), default=())))
    return tuple(terms)


_STORED: MapIndex[Any] = MapIndex(lambda stored: _terms(stored.value))
_CACHED: dict[Hashable, MapIndex[Any]] = defaultdict(
    lambda: MapIndex(lambda cached: _terms(cached.obj))
)
"""By kind and watched kinds, so that each index follows the cache of one controller."""


def _search(
    source: Source, kind: str, find: Callable[..., list[str]], terms: Iterable[Hashable]
) -> list[Any]:
    if isinstance(source, View):
        cached = source.cache(kind).objects
        return [cached[key].obj for key in find(_CACHED[kind, source.kinds], cached, terms)]
    stored = source.store.keys
    return [stored[key].value for key in find(_STORED, stored, terms)]


def _related(source: Source, kind: str, relation: str, *values: Hashable) -> list[Any]:
    return _search(source, kind, MapIndex.keys_with, [(kind, relation, each) for each in values])


def stored_with_uid(plane: ControlPlane, kind: str, *uids: str) -> list[Any]:
    """Return the stored objects of a kind that have one of these UIDs."""
    return _related(plane, kind, "uid", *uids)


def controlled_by(source: Source, kind: str, *uids: str | None) -> list[Any]:
    """Return the objects of a kind whose controller has one of these UIDs. None finds orphans."""
    return _related(source, kind, "owner", *uids)


def slices_of(source: Source, service_key: str) -> list[EndpointSlice]:
    """Return the EndpointSlices that are labelled as a Service's, from any controller."""
    return _related(source, EndpointSlice.kind, "service", service_key)


def slices_listing(source: Source, *uids: str) -> list[EndpointSlice]:
    """Return the EndpointSlices that have an endpoint for one of these pods."""
    return _related(source, EndpointSlice.kind, "pod", *uids)


def objects_selecting(source: Source, kind: str, pod: Pod) -> list[Any]:
    """Return the Deployments or PodDisruptionBudgets that select the pod."""
    meta = pod.metadata
    return [
        each
        for each in _related(source, kind, "selects", (), *meta.labels.items())
        if each.metadata.namespace == meta.namespace
        and selector_matches(each.spec.selector, meta.labels)
    ]


def selected_pods(source: Source, namespace: str, selector: LabelSelector | None) -> list[Pod]:
    """Return the pods of a namespace that match the selector."""
    if selector is None:
        return []
    terms = (namespace, *selector.match_labels.items())
    pods = _search(source, Pod.kind, MapIndex.keys_with_all, terms)
    return [pod for pod in pods if selector_matches(selector, pod.metadata.labels)]


def pods_selected_by(source: Source, obj: Any) -> list[Pod]:
    """Return the pods that a workload, a Service or a PodDisruptionBudget selects."""
    selector = obj.spec.selector
    if isinstance(obj, Service):
        selector = LabelSelector(selector) if selector else None
    return selected_pods(source, obj.metadata.namespace, selector)
