"""What cannot be taken back is done on good grounds: an error is none, nor is a name.

Sources: the programs of Kubernetes that each invariant names. Rules of this file: a deed is held
against what its doer saw or was answered, so the race in which it would do harm need not happen.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

from wavetank.invariants.invariant import history, transition
from wavetank.invariants.kube.job_statuses import CLEANER
from wavetank.invariants.kube.kubelet.container_restarts import begun
from wavetank.invariants.kube.owners import COLLECTORS
from wavetank.invariants.kube.retries import SERVER_ERROR
from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.requests import Delete, Get, Update
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.world import Action

KUBELET = "kubelet-"


@history(
    "kube",
    source="status_manager.go, mirror_client.go, ttlafterfinished: preconditions [DEL-1]",
    sees=(Asked,),
    by=(KUBELET, CLEANER),
)
def what_has_ended_is_deleted_by_uid(nothing: None, seen: Asked) -> Iterator[str]:
    """A pod that has stopped and a Job whose time is over take no namesake with them."""
    if isinstance(seen.request, Delete) and not seen.request.uid:
        yield f"{seen.sentence()}, whatever bears that name by now"


@transition(
    "kube",
    source="kubelet_pods.go: makeEnvironmentVariables; pkg/volume/configmap: SetUpAt",
    sees=(Answered,),
    by=(KUBELET,),
)
def what_cannot_be_read_is_not_missing(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Answered, ...]
) -> Iterator[str]:
    """A pod does without an optional ConfigMap or Secret that is not found; after any other error
    one of its containers at least has to wait."""
    if len(observed) != 1 or not isinstance(observed[0].request, Get):
        return
    seen, kind = observed[0], observed[0].request.kind
    if kind not in ("ConfigMap", "Secret") or seen.response.code < SERVER_ERROR:
        return
    first = [
        sandbox
        for node, sandbox, _, was in begun(before, after)
        if KUBELET + node == seen.process and (was is None or was.started_at is None)
    ]
    if first and first.count(first[0]) == len(first[0].containers):
        yield f"{seen.sentence()}, and {first[0].key} starts without it"


@history(
    "kube",
    source="garbagecollector.go: attemptToOrphanWorker [GC-3]",
    start=frozenset(),
    sees=(ReconcileBegan, Asked, Answered),
    by=COLLECTORS,
)
def an_owner_stays_until_its_orphans_are_free(
    refused: frozenset[str], seen: ReconcileBegan | Asked | Answered
) -> Generator[str, None, frozenset[str]]:
    """A collector that could not write a dependent leaves the finalizers of its owner alone."""
    if isinstance(seen, ReconcileBegan):
        return refused - {seen.process} if refused else refused
    if not isinstance(seen.request, Update):
        return refused
    if isinstance(seen, Answered):
        is_done = seen.response.ok or seen.response.code == 404
        return refused if is_done else refused | {seen.process}
    item: Any = seen.key
    obj = seen.request.obj
    if seen.process in refused and (obj.kind, key_of(obj)) == (item.kind, item.key):
        yield f"{seen.sentence()}, though a dependent may still name it"
    return refused
