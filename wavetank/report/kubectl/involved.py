"""Selects the Services, pods and Events that concern a counterexample."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from wavetank.model.api.meta import key_of
from wavetank.model.cluster.events import WARNING, EventRecord
from wavetank.report.focus import EventRanker
from wavetank.report.model_views.objects import object_name

_KINDS_WITH_PODS = frozenset(
    {"Pod", "ReplicaSet", "Deployment", "StatefulSet", "DaemonSet", "Job", "CronJob", "Service"}
)


class InvolvedObjects:
    """The objects that a violation is related to, and the workloads behind its Services.

    ``services`` are the keys of the Services that the invariant read, or else of those that the
    evidence names. If the violation concerns no workload, every object is involved.
    """

    def __init__(self, focus: EventRanker) -> None:
        self.services = _service_keys(focus.objects) or _service_keys(focus.read)
        self._names = set(focus.related)
        self._is_all = not any(name.partition(" ")[0] in _KINDS_WITH_PODS for name in self._names)
        if self.services:
            self._add_backends(focus)

    def _add_backends(self, focus: EventRanker) -> None:
        """Add the pods and workloads that the Services select at any step."""
        services: dict[str, Any] = {}
        candidates = []
        for obj in focus.timeline.written_objects():
            if obj.kind == "Service" and key_of(obj) in self.services:
                services[key_of(obj)] = obj
            elif obj.kind in _KINDS_WITH_PODS:
                candidates.append(obj)
        self._names.update(
            object_name(obj)
            for obj in candidates
            if any(_selects(service, obj) for service in services.values())
        )

    def has(self, name: str) -> bool:
        """Return whether an object is involved, given a name such as ``Pod default/web-1``."""
        return self._is_all or name in self._names

    def has_event(self, record: EventRecord) -> bool:
        """Return whether an Event is a warning, or is about a node or an involved object."""
        subject = record.subject
        name = f"{subject.kind} {subject.namespace}/{subject.name}"
        return record.type == WARNING or subject.kind == "Node" or self.has(name)


def _service_keys(names: Iterable[str]) -> list[str]:
    return sorted(name.removeprefix("Service ") for name in names if name.startswith("Service "))


def _selects(service: Any, obj: Any) -> bool:
    """Return whether a Service selects a pod, or the pods of a workload's template."""
    labelled = obj.metadata if obj.kind == "Pod" else getattr(obj.spec, "template", None)
    if labelled is None or obj.metadata.namespace != service.metadata.namespace:
        return False
    selector = service.spec.selector
    return bool(selector) and all(labelled.labels.get(k) == v for k, v in selector.items())
