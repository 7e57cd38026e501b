"""A recording of one real run, and its JSON form. Times are seconds since the first step.

- ``write@N`` creates a ConfigMap through API server N, twice a second. ``write@any`` has all those
  writes, and ``write@balancer`` those that were sent to a server in the balancer's rotation.
- ``get@N``, ``list@N``, ``cached-list@N`` and ``readyz@N`` read every 2 s. A cached list has
  ``resourceVersion=0``.
- ``watch@N`` has the events that an informer receives.
- ``heartbeat@N`` has the renewals of the Lease of node N.
- ``reconcile`` and ``schedule``: a ReplicaSet's pod is deleted in etcd every second. A controller
  manager replaces it, and a scheduler marks it as unschedulable. A success is the deletion of such
  a pod, so a pod from before an outage of etcd can split one gap into two.

With external etcd, the events call the machine of member N ``host{10 + N}``. Lease holders are read
through an API server, so their events come late while every API server is impaired.
"""

from __future__ import annotations

import json
import re
from dataclasses import dataclass, field
from typing import NamedTuple

from tools.real_control_plane.scenario import Before, Topology
from tools.real_nodes.scenario import Json

FORMAT = 2
"""Format 1 has no ``format`` field and no nodes. Its balancer was a script that read /readyz."""

SLOW = "ok, but slow"
"""The failure of a request that succeeded after more than 2 s, often because it hung."""

UNANSWERED = "no answer yet"
"""The failure of a request that was still waiting when the recording ended."""

_ETCDCTL = re.compile(r"etcdctl (.*?) \(at etcd(\d+), ([\d.]+) s\): (.*)")


class Event(NamedTuple):
    second: float
    text: str


class Gap(NamedTuple):
    """A period without a success: over 1 s for writes, 12 s for heartbeats, and otherwise 3.5 s."""

    start: float
    end: float

    @property
    def seconds(self) -> float:
        return round(self.end - self.start, 1)


class Failure(NamedTuple):
    """The requests of a probe that had the same outcome."""

    requests: int
    first_sent: float
    last_sent: float
    median_wait: float


class EtcdctlCall(NamedTuple):
    second: float
    command: str
    at: int
    seconds: float
    answer: str

    @property
    def error(self) -> str | None:
        return self.answer.partition("Error: ")[2] or None


@dataclass(frozen=True)
class Probe:
    """``failures`` is keyed by status and message, by the client's exception, or by ``SLOW``."""

    sent: int = 0
    gaps: list[Gap] = field(default_factory=list)
    failures: dict[str, Failure] = field(default_factory=dict)

    @property
    def longest_gap(self) -> float:
        return max((gap.seconds for gap in self.gaps), default=0)


@dataclass(frozen=True)
class Recording:
    """One run.

    - ``load``: the computer's load average at the start and at the end.
    - ``acknowledged_but_lost``, ``unacknowledged_but_stored``: the writes whose answer disagrees
      with etcd at the end. They are ``None`` if no member could be read.
    - ``probes``: only those with a gap or a failure.
    - ``step_times``: when each step began. Some recordings lack them.
    """

    scenario: str
    what: str
    topology: Topology
    versions: list[str]
    load: list[float]
    seconds: int
    before: Before
    acknowledged_but_lost: int | None
    unacknowledged_but_stored: int | None
    events: list[Event]
    probes: dict[str, Probe]
    step_times: list[float] = field(default_factory=list)
    format: int = FORMAT

    @property
    def has_real_balancer(self) -> bool:
        return self.format > 1

    def probe(self, name: str) -> Probe:
        """Return a probe's result, which is empty if nothing went wrong."""
        return self.probes.get(name, Probe())

    def events_matching(self, pattern: str) -> list[Event]:
        return [event for event in self.events if re.search(pattern, event.text)]

    def etcdctl_calls(self) -> list[EtcdctlCall]:
        calls = []
        for second, text in self.events:
            if found := _ETCDCTL.fullmatch(text):
                calls.append(
                    EtcdctlCall(second, found[1], int(found[2]), float(found[3]), found[4])
                )
        return calls


def parse_recording(text: str) -> Recording:
    """Raises ``ValueError`` for a newer format."""
    row = json.loads(text)
    version = row.get("format", 1)
    if version > FORMAT:
        raise ValueError(f"the recording has format {version}; expected at most {FORMAT}")
    before = Before(
        leader=row["before"]["etcd leader"],
        manager=row["before"]["manager Lease"],
        scheduler=row["before"]["scheduler Lease"],
        routes=tuple(row["before"].get("kubelets' API servers", ())),
    )
    return Recording(
        scenario=row["scenario"],
        what=row["what"],
        topology=row["topology"],
        versions=row["versions"],
        load=row["load"],
        seconds=row["seconds"],
        before=before,
        acknowledged_but_lost=row["acknowledged but lost"],
        unacknowledged_but_stored=row["unacknowledged but stored"],
        events=[Event(*each) for each in row["events"]],
        probes={name: _parse_probe(each) for name, each in row["probes"].items()},
        step_times=row.get("step times", []),
        format=version,
    )


def _parse_probe(row: Json) -> Probe:
    gaps = [Gap(*each) for each in row["gaps"]]
    failures = {outcome: Failure(*each) for outcome, each in row["failures"].items()}
    return Probe(row["sent"], gaps, failures)


def format_recording(recording: Recording) -> str:
    row: Json = {
        "format": recording.format,
        "scenario": recording.scenario,
        "what": recording.what,
        "topology": recording.topology,
        "versions": recording.versions,
        "load": recording.load,
        "seconds": recording.seconds,
        "before": {
            "etcd leader": recording.before.leader,
            "manager Lease": recording.before.manager,
            "scheduler Lease": recording.before.scheduler,
            "kubelets' API servers": list(recording.before.routes),
        },
        "acknowledged but lost": recording.acknowledged_but_lost,
        "unacknowledged but stored": recording.unacknowledged_but_stored,
        "events": recording.events,
        "probes": {name: vars(probe) for name, probe in recording.probes.items()},
    }
    if recording.step_times:
        row["step times"] = recording.step_times
    if recording.format == 1:
        del row["format"], row["before"]["kubelets' API servers"]
    return _format(row, "") + "\n"


def _format(value: object, indent: str) -> str:
    """Indent as ``json.dumps`` does, but keep a list of plain values on one line."""
    inner = indent + " "
    if isinstance(value, dict) and value:
        lines = [f"{inner}{json.dumps(key)}: {_format(each, inner)}" for key, each in value.items()]
        return "{\n" + ",\n".join(lines) + f"\n{indent}}}"
    if isinstance(value, list) and any(isinstance(each, tuple) for each in value):
        lines = [inner + json.dumps(each) for each in value]
        return "[\n" + ",\n".join(lines) + f"\n{indent}]"
    return json.dumps(value)
