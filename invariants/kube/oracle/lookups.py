"""Finds the objects that are related to another, without listing their kind.

The indexes are not those of the controllers, so that a mistake there cannot agree with itself.
Results are in key order.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any

from wavetank.invariants.selection import selector_matches
from wavetank.model.api.meta import controller_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.workloads import Deployment
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.map_index import MapIndex


def _terms(obj: Any) -> tuple[Hashable, ...]:
    meta = getattr(obj, "metadata", None)
    if meta is None:  # etcd's other clients store what they like
        return ()
    terms: list[Hashable] = [("uid", obj.kind, meta.uid)]
    if owner := controller_of(obj):
        terms.append(("controller", obj.kind, owner.uid))
    if isinstance(obj, Pod):
        terms += [meta.namespace, *meta.labels.items()]
    elif isinstance(obj, Deployment | PodDisruptionBudget) and obj.spec.selector:
        # Any one label that the selector requires narrows the search.
        terms.append(("selects", obj.kind, max(obj.spec.selector.match_labels.items(), default=())))
    return tuple(terms)


_STORED: MapIndex[Any] = MapIndex(lambda stored: _terms(stored.value))
_CACHED_PODS: MapIndex[Any] = MapIndex(lambda cached: _terms(cached.obj))


def _stored_with(plane: ControlPlane, *terms: Hashable) -> list[Any]:
    keys = plane.store.keys
    return [keys[key].value for key in _STORED.keys_with(keys, terms)]


def stored_with_uid(plane: ControlPlane, kind: str, *uids: str) -> list[Any]:
    """Return the stored objects of a kind that have one of these UIDs."""
    return _stored_with(plane, *(("uid", kind, uid) for uid in uids))


def stored_controlled_by(plane: ControlPlane, kind: str, owner: Any) -> list[Any]:
    """Return the stored objects of a kind whose controller reference has the owner's UID."""
    return _stored_with(plane, ("controller", kind, owner.metadata.uid))


def stored_selecting(plane: ControlPlane, kind: str, pod: Pod) -> list[Any]:
    """Return the stored Deployments or PodDisruptionBudgets that select the pod."""
    meta = pod.metadata
    terms = (("selects", kind, label) for label in ((), *meta.labels.items()))
    return [
        each
        for each in _stored_with(plane, *terms)
        if each.metadata.namespace == meta.namespace
        and selector_matches(each.spec.selector, meta.labels)
    ]


def selected_pods(
    source: ControlPlane | View, namespace: str, selector: LabelSelector | None
) -> list[Pod]:
    """Return the stored or cached pods of a namespace that match the selector."""
    if selector is None:
        return []
    terms = (namespace, *selector.match_labels.items())
    if isinstance(source, View):
        cached = source.cache(Pod).objects
        pods = [cached[key].obj for key in _CACHED_PODS.keys_with_all(cached, terms)]
    else:
        stored = source.store.keys
        pods = [stored[key].value for key in _STORED.keys_with_all(stored, terms)]
    return [pod for pod in pods if selector_matches(selector, pod.metadata.labels)]


def pods_selected_by(source: ControlPlane | View, obj: Any) -> list[Pod]:
    """Return the stored or cached pods that a workload or a PodDisruptionBudget selects."""
    return selected_pods(source, obj.metadata.namespace, obj.spec.selector)
