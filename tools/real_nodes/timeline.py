"""What a run showed. The recorder and the replay both reduce their observations to this form."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple


class Event(NamedTuple):
    second: float
    what: str


class Outage(NamedTuple):
    """A period in which some requests failed."""

    start: float
    end: float
    detail: str


class Conditions(NamedTuple):
    """The conditions of an endpoint in an EndpointSlice."""

    ready: bool = False
    serving: bool = False
    terminating: bool = False


@dataclass
class History:
    """The events of one pod or node, including those before second 0.

    Histories with the same ``role``, such as ``old pod``, are interchangeable.
    """

    role: str
    node: str = ""
    events: list[Event] = field(default_factory=list)


@dataclass
class Timeline:
    histories: list[History]
    outages: list[Outage]


class TimelineBuilder:
    """Turns successive observations into events. Pods are identified by their UIDs."""

    def __init__(self, *, has_stable_names: bool) -> None:
        self._has_stable_names = has_stable_names
        self._histories: dict[str, History] = {}
        self._values: dict[tuple[str, str], object] = {}

    def __contains__(self, uid: str) -> bool:
        return uid in self._histories

    def pod(
        self,
        second: float,
        uid: str,
        *,
        name: str,
        node: str,
        is_ready: bool,
        is_terminating: bool,
        restarts: int,
    ) -> None:
        if uid not in self._histories:
            role = f"{'old' if second < 0 else 'new'} {name if self._has_stable_names else 'pod'}"
            self._histories[uid] = History(role)
            self.note(second, uid, "created")
        self._histories[uid].node = node
        if self._changes(uid, "terminating", is_terminating, False):
            self.note(second, uid, "terminating")
        if self._changes(uid, "restarts", restarts, 0):
            self.note(second, uid, "restart counted")
        # The readiness of a terminating pod shows in its endpoint.
        if self._changes(uid, "ready", is_ready, False) and not is_terminating:
            self.note(second, uid, "ready" if is_ready else "unready")

    def pod_removed(self, second: float, uid: str) -> None:
        if self._changes(uid, "terminating", True, False):
            self.note(second, uid, "terminating")
        if self._changes(uid, "removed", True, False):
            self.note(second, uid, "removed")

    def endpoints(self, second: float, listed: Mapping[str, Conditions]) -> None:
        """Note what kube-proxy may do with each pod, given all the Service's endpoints."""
        for uid in self._histories:
            ready, serving, terminating = listed.get(uid, Conditions())
            use = "in use" if ready else "fallback" if serving and terminating else "unused"
            if self._changes(uid, "endpoint", use, "unused"):
                self.note(second, uid, f"endpoint {use}")

    def node(self, second: float, name: str, *, is_ready: bool) -> None:
        if second >= 0 and self._changes(name, "ready", is_ready, True):
            self._histories.setdefault(name, History(f"node {name}", name))
            self.note(second, name, "Ready" if is_ready else "NotReady")

    def note(self, second: float, subject: str, what: str) -> None:
        self._histories[subject].events.append(Event(round(second, 1), what))

    def build(self, outages: list[Outage]) -> Timeline:
        for history in self._histories.values():
            history.events.sort(key=lambda event: event.second)
        return Timeline(list(self._histories.values()), outages)

    def _changes(self, subject: str, aspect: str, value: object, initial: object) -> bool:
        before = self._values.get((subject, aspect), initial)
        self._values[subject, aspect] = value
        return value != before
