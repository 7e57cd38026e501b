"""Keeps the results of ``failing_requests``, which a claim asks for after every step.

Most steps change nothing that requests depend on, and most runs begin with the states of another.
``request_changes.py`` distinguishes the Services, which pays only for a claim about many of them.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import TYPE_CHECKING

from wavetank.model.api.kinds import store_prefix
from wavetank.model.identity_cache import memoize_recent_calls
from wavetank.model.services.proxy import KUBE_PROXY_PREFIX

if TYPE_CHECKING:
    from wavetank.model.cluster.cluster import ControlPlane
    from wavetank.model.services.outcome import FailingRequest

    _Results = dict[Hashable, tuple[FailingRequest, ...]]

MAX_CACHED_STATES = 2048
"""Number of states above which the cache is emptied."""

ROUTING_STREAMS = ("Service", "EndpointSlice", "Ingress")
"""The streams from which the processes that route traffic build their rules."""

_UNREAD_KINDS = ("Lease", "Deployment", "ReplicaSet", "PodDisruptionBudget")
_UNREAD_PREFIXES = tuple(map(store_prefix, _UNREAD_KINDS))
_ENDPOINTS_PREFIX = store_prefix("Endpoints")
"""A request depends only on whether such an object exists."""


class RequestCache:
    """The results of queries, by the identity of their state."""

    def __init__(self) -> None:
        self._results_in = memoize_recent_calls(MAX_CACHED_STATES)(RequestCache._first_results)
        self._last: tuple[ControlPlane, _Results] | None = None

    def get(
        self, plane: ControlPlane, query: Hashable, search: Callable[[], tuple[FailingRequest, ...]]
    ) -> tuple[FailingRequest, ...]:
        """Return ``search()``, which must be the result of this query in this state."""
        results = self._results_in(self, plane)
        self._last = plane, results
        if query not in results:
            results[query] = search()
        return results[query]

    def _first_results(self, plane: ControlPlane) -> _Results:
        """Return the results for a new state: those of the last one, if it routes alike."""
        last = self._last
        return last[1] if last and _routes_alike(last[0], plane) else {}


def _routes_alike(one: ControlPlane, two: ControlPlane) -> bool:
    """Return whether every request certainly has the same outcome in both states."""
    if (
        one.clock is not two.clock  # a deadline may watch what its clock is compared with
        or one.config is not two.config
        or one.machines is not two.machines
        or one.nodes != two.nodes
        or one.health_checks != two.health_checks
        or any(one.informers.get(e) is not two.informers.get(e) for e in ROUTING_STREAMS)
    ):
        return False
    if one.store is not two.store:
        unread = _UNREAD_PREFIXES
        if two.config.has_instant_overload:  # a workload's annotation holds its load
            unread = (store_prefix("Lease"),)
        changed = two.store.keys.keys_changed(one.store.keys)
        if changed is None:
            return False
        for key in changed:
            is_update = key in one.store.keys and key in two.store.keys
            if not (key.startswith(unread) or (is_update and key.startswith(_ENDPOINTS_PREFIX))):
                return False
    for name, old, new in two.processes.changes_from(one.processes):
        if not old or not new or old.up != new.up or old.skew != new.skew:
            return False
        if name.startswith(KUBE_PROXY_PREFIX) and bool(old.queue) != bool(new.queue):
            return False
    return True
