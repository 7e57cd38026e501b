"""Finds where a run has met a recorded difference of the API server or the kubelet.

Like ``model_differences.py``, it reads etcd's history when the run is over. It also checks the
initial objects, which no API server has admitted.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from math import inf
from typing import Any

from wavetank.manifests.inventory.differences import TOLERATED_SECONDS
from wavetank.model.api.codec import encode
from wavetank.model.api.devices import ADMIN_ACCESS_LABEL, CLAIM_KINDS, validate_admin_access
from wavetank.model.api.json_mapping import implied_defaults_of
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.structural.cel_rules import load_cel_evaluator, without_unsupported_features
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.suspension import SuspendHandler
from wavetank.model.interface import Action
from wavetank.model.kubelet.status import EVICTED_REASON
from wavetank.stateful.write_history import WriteHistory

_DEFINITION = "CustomResourceDefinition"
_REQUEST_VARIABLES = "object oldObject request authorizer params namespaceObject variables"
_CEL_VARIABLES_BY_KIND = {
    "MutatingWebhookConfiguration": _REQUEST_VARIABLES,
    "ValidatingWebhookConfiguration": _REQUEST_VARIABLES,
    "ValidatingAdmissionPolicy": _REQUEST_VARIABLES,
    "DeviceClass": "device",
    "ResourceClaim": "device",
    "ResourceClaimTemplate": "device",
}


def api_differences_met(
    start: ControlPlane, end: ControlPlane, actions: Sequence[Action]
) -> Iterator[str]:
    """Yield a warning for each difference that the run between two states has met."""
    for obj in start.config.objects:
        yield from _check_object(obj)
        if obj.kind in CLAIM_KINDS:
            yield from _check_admin_access(start, obj)
    if any(isinstance(each, SuspendHandler) for each in actions):
        yield from _check_first_finalizers(WriteHistory(start, end), inf)
    elif end.etcd is not None:
        yield from _check_first_finalizers(WriteHistory(start, end), TOLERATED_SECONDS)
    for event in end.store.events_after(start.store.revision):
        new = event.current.value
        yield from _check_object(new)
        if event.previous is not None:
            yield from _check_update(event.previous.value, new)


def _check_first_finalizers(history: WriteHistory, overlap_seconds: float) -> Iterator[str]:
    """A finalizer was added no later than the next renewal of a Lease."""
    added_by: dict[str, float] = {}
    for old, new, _ in history:
        if new.kind == "Lease":
            added_by = {uid: min(time, history.now) for uid, time in added_by.items()}
        if old is None or is_deleting(old):
            continue
        seconds = history.now - added_by.pop(new.metadata.uid, -inf)
        if is_deleting(new) and seconds < overlap_seconds:
            yield (
                f"a {new.kind} got its first finalizer and was then deleted; if the two "
                "requests overlap, Kubernetes removes the object despite the finalizer"
            )
        if new.metadata.finalizers and not old.metadata.finalizers:
            added_by[new.metadata.uid] = inf


def _check_object(obj: Any) -> Iterator[str]:
    if not all(each.api_version for each in obj.metadata.owner_references):
        yield f"{obj.kind} {key_of(obj)} has an owner without an apiVersion; Kubernetes rejects it"
    if obj.kind == _DEFINITION or obj.kind in _CEL_VARIABLES_BY_KIND:
        for expression in _doubtful_expressions(obj):
            yield (
                f"{obj.kind} {key_of(obj)}: the CEL expression {expression} may not compile; "
                "check it on a cluster with kubectl apply --dry-run=server"
            )


@lru_cache(maxsize=256)
def _doubtful_expressions(obj: Any) -> list[str]:
    """Name the expressions that are wrong, or that the evaluator cannot compile."""
    from wavetank.model.api.structural import cel_compilation  # rarely needed

    if obj.kind == _DEFINITION:
        return [f"at {each.field}" for each in cel_compilation.validate_cel_rules_compile(obj)]
    rules = load_cel_evaluator()
    return [
        f"{each!r:.80}"
        for each in _expressions_in(encode(obj))
        if cel_compilation.compile_error(each, {}, _CEL_VARIABLES_BY_KIND[obj.kind].split())
        or (rules and not rules.understands(without_unsupported_features(each)))
    ]


def _expressions_in(data: Any) -> Iterator[str]:
    if isinstance(data, list):
        for item in data:
            yield from _expressions_in(item)
    elif isinstance(data, Mapping):
        for key, value in data.items():
            if value and key in ("expression", "messageExpression", "valueExpression"):
                yield value
            elif key not in ("metadata", "opaque"):  # their keys are the user's
                yield from _expressions_in(value)


def _check_admin_access(plane: ControlPlane, claim: Any) -> Iterator[str]:
    namespace = plane.stored_object("Namespace", claim.metadata.namespace)
    if any(validate_admin_access(claim, namespace.metadata.labels if namespace else {})):
        yield (
            f"{claim.kind} {key_of(claim)} requests adminAccess; Kubernetes rejects it unless its "
            f'Namespace has the label {ADMIN_ACCESS_LABEL}: "true"'
        )


def _check_update(old: Any, new: Any) -> Iterator[str]:
    if new.kind == Pod.kind:
        yield from _check_pod(old, new)
    elif new.kind == _DEFINITION and len(old.spec.versions) > 1:
        before, after = (
            next((e.rest.get("schema") for e in each.spec.versions if e.storage), None)
            for each in (old, new)
        )
        if _loses_default(before, after):
            yield (
                f"the storage schema of {key_of(new)} changed; in Kubernetes, objects that were "
                "written in another version may lose their defaults"
            )
    elif new.kind == "ControllerRevision" and old != new:
        owners = (*old.metadata.owner_references, *new.metadata.owner_references)
        if not any(each.api_version == "apps/v1" for each in owners):
            yield (
                f"ControllerRevision {key_of(new)} was changed; Kubernetes rejects a patch unless "
                "the data was sent as compact JSON"
            )


def _loses_default(old: Any, new: Any) -> bool:
    """Return whether a schema has a default that its next version changes or removes."""
    if not isinstance(old, Mapping):
        return False
    new = new if isinstance(new, Mapping) else {}
    if "default" in old and old["default"] != new.get("default"):
        return True
    return any(_loses_default(value, new.get(key)) for key, value in old.items())


def _check_pod(old: Pod, new: Pod) -> Iterator[str]:
    if old.spec is not new.spec and _pull_policies(old) != _pull_policies(new):
        yield (
            f"a new image changed the default imagePullPolicy of pod {key_of(new)}; Kubernetes "
            "rejects that, so state the policy"
        )
    grace = new.metadata.deletion_grace_period_seconds or 0
    is_shortened = (old.metadata.deletion_grace_period_seconds or 0) > grace + TOLERATED_SECONDS
    # A forced deletion removes the object on both, so it matters only while the containers run.
    if is_shortened and not is_terminal(new) and (grace or new.status.ready):
        yield (
            "a second deletion shortened a pod's grace period; a real kubelet may let the "
            "containers run until the first one ends"
        )
    is_evicted = old.status.phase == "Running" and new.status.reason == EVICTED_REASON
    if is_evicted and new.spec.restart_policy != "Always":
        yield (
            "the kubelet evicted a pod that runs to completion; if it exits with 0 on SIGTERM, "
            "Kubernetes reports it as Succeeded, and a Job does not retry it"
        )


def _pull_policies(pod: Pod) -> list[str]:
    return [
        each.rest.get("imagePullPolicy") or implied_defaults_of(each)["imagePullPolicy"]
        for each in (*pod.spec.init_containers, *pod.spec.containers)
    ]
