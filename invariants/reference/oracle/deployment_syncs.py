"""A finished sync of a Deployment, in terms of its new and old ReplicaSets."""

from __future__ import annotations

from typing import Any

from wavetank.invariants.kube.oracle.rollouts import (
    DESIRED_REPLICAS_ANNOTATION,
    has_current_template,
)
from wavetank.invariants.reference.oracle.syncs import ControllerSync, ControllerSyncs
from wavetank.invariants.reference.oracle.workload_syncs import (
    dependent_claiming_of,
    is_failed_request,
    responses_to_request_type,
)
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.apiserver.requests import Create, Response, Update, UpdateStatus
from wavetank.model.client.observed import Answered, ReconcileRan
from wavetank.model.client.view import View
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.values import frozen

REVISION_ANNOTATION = "deployment.kubernetes.io/revision"
ROLLBACK_ANNOTATION = "deprecated.deployment.rollback.to"


def annotated_number(obj: Any, annotation: str) -> int | None:
    """Return the value of an annotation, or None unless it is a number."""
    value = obj.metadata.annotations.get(annotation, "")
    return int(value) if value.isdecimal() else None


def revision_number(obj: Any) -> int:
    """Return the revision of a Deployment or ReplicaSet, or 0 if it has none."""
    return annotated_number(obj, REVISION_ANNOTATION) or 0


@frozen
class DeploymentSync:
    """A sync of the Deployment ``owner`` after it has claimed its ReplicaSets.

    - ``view``, ``answers``: the cache that it read, and the responses to its remaining requests.
    - ``sets``: its ReplicaSets, oldest first; ``new`` has the current template, ``old`` the others.
    - ``requested``: each of them by name, with the update that the sync requested, if any.
    - ``rolls_back``: a rollback is requested and due.
    - ``manages_replica_sets``: it is not terminating, and the sync did not end with its update.
    - ``creates``: the sync requested a new ReplicaSet.
    - ``has_failed``: a request before the status update failed.
    """

    owner: Deployment
    view: View
    answers: tuple[Answered, ...]
    sets: tuple[ReplicaSet, ...]
    new: ReplicaSet | None
    old: list[ReplicaSet]
    requested: dict[str, ReplicaSet]
    rolls_back: bool
    manages_replica_sets: bool
    creates: bool
    has_failed: bool

    @property
    def creation(self) -> Response:
        """The response to the request for a new ReplicaSet, if the sync ``creates`` one."""
        first: Answered = responses_to_request_type(self.answers, Create, ReplicaSet.kind)[0]
        return first.response

    @property
    def recreates(self) -> bool:
        """Whether the strategy is Recreate."""
        return self.owner.spec.strategy.type == "Recreate"

    @property
    def is_scaling(self) -> bool:
        """Whether the Deployment is paused, or an active ReplicaSet was sized for another count."""
        spec = self.owner.spec
        return spec.paused or any(
            annotated_number(rs, DESIRED_REPLICAS_ANNOTATION) not in (None, spec.replicas)
            for rs in self.sets
            if rs.spec.replicas
        )


def finished_deployment_sync(syncs: ControllerSyncs, seen: ReconcileRan) -> DeploymentSync | None:
    """Return the sync that has just ended, or None if it had no Deployment.

    The result is also None if the sync failed to adopt or release its ReplicaSets.
    """
    sync = syncs.get(seen.process)
    return None if sync is None else _build_deployment_sync(sync)


@memoize_last_call
def _build_deployment_sync(sync: ControllerSync) -> DeploymentSync | None:
    claiming = dependent_claiming_of(sync)
    if claiming is None or claiming.failure is not None:
        return None
    owner = claiming.owner
    sets = claiming.owned
    answers = claiming.rest
    new = next((rs for rs in sets if has_current_template(rs, owner)), None)
    updated = (
        each.request.obj for each in responses_to_request_type(answers, Update, ReplicaSet.kind)
    )
    is_live = not is_deleting(owner)
    wants_rollback = ROLLBACK_ANNOTATION in owner.metadata.annotations
    return DeploymentSync(
        owner,
        sync.view,
        answers,
        sets,
        new,
        old=[rs for rs in sets if rs is not new],
        requested={rs.metadata.name: rs for rs in (*sets, *updated)},
        rolls_back=is_live and wants_rollback and not owner.spec.paused,
        manages_replica_sets=is_live and not deployment_updates(answers, owner),
        creates=bool(responses_to_request_type(answers, Create, ReplicaSet.kind)),
        has_failed=any(
            is_failed_request(e) for e in answers if not isinstance(e.request, UpdateStatus)
        ),
    )


def only_annotates(request: Any, cached: Any) -> bool:
    """Return whether a request is the status update that records a Deployment's revision."""
    return (
        isinstance(request, UpdateStatus)
        and request.obj.metadata.annotations != cached.metadata.annotations
    )


def deployment_updates(answers: tuple[Answered, ...], cached: Deployment) -> list[Any]:
    """Return the answers to the requests that change more of a Deployment than its status."""
    updates = responses_to_request_type(answers, Update, Deployment.kind)
    return updates + [each for each in answers if only_annotates(each.request, cached)]
