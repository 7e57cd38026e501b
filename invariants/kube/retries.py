"""What could not be written is tried again.

Source: ``kubernetes_invariants`` names in brackets; client-go's work queues: a sync that ends with
an error puts its key back. Rules of this file: only failures that say nothing of the objects count,
the API server's 500 and above. After a conflict an event brings the key back, too.
"""

from __future__ import annotations

from collections.abc import Generator

from attrs import frozen

from wavetank.invariants.invariant import history
from wavetank.model.apiserver.requests import Delete, Finalize, Request, UpdateStatus
from wavetank.model.client.observed import Answered, ReconcileBegan, ReconcileRan
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName

CONTROLLERS = (
    "address-repair",
    "attachdetach-controller",
    "batch-garbage-collector",
    "cronjob-controller",
    "daemonset-controller",
    "database-operator",
    "deployment-controller",
    "disruption-controller",
    "endpointslice-controller",
    "garbage-collector",
    "horizontal-pod-autoscaler",
    "job-controller",
    "namespace-controller",
    "node-lifecycle-controller",
    "persistentvolume-binder",
    "replicaset-controller",
    "sets-garbage-collector",
    "statefulset-controller",
    "ttl-after-finished-controller",
)
"""Whose syncs are judged; the scheduler has queues of its own, and users try again themselves."""

TAKE_GONE_FOR_DONE = (
    "cronjob-controller",
    "daemonset-controller",
    "job-controller",
    "namespace-controller",
    "replicaset-controller",
    "ttl-after-finished-controller",
)
"""For whom it is no failure when what they delete is gone already."""

SOON, PATIENT = 15, ("cronjob-controller", "namespace-controller")
"""Seconds within which a failed sync is made again; and who leaves some errors to its next look."""

SERVER_ERROR = 500


@frozen
class Sync:
    """What has gone wrong in the sync that a controller is at.

    ``vain``: what it has asked in vain, and not had done since, and ``said``, how it was answered.
    ``refused``: whether anything was refused.
    """

    vain: Request | None = None
    said: str = ""
    refused: bool = False


AS_IT_SHOULD = Sync()


@history(
    "kube",
    source="client-go: workqueue, AddRateLimited after a failed sync alone [GUARD-1, HOT-1]",
    start=FrozenMap(),
    sees=(ReconcileBegan, Answered, ReconcileRan),
    by=CONTROLLERS,
)
def who_was_refused_tries_again(
    syncs: FrozenMap[ProcessName, Sync], seen: ReconcileBegan | Answered | ReconcileRan
) -> Generator[str, None, FrozenMap[ProcessName, Sync]]:
    """A controller looks again at what the API server could not do, and not at what it has done."""
    process = seen.process
    if isinstance(seen, Answered):
        sync, response = syncs.get(process, AS_IT_SHOULD), seen.response
        if process.startswith("cronjob-") and isinstance(seen.request, Delete) and seen.request.uid:
            return syncs  # an old Job that it cannot clear away is left to whatever sync is next
        if response.code >= SERVER_ERROR:
            return syncs.set(process, Sync(seen.request, seen.sentence(), refused=True))
        if isinstance(seen.request, Finalize) and isinstance(sync.vain, UpdateStatus):
            sync = Sync(refused=True)  # the conditions of a namespace that is let go do not matter
            syncs = syncs.set(process, sync)
        if (
            response.code == 404
            and process in TAKE_GONE_FOR_DONE
            and isinstance(seen.request, Delete)
        ):
            return syncs
        if not response.ok:
            return syncs.set(process, Sync(sync.vain, sync.said, refused=True))
        return syncs.set(process, Sync(refused=True)) if sync.vain == seen.request else syncs
    if isinstance(seen, ReconcileRan):
        sync = syncs.get(process, AS_IT_SHOULD)
        if sync.vain is not None and seen.requeue_after is None:
            yield f"{sync.said}; {seen.sentence()}, and never looks again"
        elif sync.vain is not None and (seen.requeue_after or 0) > SOON and process not in PATIENT:
            yield f"{sync.said}; {seen.sentence()}, and sleeps for {seen.requeue_after} s"
        is_behind = seen.note.startswith("Conflict")  # it has read that its cache is
        if not sync.refused and not is_behind and seen.requeue_after == 0:
            yield f"{seen.sentence()}: it looks again at once, and nothing was refused"
    return syncs.discard(process) if process in syncs else syncs
