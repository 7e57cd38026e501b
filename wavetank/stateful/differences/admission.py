"""Detects writes that were admitted without a check or a wait that Kubernetes has.

Each detector first looks for a policy, a rule or a webhook that can cause this. Only then does it
replay the run's writes.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import chain
from typing import Any

from attrs import define, field

from wavetank.model.api.custom_resources import CustomResource, CustomResourceDefinition
from wavetank.model.api.json_mapping import UntypedFields
from wavetank.model.api.kinds import kinds_from_crd
from wavetank.model.api.meta import controller_of
from wavetank.model.api.structural.cel_validation import CelEvaluator, unsupported_cel_rules
from wavetank.model.api.untyped_fields import enumerate_list_field, string_field
from wavetank.model.apiserver.admission.attributes import AdmissionAttributes
from wavetank.model.apiserver.admission.config import (
    POLICY_KIND,
    Admission,
    default_cluster_admission,
)
from wavetank.model.apiserver.admission.simulated_webhooks import (
    SlowWebhook,
    webhook_from_annotations,
)
from wavetank.model.apiserver.admission.validating_policy import (
    enforce_admission_policies,
    is_supported_expression,
    unsupported_expressions,
)
from wavetank.model.apiserver.admission.webhook_requests import should_call_webhook
from wavetank.model.apiserver.custom_resources import validate_custom_resource
from wavetank.model.apiserver.effects import GetFromCache, ListFromCache, Subroutine
from wavetank.model.apiserver.handler_options import HandlerOptions
from wavetank.model.apiserver.watch_cache import CachedObject
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.stateful.differences.history import RunHistory

_WEBHOOK_KINDS = ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")


@define
class _RecordingEvaluator:
    """An evaluator that lists the expressions which it has been asked for and has ``skipped``."""

    evaluator: CelEvaluator | None
    skipped: list[str] = field(factory=list)

    def understands(self, rule: str) -> bool:
        is_supported = is_supported_expression(rule, self.evaluator)
        if not is_supported:
            self.skipped.append(rule)
        return is_supported

    def evaluate(self, rule: str, variables: Mapping[str, Any]) -> Any:
        assert self.evaluator is not None
        return self.evaluator.evaluate(rule, variables)


def unevaluated_expressions(history: RunHistory) -> Iterator[str]:
    """Yield a cause if a write was admitted without a CEL expression that applies to it."""
    policies = list(history.versions(POLICY_KIND))
    definitions = history.versions(CustomResourceDefinition.kind)
    kinds = (kind for each in definitions for _, kind in kinds_from_crd(each))
    schemas = [each.schema for each in kinds if each.schema and each.schema.has_rules]
    if not policies and not schemas:
        return
    evaluator = default_cluster_admission().rules
    unsupported = chain(
        *(unsupported_cel_rules(each.root, evaluator) for each in schemas),
        *(unsupported_expressions(each.spec.rest, evaluator) for each in policies),
    )
    if not any(unsupported):
        return
    for plane, write in (*_creations_before_start(history), *history.admitted_writes):
        recorder = _RecordingEvaluator(evaluator)
        options = HandlerOptions(admission=Admission(rules=recorder), row=write.defined)
        _run(enforce_admission_policies(write, options), plane)
        if write.obj is not None:
            validate_custom_resource(write.obj, write.old, options)
        if recorder.skipped:
            reason = "wavetank cannot evaluate it" if evaluator else "install wavetank[cel]"
            yield (
                f"a write of {write.row.kind} was admitted without the CEL expression "
                f"{recorder.skipped[0]!r:.80}; {reason}"
            )


def _creations_before_start(
    history: RunHistory,
) -> Iterator[tuple[ControlPlane, AdmissionAttributes]]:
    """Yield what controllers have created while the cluster converged. A dump's pods are older."""
    plane = history.start
    if plane.config.running is None:
        for entry in plane.store.keys.values():
            if controller_of(entry.value) and not isinstance(entry.value, CustomResource):
                yield plane, AdmissionAttributes("CREATE", entry.value)


def skipped_webhook_delays(history: RunHistory) -> Iterator[str]:
    """Yield a cause for each slow webhook that has admitted a write, if no request takes time."""
    configurations = (each for kind in _WEBHOOK_KINDS for each in history.versions(kind))
    if history.end.infrastructure or not any(any(_slow_webhooks(each)) for each in configurations):
        return
    for plane, write in history.admitted_writes:
        if write.subject.kind in _WEBHOOK_KINDS:
            continue
        options = HandlerOptions(row=write.defined)
        stored = chain.from_iterable(map(plane.stored_objects, _WEBHOOK_KINDS))
        for name, hook in chain.from_iterable(map(_slow_webhooks, stored)):
            if _run(should_call_webhook(hook, write, options), plane):
                yield (
                    f"the delay of webhook {name} took no simulated time; set "
                    "control_plane = ControlPlaneConfig()"
                )


def _slow_webhooks(configuration: Any) -> Iterator[tuple[str, UntypedFields]]:
    for _, hook in enumerate_list_field(configuration.rest, "webhooks"):
        name = string_field(hook, "name")
        behaviour = webhook_from_annotations(configuration.metadata.annotations, name)
        if isinstance(behaviour, SlowWebhook) and behaviour.seconds:
            yield name, hook


def _run(subroutine: Subroutine, plane: ControlPlane) -> Any:
    """Return the result of a part of admission, which reads only the API server's cache."""
    answer: Any = None
    while True:
        try:
            read = subroutine.send(answer)
        except StopIteration as stop:
            return stop.value
        if isinstance(read, ListFromCache):
            objects = plane.stored_objects(read.kind)
            answer = tuple(e for e in objects if read.namespace in ("", e.metadata.namespace))
        else:
            assert isinstance(read, GetFromCache)
            obj = plane.stored_object(read.kind, read.key)
            answer = obj and CachedObject(obj, plane.store.revision)
