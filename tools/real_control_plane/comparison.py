"""List how a simulated run differs from a real one: what stopped, what recovered, and the errors.

The constants here and in ``node_comparison.py`` are the tolerances. A stop has one more second,
because the probes are a second apart.

- Reconciliation, scheduling, cached lists and the balancer have the tolerance of a takeover. The
  model counts as reconciling while the Lease's holder can write and watch.
- A real recovery may end 30 seconds after the repair, or in a long outage after the model's.
- The same containers start, with the tolerance of a node's return or, after a kill, of a restart.
- The same holders of Leases exit. A real one may do so 3 seconds earlier or 7 later.
- etcdctl's errors match exactly, and the API servers' in each kind that five requests got.
- Both agree on whether acknowledged writes are lost, and on the stale views after a restore. The
  replay keeps restored members down for the 14 seconds of etcd's corruption check.

A racy scenario compares only the errors, a stop of all writes, and whether the model loses each
Lease that was really lost.

``tests/real_control_plane/test_margins.py`` covers racy scenarios too. Where a quorum and an API
server remain, no recorded stop before the repair may exceed the model's margin for the nearest
fault by more than 3 seconds. No recovery may take longer than the guide allows, except after a
restore without a revision bump, which leaves caches stale.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

from tools.real_control_plane import node_comparison, steps
from tools.real_control_plane.recording import Gap, Recording
from tools.real_control_plane.scenario import Scenario

WRITE_SECONDS = 2
"""The tolerance for a stop of writes, caches or watches. An election takes 0 to 2 seconds."""

TAKEOVER_SECONDS = 5
"""The tolerance for Leases and the balancer. A takeover takes 15 to 20 seconds."""

RECOVERY_SECONDS = 30
"""How much later a real control plane may recover after a repair."""

LONG_OUTAGE_SECONDS = 90
"""After this long without etcd, an API server is killed for its liveness probe."""

RARE_REQUESTS = 5
"""Fewer requests than this meet a fault in flight, which no probe of the model does."""

_ERRORS = {
    "request timed out": "etcd's timeout",
    "504 ": "the API server's timeout",
    "keepalive ping": "a failed keepalive",
    "code = Unavailable": "a lost connection to etcd",
    "space exceeded": "NOSPACE",
    "(re)initializing": "429 from the watch cache",
}
_REPAIRS = (steps.Heal, steps.Start, steps.Restore)


def is_racy(scenario: Scenario) -> bool:
    """A silent member of external etcd spoils some requests, and which ones is a matter of luck."""
    is_silent = any(isinstance(s, steps.Cut | steps.Pause | steps.PowerOff) for s in scenario.steps)
    return scenario.topology == "external" and is_silent


def differences(scenario: Scenario, real: Recording, model: Recording) -> dict[str, list[str]]:
    """Return the differences by subject, such as ``errors``, ``write@1`` or ``node@2``."""
    repairs = [
        second
        for second, step in zip(model.step_times, scenario.steps, strict=True)
        if isinstance(step, _REPAIRS)
    ]
    found = {"answers": _compare_answers(real, model), "errors": _compare_errors(real, model)}
    for name, tolerance in _compared_stops(scenario, real).items():
        stops = _stops(real, name), _stops(model, name)
        found[name] = _compare_stops(*stops, tolerance, repairs, model.seconds)
    for node in scenario.node_numbers:
        found[f"node@{node}"] = node_comparison.compare_readiness(node, real, model)
        found[f"restarts@{node}"] = node_comparison.compare_restarts(node, real, model)
    found["containers"] = node_comparison.compare_starts(real, model)
    for component in ("manager", "scheduler"):
        found[component] = _compare_exits(component, real, model, is_racy(scenario))
    return {subject: lines for subject, each in found.items() if (lines := list(each))}


def _compared_stops(scenario: Scenario, real: Recording) -> dict[str, int]:
    if is_racy(scenario):
        return {"write@any": WRITE_SECONDS}
    stops = dict.fromkeys(("reconcile", "schedule"), TAKEOVER_SECONDS)
    stops["write@any"] = WRITE_SECONDS
    for host in scenario.numbers:
        stops |= {f"{probe}@{host}": WRITE_SECONDS for probe in ("write", "watch")}
        stops[f"cached-list@{host}"] = TAKEOVER_SECONDS
        if real.has_real_balancer:
            stops[f"balancer@{host}"] = TAKEOVER_SECONDS
    return stops


def _stops(run: Recording, name: str) -> list[Gap]:
    probe, _, host = name.partition("@")
    if probe != "balancer":
        return run.probe(name).gaps
    drops = [each.second for each in run.events_matching(f"balancer drops api{host}")]
    returns = [each.second for each in run.events_matching(f"balancer takes back api{host}$")]
    return [Gap(drop, min([t for t in returns if t > drop] or [run.seconds])) for drop in drops]


def _compare_stops(
    real: list[Gap], model: list[Gap], tolerance: int, repairs: list[float], end: int
) -> Iterator[str]:
    recoveries = [
        Gap(repair, _start_of_recovery(repair, model) + RECOVERY_SECONDS)
        for repair in repairs
        if any(gap.start <= repair <= gap.end + tolerance for gap in [*model, *real])
    ]
    for where, stops, others in (
        ("really", real, [*model, *recoveries]),
        ("in the model", model, real),
    ):
        for stop in stops:
            compared = Gap(stop.start, min(stop.end, end - 1))
            # Probes are a second apart, which widens each stop.
            if (alone := _longest_part_outside(compared, others)) > tolerance + 1:
                yield f"stops from {stop.start:g} to {stop.end:g} s, {alone:.0f} s only {where}"


def _start_of_recovery(repair: float, model: Iterable[Gap]) -> float:
    """After a long outage, a recovery waits for the end of a back-off, which the model has too."""
    for stop in model:
        if stop.start + LONG_OUTAGE_SECONDS < repair <= stop.end:
            return stop.end
    return repair


def _longest_part_outside(stop: Gap, others: Iterable[Gap]) -> float:
    longest, reached = 0.0, stop.start
    for other in [*sorted(others), Gap(stop.end, stop.end)]:
        longest = max(longest, min(other.start, stop.end) - reached)
        reached = max(reached, other.end)
    return longest


def _compare_exits(component: str, real: Recording, model: Recording, racy: bool) -> Iterator[str]:
    holder = getattr(real.before, component)
    really, simulated = (
        next((each.second for each in run.events_matching(f"^{component}{holder} exits")), None)
        for run in (real, model)
    )
    if really is not None and really > model.seconds:
        return
    if really is None and simulated is not None and not racy:
        yield f"the {component} loses its Lease only in the model"
    elif really is not None and simulated is None:
        yield f"the {component} loses its Lease only really"
    elif really and simulated and not racy and not -3 <= really - simulated <= 7:
        # A real holder may wait 5 s more, in a last attempt to release its Lease.
        yield f"the {component} exits at {simulated:g} s in the model, and really at {really:g} s"


def _errors(run: Recording, until: int, least: int = 1) -> set[str]:
    counts = dict.fromkeys(_ERRORS.values(), 0)
    for name, probe in run.probes.items():
        for outcome, failure in probe.failures.items():
            error = next((error for text, error in _ERRORS.items() if text in outcome), None)
            is_compared = re.fullmatch(r"write@\d|cached-list@\d", name)
            if error and is_compared and failure.first_sent + failure.median_wait < until:
                counts[error] += failure.requests
    return {error for error, count in counts.items() if count >= least}


def _compare_errors(real: Recording, model: Recording) -> Iterator[str]:
    for error in sorted(_errors(real, model.seconds, RARE_REQUESTS) - _errors(model, real.seconds)):
        yield f"requests get {error} only really"
    for error in sorted(_errors(model, real.seconds, RARE_REQUESTS) - _errors(real, real.seconds)):
        yield f"requests get {error} only in the model"


def _answers(run: Recording) -> Iterator[str]:
    for call in run.etcdctl_calls():
        yield call.error or " ".join(sorted(set(re.findall(r"alarm:(\w+)", call.answer)))) or "ok"
    for event in run.events_matching("^(a delete|/livez) gets"):
        yield event.text.partition(": ")[2][:3]
    for event in run.events_matching(r"^at revision \d+, api"):
        # A real view may be a write or two behind.
        views = re.findall(r"(\d+) ghosts, (\d+) missing", event.text)
        yield " ".join(
            "stale" if int(ghosts) + int(missing) > 3 else "right" for ghosts, missing in views
        )
    if run.acknowledged_but_lost:
        yield "acknowledged writes are lost"


def _compare_answers(real: Recording, model: Recording) -> Iterator[str]:
    really, simulated = list(_answers(real)), list(_answers(model))
    if len(really) != len(simulated):
        yield f"the answers are {simulated} in the model, and really {really}"
        return
    for number, (one, other) in enumerate(zip(really, simulated, strict=True), 1):
        if one != other:
            yield f"answer {number} is {other!r} in the model, and really {one!r}"
