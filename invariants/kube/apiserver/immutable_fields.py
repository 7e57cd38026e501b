"""The fields of each kind that are immutable, set once or monotonic.

Sources: the Kubernetes API reference, and the ``Validate...Update`` functions in
``pkg/apis/*/validation``. Where releases differ, the tables state the most permissive rule. A few
fields have an invariant of their own: an object's identity and deletionTimestamp, a pod's nodeName,
phase and restart counts, a Service's clusterIP, and a Job's counts and outcome.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.kubelet.pod_status import pod_terminated_without_its_kubelet
from wavetank.invariants.kube.oracle.field_changes import (
    NEVER_CLEARED,
    NEVER_DECREASES,
    NEVER_INCREASES,
    NEVER_REPLACED,
    SET_ONCE,
    FieldRule,
    FieldRules,
    forbidden_changes,
    get_api_field,
    only_grows_rule,
)
from wavetank.invariants.kube.oracle.jobs import find_true_condition, parse_indexes
from wavetank.invariants.kube.oracle.missed_events import pods_restartable_from_stale_status
from wavetank.invariants.kube.oracle.names import is_built_in_process
from wavetank.invariants.kube.oracle.state import ApiEvents, was_fault_injected
from wavetank.invariants.kube.oracle.status_edits import (
    StatusEdits,
    edited_status_fields,
    was_edited,
)
from wavetank.invariants.kube.oracle.update_rules import UPDATE_VALIDATION_RULES
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import with_subject
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action

_METADATA_FIELD_RULES: FieldRules = {"metadata": {"deletionGracePeriodSeconds": NEVER_INCREASES}}


@transition(
    "kube",
    source="Kubernetes API reference; pkg/apis/*/validation",
    sees=(ApiEvent,),
    only=Only(verbs=("updated",)),
)
def immutable_fields_never_change(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ApiEvents
) -> Iterator[str]:
    """No update changes a field that the API declares immutable, or reverses a one-way change.

    Examples are a workload's selector, most of a pod's spec, its qosClass and a PVC's volumeName.
    """
    for event in observed:
        if event.before.metadata.deletion_timestamp is not None:
            yield from forbidden_changes(event, _METADATA_FIELD_RULES)
        if rules := UPDATE_VALIDATION_RULES.get(event.kind):
            yield from forbidden_changes(event, rules)
        if event.kind == "Pod" and after.config.release != "1.20":  # which does not guard it
            yield from forbidden_changes(event, {"status": {"qosClass": SET_ONCE}})


def _is_suspended_or_resumed(event: ApiEvent) -> bool:
    return bool(
        event.obj.spec.suspend or find_true_condition(event.before.status, "Suspended") is not None
    )


def _growing_indexes_rule(name: str) -> FieldRules:
    """Return the rule that a Job's set of indexes only grows, unless it is scaled down."""

    def was_scaled_down(event: ApiEvent) -> bool:
        old, new = (parse_indexes(get_api_field(e.status, name)) for e in (event.before, event.obj))
        return min(old - new) >= (event.obj.spec.completions or 0)

    return {name: only_grows_rule("an index", parse_indexes).unless(was_scaled_down)}


def _interim_condition_types(conditions: Any) -> set[str]:
    return {e.type for e in conditions if e.status == "True"} & {
        "FailureTarget",
        "SuccessCriteriaMet",
    }


# The exception: a retry has written the status of an earlier object of the same name.
_OBSERVED_GENERATION_RULE = NEVER_DECREASES.unless(
    lambda event: event.before.status.observed_generation > event.before.metadata.generation
)
"""observedGeneration never decreases, unless it was ahead of the generation.

That happens when a retry writes the status of a deleted object to a new one of the same name.
"""

_WORKLOAD_STATUS_RULES: FieldRules = {
    "observedGeneration": _OBSERVED_GENERATION_RULE,
    "collisionCount": NEVER_DECREASES,
}

_KINDS_RETRYING_OLD_STATUS = ("ReplicaSet", "StatefulSet", "DaemonSet")
"""Kinds whose controller answers a conflict by writing the same status to the newer object."""

STATUS_FIELD_RULES: Mapping[str, FieldRules] = {
    "Pod": {"startTime": SET_ONCE},
    **dict.fromkeys(("Deployment", "StatefulSet", "DaemonSet"), _WORKLOAD_STATUS_RULES),
    "ReplicaSet": {"observedGeneration": _OBSERVED_GENERATION_RULE},
    "PodDisruptionBudget": {"observedGeneration": _OBSERVED_GENERATION_RULE},
    "Job": {
        "startTime": SET_ONCE.unless(_is_suspended_or_resumed),
        "completionTime": SET_ONCE,
        "conditions": only_grows_rule(
            "FailureTarget or SuccessCriteriaMet", _interim_condition_types
        ),
        **_growing_indexes_rule("completedIndexes"),
        **_growing_indexes_rule("failedIndexes"),
    },
    "CronJob": {"lastScheduleTime": NEVER_DECREASES, "lastSuccessfulTime": NEVER_DECREASES},
    "HorizontalPodAutoscaler": {"lastScaleTime": NEVER_CLEARED},
    "Namespace": {"phase": FieldRule("stays Terminating", lambda old, new: old != "Terminating")},
    "ResourceClaim": {"allocation": NEVER_REPLACED},
}
"""By kind, the rules for the status, which the component that writes it must keep."""


@transition(
    "kube",
    source="Kubernetes API reference; ValidateJobStatusUpdate; the kubelet's status manager",
    sees=(ApiEvent,),
    of=tuple(STATUS_FIELD_RULES),
    only=Only(verbs=("updated",)),
    ghosts=(pods_restartable_from_stale_status, edited_status_fields),
    # Not reported for a pod that a user or the pod garbage collector made terminal.
    unless=pod_terminated_without_its_kubelet,
)
def monotonic_status_fields_never_regress(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: ApiEvents,
    forgotten: frozenset[str],
    edits: StatusEdits = frozenset(),
) -> Iterator[str]:
    """No component changes a status field that is set once, or takes back one that only advances.

    Examples are start and completion times, observedGeneration and a Job's completed indexes.
    Writes without a version check are exempt if they may be older than the stored status: those of
    a kubelet that sets a pod up again, and a controller's retry after a restart or a failover.
    """
    for event in observed:
        if event.before.status is event.obj.status or not is_built_in_process(event.by):
            continue
        rules = STATUS_FIELD_RULES[event.kind]
        if edits:
            rules = {name: rules[name] for name in rules if not was_edited(edits, event.uid, name)}
        for message in forbidden_changes(event, {"status": rules}):
            if event.uid not in forgotten and not _may_predate_stored_status(after, event):
                yield with_subject(event.uid, message)


def _may_predate_stored_status(plane: ControlPlane, event: ApiEvent) -> bool:
    """Return whether the writer may have computed this status before the stored one."""
    if event.kind == "Pod":
        is_mirror = "kubernetes.io/config.mirror" in event.obj.metadata.annotations
        has_restarted = was_fault_injected(plane, "crash node", "crash process")
        return event.is_abandoned or (is_mirror and has_restarted)
    return event.kind in _KINDS_RETRYING_OLD_STATUS and (
        plane.config.controller_replicas > 1 or was_fault_injected(plane, "crash process")
    )
