"""Eviction: deletion that asks the disruption budgets first.

Models the ``eviction`` subresource (pkg/registry/core/pod/storage/eviction.go). Rules of this file:
the budget is read and spent in one write of its status, and the pod is deleted in a second write;
between the two the API server can die, and then the budget is spent for nothing.
"""

from __future__ import annotations

from wavetank.model.api.kinds import store_key, store_prefix
from wavetank.model.api.meta import Condition, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.selectors import matches
from wavetank.model.api.times import format_time
from wavetank.model.api.wire import Json, freeze
from wavetank.model.apiserver.asks import Handler, Part, read, read_all
from wavetank.model.apiserver.change import with_pod_condition
from wavetank.model.apiserver.deletion import delete, precondition_failed
from wavetank.model.apiserver.errors import conflict, forbidden, not_found, too_many_requests
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.requests import Delete, Evict, Response
from wavetank.model.apiserver.terms import IN_WORLDS, Terms
from wavetank.model.apiserver.transaction import Prepared, put_over
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.sorts import Moment

MAX_DISRUPTED_PODS = 2000


def evict(
    request: Evict, now: Moment, terms: Terms = IN_WORLDS, how: Delete | None = None
) -> Handler:
    """Spend the budget that guards the pod, then delete the pod; or say why not.

    ``how``: the deletion with the client's options, None for none.
    """
    whatever = how or Delete(Pod.kind, request.key, propagation=None)
    while True:
        found = yield from read(store_key(Pod.kind, request.key))
        if found is None:
            return not_found(Pod.kind, request.key)
        pod: Pod = found.value
        as_found = evolve(whatever, resource_version=found.mod_revision)
        if not can_ignore_budgets(pod):
            break
        if pod.status.phase != "Pending" or precondition_failed(found, whatever):
            return (yield from _told_and_deleted(whatever, now, terms))
        answer: Response = yield from _told_and_deleted(as_found, now, terms)
        if answer.reason != "Conflict":  # else it may have begun to run since
            return answer
    budgets = yield from budgets_of(pod)
    if not budgets:
        return (yield from _told_and_deleted(whatever, now, terms))
    if len(budgets) > 1:
        return Response(500, "InternalError", SEVERAL)
    budget: PodDisruptionBudget = budgets[0].value
    if not pod.status.ready and may_go_unready(budget):
        answer = yield from _told_and_deleted(as_found, now, terms)
        if answer.reason == "Conflict":  # it may have become ready since
            return too_many_requests(budget.kind, budget.metadata.name, NOT_PROCESSED)
        return answer
    spending = yield from guaranteed_update(
        budget.kind,
        key_of(budget),
        lambda each: spent(each, pod, now, terms.in_full and terms.release.marks_evicted),
        terms,
    )
    if not spending.ok:
        return spending
    return (yield from _told_and_deleted(whatever, now, terms))


def _told_and_deleted(request: Delete, now: Moment, terms: Terms) -> Handler:
    """Delete the pod; a current server first writes into it that it was evicted."""
    if terms.in_full and terms.release.marks_evicted:

        def marked(found: KeyValue) -> Prepared | Response:
            why = precondition_failed(found, request)
            if why is not None:
                return conflict(request.kind, request.key, why)
            return _marked(found, now)

        answer: Response = yield from guaranteed_update(request.kind, request.key, marked, terms)
        if not answer.ok:
            return answer
        if request.resource_version is not None:
            request = evolve(request, resource_version=answer.resource_version)
    return (yield from delete(request, now, terms))


def _marked(found: KeyValue, now: Moment) -> Prepared | Response:
    """The transaction that tells why the pod ends, if it is not told already."""
    pod: Pod = found.value
    before = pod.status.conditions
    conditions = with_pod_condition(before, evolve(EVICTED, last_transition_time=now))
    if conditions == before:
        return Response(obj=pod, resource_version=found.mod_revision)
    return put_over(found, evolve(pod, status=evolve(pod.status, conditions=conditions)))


EVICTED = Condition(
    "DisruptionTarget", reason="EvictionByEvictionAPI", message="Eviction API: evicting"
)
"""What is written into a pod that is evicted."""

SEVERAL = (
    "This pod has more than one PodDisruptionBudget, which the eviction subresource does not "
    "support."
)
NOT_PROCESSED = "the budget has not been processed yet"


def may_go_unready(budget: PodDisruptionBudget) -> bool:
    """Whether a pod that is not ready may go without being counted.

    Always, or while enough others are (``spec.unhealthyPodEvictionPolicy``).
    """
    if budget.spec.rest.get("unhealthyPodEvictionPolicy") == "AlwaysAllow":
        return True
    return budget.status.current_healthy >= budget.status.desired_healthy > 0


def spent(found: KeyValue, pod: Pod, now: Moment, in_full: bool) -> Prepared | Response:
    """The transaction that takes one disruption, for this pod, from the budget; or its refusal."""
    budget: PodDisruptionBudget = found.value
    refused = disruption_refused(budget)
    if refused is not None:
        return refused
    status = budget.status
    left = evolve(
        status,
        disruptions_allowed=status.disruptions_allowed - 1,
        disrupted_pods=status.disrupted_pods.set(pod.metadata.name, now),
    )
    if in_full and not left.disruptions_allowed:
        every = (*left.rest.get("conditions", ()), _none_left(budget, now))
        by_type = {each.get("type"): each for each in every}
        left = evolve(left, rest=left.rest.set("conditions", tuple(by_type.values())))
    return put_over(found, evolve(budget, status=left))


def _none_left(budget: PodDisruptionBudget, now: Moment) -> Json:
    """The condition of a budget whose last disruption was taken."""
    told = {"type": "DisruptionAllowed", "status": "False", "reason": "InsufficientPods"}
    when = {
        "observedGeneration": budget.status.observed_generation,
        "lastTransitionTime": format_time(now),
    }
    return freeze({**told, **when, "message": ""})


def can_ignore_budgets(pod: Pod) -> bool:
    """True for pods that serve nobody: at their end, not yet started, or already going."""
    return (
        pod.status.phase in ("Succeeded", "Failed", "Pending")
        or pod.metadata.deletion_timestamp is not None
    )


def budgets_of(pod: Pod) -> Part:
    """The disruption budgets that guard the pod, as etcd has them."""
    prefix = store_prefix(PodDisruptionBudget.kind) + pod.metadata.namespace + "/"
    found: tuple[KeyValue, ...] = yield from read_all(prefix)
    labels = pod.metadata.labels
    return tuple(each for each in found if matches(each.value.spec.selector, labels))


def disruption_refused(budget: PodDisruptionBudget) -> Response | None:
    """Why nothing may be evicted under this budget now, None when something may."""
    kind, name, status = budget.kind, budget.metadata.name, budget.status
    if status.observed_generation < budget.metadata.generation:
        return too_many_requests(kind, name, NOT_PROCESSED)
    if status.disruptions_allowed < 0:
        return forbidden(kind, name, "the budget's status allows a negative number")
    if len(status.disrupted_pods) > MAX_DISRUPTED_PODS:
        return forbidden(kind, name, "too many evictions are under way")
    if status.disruptions_allowed == 0:
        return too_many_requests(kind, name, "the eviction would violate the disruption budget")
    return None
