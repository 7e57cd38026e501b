"""The sync in progress of each Deployment, ReplicaSet, autoscaler and batch controller.

A monitor that sees ``ReconcileRan`` and lists :data:`syncs_in_progress` receives the sync that has
just ended: what its cache showed, and every request with its response. It can therefore also check
what the sync did not do. :func:`sync_invariant` declares such a monitor.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from attrs import field

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import history
from wavetank.invariants.kube.oracle.names import (
    CRON_JOB_CONTROLLER,
    DEPLOYMENT_CONTROLLER,
    EXPECTATIONS_TIMEOUT,
    HPA_CONTROLLER,
    JOB_CONTROLLER,
    REPLICA_SET_CONTROLLER,
    TTL_CONTROLLER,
)
from wavetank.invariants.reference.oracle.monitors import Check, applied_to
from wavetank.model.apiserver.requests import Response
from wavetank.model.client.observed import Answered, ReconcileBegan, ReconcileRan
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import component_name_of
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen

_RECORDED_CONTROLLERS: dict[str, tuple[str, ...] | None] = {
    DEPLOYMENT_CONTROLLER: None,
    REPLICA_SET_CONTROLLER: None,
    HPA_CONTROLLER: None,
    JOB_CONTROLLER: ("Job", "Pod"),
    CRON_JOB_CONTROLLER: ("CronJob", "Job"),
    TTL_CONTROLLER: ("Job",),
}
"""The controllers, with any kinds that distinguish them from a user's controller of that name."""

RequestResponse = tuple[Any, Response]
"""A request and its response."""


@frozen
class ControllerSync:
    """A sync of ``key`` by ``controller``: its initial ``view`` and ``memory``, and ``answers``."""

    controller: str
    key: str
    view: View = field(repr=False)
    memory: Any = field(repr=False)
    answers: tuple[Answered, ...] = ()

    @property
    def calls(self) -> list[RequestResponse]:
        """The requests with their responses, in order."""
        return [(each.request, each.response) for each in self.answers]

    def calls_of(self, type: type[Any]) -> list[RequestResponse]:
        """Return the calls with this type of request, in order."""
        return [call for call in self.calls if isinstance(call[0], type)]


ControllerSyncs = FrozenMap[str, ControllerSync]
"""The sync in progress, by process name."""


_NO_SYNCS = ControllerSyncs()


@ghost(
    "kube",
    start=lambda plane: _NO_SYNCS,
    sees=(ReconcileBegan, Answered, ReconcileRan),
    by=tuple(_RECORDED_CONTROLLERS),
)
def syncs_in_progress(
    syncs: ControllerSyncs,
    before: ControlPlane,
    event: ReconcileBegan | Answered | ReconcileRan,
    after: ControlPlane,
) -> ControllerSyncs:
    """The sync in progress, by process."""
    name = event.process
    if isinstance(event, ReconcileBegan):
        controller = component_name_of(name)
        if controller not in _RECORDED_CONTROLLERS or _RECORDED_CONTROLLERS[controller] not in (
            None,
            event.view.kinds,
        ):
            return syncs
        return syncs.set(name, ControllerSync(controller, str(event.key), event.view, event.memory))
    sync = syncs.get(name)
    if sync is None:
        return syncs
    if isinstance(event, ReconcileRan):
        return _NO_SYNCS if len(syncs) == 1 else syncs.discard(name)
    answers = (*sync.answers, event)
    return syncs.set(
        name, ControllerSync(sync.controller, sync.key, sync.view, sync.memory, answers)
    )


def finished_sync(syncs: Mapping[str, Any], seen: ReconcileRan) -> Any:
    """Return the sync that has just ended, or None if it was not recorded."""
    return syncs.get(seen.process)


def finished_sync_of(
    kind: type[Any], syncs: ControllerSyncs, seen: ReconcileRan
) -> tuple[ControllerSync, Any] | None:
    """Return the sync that has just ended with its object of this kind, if that is cached."""
    sync = syncs.get(seen.process)
    obj = None if sync is None else sync.view.get(kind, sync.key)
    return None if sync is None or obj is None else (sync, obj)


def sync_invariant(
    finished: Callable[[ControllerSyncs, ReconcileRan], object],
    *,
    by: tuple[str, ...],
    source: str,
) -> Callable[[Check], Check]:
    """Declare ``check(sync, seen)``, applied to what ``finished`` returns at the end of a sync."""
    declare = history(
        "kube", source=source, sees=(ReconcileRan,), by=by, ghosts=(syncs_in_progress,)
    )
    return lambda check: declare(applied_to(finished)(check))


def describe_requeue(seen: ReconcileRan) -> str:
    """Return a clause that says when the key is synced again."""
    if seen.requeue_after is None:
        return "it is not requeued"
    return f"it is requeued only after {seen.requeue_after} s"


def is_requeued_within(seen: ReconcileRan, seconds: int) -> bool:
    """Return whether the key is synced again within this number of seconds."""
    return seen.requeue_after is not None and seen.requeue_after <= seconds


def has_pending_expectations(sync: Any, owner: Any) -> bool:
    """Return whether a sync began while its controller still expected pod events for the owner."""
    expectations = sync.memory.get(owner.metadata.uid)
    if expectations is None or (expectations.creations <= 0 and not expectations.deletions):
        return False
    return bool(sync.view.now - expectations.since <= EXPECTATIONS_TIMEOUT)
