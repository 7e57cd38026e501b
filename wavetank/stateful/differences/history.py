"""A run that is over, as the detectors see it. This is their only reader of etcd's history."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import cached_property
from itertools import chain
from typing import Any

from wavetank.core.runs.run import Run
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.apiserver.admission.attributes import AdmissionAttributes
from wavetank.model.apiserver.custom_resources import custom_kind_in
from wavetank.model.apiserver.requests import Bind, Delete, Evict, Patch, UpdateStatus
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.grouping import group_by


class RunHistory:
    """What happened between the states ``start`` and ``end``.

    - ``initial``: the objects that the test began with, unless an earlier run has checked them.
    - ``run``: the run itself, without which there are no ``events``.
    - ``all_writes``: each written object, before and after, in order.
    """

    def __init__(
        self,
        start: ControlPlane,
        end: ControlPlane,
        initial: Sequence[Any] = (),
        run: Run[Any] | None = None,
    ) -> None:
        self._run = run
        self.start = start
        self.end = end
        self.initial = initial
        self.all_writes = list(_read_writes(start, end))
        self._writes = group_by(self.all_writes, lambda write: write[1].kind)

    @property
    def has_http_clients(self) -> bool:
        """Whether a library has sent a request."""
        return self._run is not None and any(isinstance(each, Call) for each in self._run.actions)

    def writes(self, kind: str) -> Sequence[tuple[Any, Any]]:
        """Return each written object of a kind, before and after. A creation has None before."""
        return self._writes.get(kind, ())

    def versions(self, kind: str) -> Iterator[Any]:
        """Return the objects of a kind at the start, and each of their later versions."""
        return chain(self.start.stored_objects(kind), (new for _, new in self.writes(kind)))

    def most_updates_between_leases(self) -> int:
        """Return the most objects of a kind that were updated without any write of a Lease.

        A write has no timestamp, but the renewal of a Lease suggests that time has passed.
        """
        most = 0
        updated: defaultdict[str, set[str]] = defaultdict(set)
        for old, new in self.all_writes:
            if new.kind == "Lease":
                updated.clear()
            elif old is not None:
                updated[new.kind].add(new.metadata.uid)
                most = max(most, len(updated[new.kind]))
        return most

    @cached_property
    def events(self) -> list[tuple[ControlPlane, ApiEvent]]:
        """Each write with its writer, and the state before it. This replays the run."""
        run = self._run
        if run is None:
            return []
        events = []
        state = run.model.start(run.config)
        for action in run.actions:
            for _, step in run.model.transitions(state, action):
                plane = control_plane_of(state)
                events += [(plane, seen) for seen in step.observed if isinstance(seen, ApiEvent)]
                state = step.state
        return events

    @cached_property
    def admitted_writes(self) -> list[tuple[ControlPlane, AdmissionAttributes]]:
        """Each write as admission saw it, with the state before it."""
        return [(plane, _attributes_of(event, plane)) for plane, event in self.events]


def _attributes_of(event: ApiEvent, plane: ControlPlane) -> AdmissionAttributes:
    defined = custom_kind_in(plane.stored_objects("CustomResourceDefinition"), event.kind)
    request = event.request
    if isinstance(request, Bind | Evict):
        subresource = "binding" if isinstance(request, Bind) else "eviction"
        return AdmissionAttributes("CREATE", event.obj, subresource=subresource)
    if isinstance(request, Delete):
        return AdmissionAttributes("DELETE", None, event.before or event.obj, defined=defined)
    if event.before is None:
        return AdmissionAttributes("CREATE", event.obj, defined=defined)
    subresource = request.subresource if isinstance(request, Patch) else ""
    if isinstance(request, UpdateStatus):
        subresource = "status"
    return AdmissionAttributes("UPDATE", event.obj, event.before, subresource, defined)


def _read_writes(start: ControlPlane, end: ControlPlane) -> Iterator[tuple[Any, Any]]:
    """Yield each written object, before and after. A removal has its last version twice."""
    revision = start.store.revision
    if end.store.compact_revision > revision:  # only the sum of compacted writes is known
        for key, new in end.store.keys.items():
            if (old := start.store.keys.get(key)) != new:
                yield old and old.value, new.value
    for event in end.store.events_after(revision):
        yield event.previous and event.previous.value, event.current.value
