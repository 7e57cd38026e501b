"""The record of a sync of the Job, CronJob or TTL-after-finished controller.

A monitor that sees ``ReconcileRan`` and lists :data:`batch_syncs` receives the sync that has just
ended: what its cache showed, and every request with its response. It can therefore also check what
the sync did not do.
"""

from __future__ import annotations

from typing import Any

from attrs import field

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.kube.oracle.names import JOB_CONTROLLER, TTL_CONTROLLER
from wavetank.model.apiserver.requests import Response
from wavetank.model.client.observed import Answered, ReconcileBegan, ReconcileRan
from wavetank.model.client.view import View
from wavetank.model.cluster.cast import component_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName
from wavetank.model.values import frozen

CRON_JOB_CONTROLLER = ProcessName("cronjob-controller")

_WATCHES = {
    JOB_CONTROLLER: ("Job", "Pod"),
    CRON_JOB_CONTROLLER: ("CronJob", "Job"),
    TTL_CONTROLLER: ("Job",),
}
"""The kinds that each controller watches. A user's controller may have a similar name."""

_RECORDED = tuple(_WATCHES)

Call = tuple[Any, Response]
"""A request and its response."""


@frozen
class Sync:
    """A sync of ``key``: the ``view`` and ``memory`` that it began with, and its ``calls``."""

    key: str
    view: View = field(eq=False, repr=False)
    memory: Any = field(eq=False, repr=False)
    calls: tuple[Call, ...] = ()

    def calls_of(self, type: type[Any]) -> list[Call]:
        """Return the calls with this type of request, in order."""
        return [call for call in self.calls if isinstance(call[0], type)]


Syncs = FrozenMap[str, Sync]


@ghost(
    "kube", start=lambda plane: Syncs(), sees=(ReconcileBegan, Answered, ReconcileRan), by=_RECORDED
)
def batch_syncs(
    syncs: Syncs,
    before: ControlPlane,
    seen: ReconcileBegan | Answered | ReconcileRan,
    after: ControlPlane,
) -> Syncs:
    """The running sync of each Job, CronJob and TTL-after-finished controller, by process."""
    name = seen.process
    if not name.startswith(_RECORDED):
        return syncs
    if isinstance(seen, ReconcileBegan):
        if seen.view.kinds != _WATCHES.get(component_of(name)):
            return syncs
        return syncs.set(name, Sync(str(seen.key), seen.view, seen.memory))
    sync = syncs.get(name)
    if sync is None:
        return syncs
    if isinstance(seen, ReconcileRan):
        return syncs.discard(name)
    calls = (*sync.calls, (seen.request, seen.response))
    return syncs.set(name, Sync(sync.key, sync.view, sync.memory, calls))


def describe_requeue(seen: ReconcileRan) -> str:
    """Return a clause that says when the key is synced again."""
    if seen.requeue_after is None:
        return "it is not requeued"
    return f"it is requeued only after {seen.requeue_after} s"


def is_requeued_within(seen: ReconcileRan, seconds: int) -> bool:
    """Return whether the key is synced again within this number of seconds."""
    return seen.requeue_after is not None and seen.requeue_after <= seconds
