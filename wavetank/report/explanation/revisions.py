"""Whether failing containers belong to a new revision, and what kept that from showing earlier."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from attrs import evolve

from wavetank.model.api.codec import encode
from wavetank.model.api.pod import Pod, PodSpec
from wavetank.report.explanation.causes import Cause, CauseKind, object_cause
from wavetank.report.explanation.history import History, names_in

_CONTAINER_FAILURES = (
    CauseKind.EXITED,
    CauseKind.OOM_KILLED,
    CauseKind.LIVENESS_PROBE,
    CauseKind.STARTUP_PROBE,
    CauseKind.READINESS_PROBE,
    CauseKind.HUNG,
)


def with_new_revision(history: History, workload: Any, causes: Sequence[Cause]) -> list[Cause]:
    """Add that the failing pods run changed containers, if all of them do."""
    plane = history.plane
    # A cause that has a trigger by now is an injected fault, which any revision would suffer.
    failing = [e for e in causes if e.kind in _CONTAINER_FAILURES and e.pod and e.trigger is None]
    pods = [plane.stored_object(Pod.kind, each.pod) for each in failing]
    if not pods or not all(pods) or not hasattr(workload.spec, "template"):
        return list(causes)
    for index, write in history.updates(workload):
        old, new = _fields(write.before.spec.template.spec), _fields(write.obj.spec.template.spec)
        changed = [each for each in {**old, **new} if old.get(each) != new.get(each)]
        running = [_fields(pod.spec) for pod in pods] if changed else []
        if not changed or any(own.get(e) != new.get(e) for own in running for e in changed):
            continue
        images = [each for each in changed if each[1] == "image" and each in old and each in new]
        if images:
            what = f"the new image {new[images[0]]}, in place of {old[images[0]]}"
            advice = f"a rollback to image {old[images[0]]}, or a corrected image"
        else:
            names = ", ".join(dict.fromkeys(name for _, name in changed))
            what, advice = f"a new revision, which changes {names}", "a rollback of the revision"
        subject = f"{pods[0].metadata.name} runs" if len(pods) == 1 else "the failing pods run"
        delay, field = _describe_delay(write.obj)
        operation = history.operation_behind(index, write)
        found = [evolve(e, advice=advice) if e is failing[0] else e for e in causes]
        is_named = images and operation and new[images[0]] in names_in(operation)
        if delay or not is_named:
            text, then = f"{subject} {what}{delay}", history.steps[index].after
            cause = object_cause(CauseKind.NEW_REVISION, then, write.obj, text, field)
            found.insert(causes.index(failing[-1]) + 1, cause)
        return found
    return list(causes)


def _fields(spec: PodSpec) -> dict[tuple[str, str], Any]:
    """Return the containers' settings, by the names of the container and the field."""

    def entries() -> Iterator[tuple[tuple[str, str], Any]]:
        for container in (*spec.containers, *spec.init_containers):
            yield from (((container.name, k), v) for k, v in encode(container).items())

    return dict(entries())


def _describe_delay(workload: Any) -> tuple[str, str]:
    """Return why a change of the template replaced no pod when it was made, and that field."""
    if getattr(workload.spec, "paused", False):
        return "; the paused rollout hid that until it was resumed", "spec.paused"
    if getattr(getattr(workload.spec, "update_strategy", None), "type", "") == "OnDelete":
        return "; updateStrategy OnDelete hid that until a pod was created", "spec.updateStrategy"
    return "", ""
