"""Finds the ends of the pods and Leases that a library has used, by repeating a failed run."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from contextlib import suppress
from itertools import accumulate
from typing import Any, NamedTuple

from wavetank.core.runs.run import Run, initial_state
from wavetank.core.runs.step_failures import STEP_ERRORS
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.object_codec import encode_object
from wavetank.model.apiserver.http import HttpRequest
from wavetank.model.cluster.observed import ApiEvent
from wavetank.report.model_views.status_texts import describe_state
from wavetank.stateful.calls.call_records import CallRecord, Remark, Topic
from wavetank.stateful.calls.rule_log import RuleLog

_RESOURCES = ("pods", "jobs", "leases")

_ENDED_PHASES = ("Succeeded", "Failed")


class _Step(NamedTuple):
    """A small step of the action with this ``number``, the ``clock`` after it, and its writes."""

    number: int
    clock: int
    writes: list[ApiEvent]


def remarks_on_objects(run: Run[Any], log: RuleLog) -> list[Remark]:
    """Return the remarks on the objects that one call of a procedure has used in this run."""
    targets = {each.target.partition(" ")[0] for each in log.records}
    if not log.library_work or not any(each.startswith(_RESOURCES) for each in targets):
        return []
    objects = _Objects(log, {"/".join(each.split("/")[:2]) for each in targets})
    with suppress(*STEP_ERRORS):  # real components may have taken the steps
        for step in _steps_of(run):
            if log.seconds is not None and step.clock > log.began + log.seconds:
                break
            if step.number >= log.first_step:
                objects.note(step)
    return objects.remarks


def _steps_of(run: Run[Any]) -> Iterator[_Step]:
    state = initial_state(run.model, run.config)
    for index, action in enumerate(run.actions):
        for _, transition in run.model.transitions(state, action):
            state = transition.state
            writes = [each for each in transition.observed if isinstance(each, ApiEvent)]
            yield _Step(index, control_plane_of(state).clock, writes)


class _Objects:
    """Follows the ``targets`` of calls, such as ``pods/web``, and the program's own pods."""

    def __init__(self, log: RuleLog, targets: set[str]) -> None:
        self._log = log
        self._targets = targets
        self._steps_of_calls = list(accumulate((each.steps for each in log.records), max))
        self._created: set[str] = set()
        self._ended: set[str] = set()
        self._held_leases: dict[str, tuple[int, Any]] = {}
        self.remarks: list[Remark] = []

    def note(self, step: _Step) -> None:
        for key, (renewed, spec) in list(self._held_leases.items()):
            if (end := renewed + spec.lease_duration_seconds) <= step.clock:
                del self._held_leases[key]
                name = f"Lease {key} ({spec.lease_duration_seconds} s)"
                text = f"{name} expires, since its holder {spec.holder_identity} has not renewed it"
                self._add(step._replace(clock=end), Topic.LEASE_OBJECT, text, name)
        for write in step.writes:
            if write.kind == "Lease" and f"leases/{write.obj.metadata.name}" in self._targets:
                self._note_lease(step, write)
            elif write.kind == "Pod" and write.uid not in self._ended:
                self._note_pod(step, write)

    def _note_lease(self, step: _Step, write: ApiEvent) -> None:
        spec = write.obj.spec
        if write.verb == "deleted" or not (spec.holder_identity and spec.lease_duration_seconds):
            self._held_leases.pop(write.key, None)
        elif write.before is None or write.before.spec != spec:
            self._held_leases[write.key] = step.clock, spec

    def _note_pod(self, step: _Step, write: ApiEvent) -> None:
        pod = write.obj
        is_by_program = isinstance(write.request, HttpRequest)
        if write.verb == "created" and is_by_program:
            self._created.add(write.uid)
        has_ended = pod.status.phase in _ENDED_PHASES
        is_deleted = write.verb == "deleted" or is_deleting(pod)
        if not (has_ended or is_deleted) or not self._is_used(write):
            return
        self._ended.add(write.uid)
        name = f"pod {pod.metadata.name}"
        if has_ended:
            topic = Topic.FAILED_POD if pod.status.phase == "Failed" else Topic.FINISHED_POD
            state = ", ".join(describe_state("Pod", encode_object(pod)))
            self._add(step, topic, f"{name} ends: {state}", name)
        elif not is_by_program:
            disruptions = (e for e in pod.status.conditions if e.type == "DisruptionTarget")
            reason = "".join(f" ({each.reason})" for each in disruptions)
            change = "deleted" if write.verb == "deleted" else "marked for deletion"
            self._add(step, Topic.FAILED_POD, f"{name} is {change}{reason}", name)

    def _is_used(self, write: ApiEvent) -> bool:
        metadata = write.obj.metadata
        jobs = (each.name for each in metadata.owner_references if each.kind == "Job")
        names = {f"pods/{metadata.name}", *(f"jobs/{each}" for each in jobs)}
        return write.uid in self._created or not names.isdisjoint(self._targets)

    def _add(self, step: _Step, topic: Topic, text: str, subject: str) -> None:
        origin = CallRecord("", (), step.clock - self._log.began, step.number)
        position = bisect_right(self._steps_of_calls, step.number)
        self.remarks.append(Remark.at(origin, topic, text, subject, position=position))
