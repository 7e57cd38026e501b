"""Reduce the watch events and the client's log of a real run to a timeline."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from tools.real_nodes.api import Change, has_ready_condition
from tools.real_nodes.scenario import Json, Scenario
from tools.real_nodes.timeline import Conditions, Event, Outage, Timeline, TimelineBuilder

MAX_GAP_SECONDS = 1.5
"""Failed requests that are closer together belong to one outage."""


class Request(NamedTuple):
    second: float
    error: str


@dataclass
class ClientLog:
    """What ``stub.c`` prints as the client, by target and by ``POD/CONTAINER``, in Unix time."""

    outcomes: dict[str, list[Request]]
    reports: dict[str, list[Event]]

    @classmethod
    def parse(cls, text: str) -> ClientLog:
        log = cls(defaultdict(list), defaultdict(list))
        for time, kind, subject, detail in map(str.split, text.splitlines()):
            if kind == "report":
                log.reports[subject].append(Event(float(time), detail))
            else:
                log.outcomes[subject].append(Request(float(time), "" if kind == "ok" else detail))
        return log

    def requests(self, target: str, zero: float, seconds: int) -> list[Request]:
        shifted = (Request(time - zero, error) for time, error in self.outcomes[target])
        return sorted(each for each in shifted if 0 <= each.second <= seconds)


def real_timeline(
    scenario: Scenario,
    namespace: str,
    zero: float,
    changes: list[Change],
    log: ClientLog,
    requests: list[Request],
) -> Timeline:
    builder = TimelineBuilder(has_stable_names=scenario.kind == "StatefulSet")
    slices: dict[str, list[Json]] = {}
    for time, is_removal, obj in changes:
        second, meta = time - zero, obj["metadata"]
        if second > scenario.seconds or meta.get("namespace", namespace) != namespace:
            continue
        if obj["kind"] == "Node":
            builder.node(second, meta["name"], is_ready=has_ready_condition(obj))
        elif obj["kind"] == "Pod":
            _observe_pod(builder, second, obj, is_removal=is_removal)
        else:
            slices[meta["name"]] = [] if is_removal else obj.get("endpoints") or []
            listed = (each for endpoints in slices.values() for each in endpoints)
            builder.endpoints(
                second, {e["targetRef"]["uid"]: Conditions(**e["conditions"]) for e in listed}
            )
    for subject, reports in log.reports.items():
        uid, container = subject.split("/")
        for time, what in container_events(reports):
            if uid in builder and time - zero <= scenario.seconds:
                builder.note(time - zero, uid, f"{container} {what}")
    return builder.build(outages_of(requests))


def _observe_pod(builder: TimelineBuilder, second: float, pod: Json, *, is_removal: bool) -> None:
    meta, status = pod["metadata"], pod["status"]
    containers = (*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ()))
    builder.pod(
        second,
        meta["uid"],
        name=meta["name"],
        node=pod["spec"].get("nodeName", ""),
        is_ready=has_ready_condition(pod),
        is_terminating=is_removal or "deletionTimestamp" in meta,
        restarts=sum(each["restartCount"] for each in containers),
    )
    if is_removal:
        builder.pod_removed(second, meta["uid"])


def container_events(reports: list[Event]) -> Iterator[Event]:
    """A container cannot report SIGKILL, so its last sign of life after SIGTERM is its exit."""
    ordered = sorted(reports, key=lambda event: event.second)
    following = [*(each.what for each in ordered[1:]), ""]
    for event, successor in zip(ordered, following, strict=True):
        if event.what != "alive":
            yield event
        elif successor not in ("alive", "exits"):
            yield Event(event.second, "exits")


def outages_of(requests: list[Request]) -> list[Outage]:
    groups: list[list[Request]] = []
    for each in requests:
        if not each.error:
            continue
        if not groups or each.second - groups[-1][-1].second >= MAX_GAP_SECONDS:
            groups.append([])
        groups[-1].append(each)
    return [
        Outage(
            round(group[0].second, 1),
            round(group[-1].second, 1),
            f"{len(group)} {'/'.join(sorted({each.error for each in group}))}",
        )
        for group in groups
    ]
