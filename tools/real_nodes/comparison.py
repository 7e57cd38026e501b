"""Compare a real timeline with the model's.

- **Requests:** whether any failed, and for how long in all.
- **Events:** each pod and node has the same ones, in the same order. Those of one simulated second
  have no order.
- **Times:** real latencies add up, so an event is on time if it lags behind the model about as much
  as an earlier event that may have caused it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from itertools import combinations, permutations, zip_longest
from typing import NamedTuple

from tools.real_nodes.scenario import Scenario
from tools.real_nodes.timeline import Event, History, Timeline

TOLERANCE = 3.0
"""The seconds by which one event may be late or early. The kubelet polls its runtime each second,
and the model rounds to whole seconds."""

NODE_TOLERANCE = 20.0
"""The same for a node's condition. Its last heartbeat is up to 10 seconds old, and the controller
may take 5 seconds to notice that one, and 5 to notice that no other has come."""

BOOT_SECONDS = 10.0
"""How long a real node may take to start its programs. In the model, they are running at once."""

ORDER_TOLERANCE = 1.0
"""Real events that are closer have no order, because they reach the recorder by different paths."""

_CAUSED_BY_OTHER_PODS = ("created", "terminating")

_Occurrence = tuple[str, int]
"""What happened, and how often it had happened to the same pod or node before."""


class _Pair(NamedTuple):
    """The same event in both timelines. ``subject`` numbers its pod or node."""

    subject: int
    role: str
    what: str
    model: float
    real: float

    @property
    def lag(self) -> float:
        return self.real - self.model

    @property
    def is_of_node(self) -> bool:
        return self.role.startswith("node ")


def differences(scenario: Scenario, real: Timeline, model: Timeline) -> set[str]:
    """Name each difference, without figures, so that the name is the same in every recording."""
    matched = list(_match_histories(real, model))
    pairs = [
        _Pair(subject, role, key[0], second, in_real[key])
        for subject, (role, in_real, in_model) in enumerate(matched)
        for key, second in in_model.items()
        if key in in_real
    ]
    pairs.sort(key=lambda pair: (pair.model, not pair.is_of_node, pair.real))
    return {
        *_request_differences(scenario, real, model, pairs),
        *_missing_events(scenario, matched, pairs),
        *_order_differences(pairs),
        *_time_differences(scenario, pairs),
    }


def _request_differences(
    scenario: Scenario, real: Timeline, model: Timeline, pairs: list[_Pair]
) -> Iterator[str]:
    if bool(real.outages) != bool(model.outages):
        yield f"requests fail only {'on real nodes' if real.outages else 'in the model'}"
        return
    in_real, in_model = (sum(e.end - e.start for e in each.outages) for each in (real, model))
    tolerance = TOLERANCE * max(len(model.outages), 1) + 0.1 * in_model
    tolerance += _step_lag(scenario, scenario.seconds)
    if any(pair.is_of_node for pair in pairs):
        tolerance += NODE_TOLERANCE
    if abs(in_real - in_model) > tolerance:
        where = "on real nodes" if in_real > in_model else "in the model"
        yield f"requests fail for longer {where}"


_Times = dict[_Occurrence, float]


def _match_histories(real: Timeline, model: Timeline) -> Iterator[tuple[str, _Times, _Times]]:
    """Pair the pods of each role, so that their events are most alike."""
    for role in sorted({each.role for each in (*real.histories, *model.histories)}):
        reals, models = (
            [_times_of(each) for each in timeline.histories if each.role == role]
            for timeline in (real, model)
        )
        reals += [{}] * (len(models) - len(reals))
        models += [{}] * (len(reals) - len(models))
        distances = [[_distance(a, b) for b in models] for a in reals]
        best = min(
            permutations(range(len(models))),
            key=lambda order: sum(row[i] for row, i in zip(distances, order, strict=True)),
        )
        yield from ((role, each, models[i]) for each, i in zip(reals, best, strict=True))


def _distance(real: _Times, model: _Times) -> float:
    missing = len(real.keys() ^ model.keys())
    return missing * 100 + sum((real[key] - model[key]) ** 2 for key in real if key in model)


def _times_of(history: History) -> _Times:
    times, counts = {}, Counter[str]()
    for second, what in filter(_is_compared, history.events):
        times[what, counts[what]] = second
        counts[what] += 1
    return times


def _is_compared(event: Event) -> bool:
    """The model has no event for SIGTERM. It is recorded for the reader."""
    return event.second >= 0 and not event.what.endswith("SIGTERM")


def _missing_events(
    scenario: Scenario, matched: list[tuple[str, _Times, _Times]], pairs: list[_Pair]
) -> Iterator[str]:
    """Report what only one side has, unless the other's observation may have ended before it."""
    for subject, (role, in_real, in_model) in enumerate(matched):
        own = [pair for pair in pairs if pair.subject == subject]
        lags = [0, *(pair.lag for pair in own or pairs)]
        for where, times, others, delay in (
            ("on real nodes", in_real, in_model, -min(lags)),
            ("in the model", in_model, in_real, max(lags)),
        ):
            for key, second in times.items():
                is_cut_off = second + delay + _tolerance_of(role) > scenario.seconds
                if key not in others and not is_cut_off and not _is_brief_fallback(key, times):
                    yield f"{role}: {key[0]} only {where}"


def _is_brief_fallback(key: _Occurrence, times: _Times) -> bool:
    """The EndpointSlice controller may never see a pod that terminates at once."""
    ends = (second for (what, _), second in times.items() if what == "endpoint unused")
    return key[0] == "endpoint fallback" and any(0 <= e - times[key] <= TOLERANCE for e in ends)


def _order_differences(pairs: list[_Pair]) -> Iterator[str]:
    for first, second in combinations(pairs, 2):
        is_ordered = first.subject == second.subject and first.model < second.model
        if is_ordered and first.real > second.real + ORDER_TOLERANCE:
            yield f"{first.role}: {second.what} precedes {first.what} on real nodes"


def _time_differences(scenario: Scenario, pairs: list[_Pair]) -> Iterator[str]:
    for index, pair in enumerate(pairs):
        lags = [earlier.lag for earlier in pairs[:index] if _may_cause(earlier, pair)]
        if not pair.role.startswith("new ") or pair.what in _CAUSED_BY_OTHER_PODS or not lags:
            lags += [0, _step_lag(scenario, pair.model)]
        tolerance = _tolerance_of(pair.role)
        if pair.lag > max(lags) + tolerance:
            yield f"{pair.role}: {pair.what} later on real nodes"
        elif pair.lag < min(lags) - tolerance:
            yield f"{pair.role}: {pair.what} earlier on real nodes"


def _tolerance_of(role: str) -> float:
    return NODE_TOLERANCE if role.startswith("node ") else TOLERANCE


def _step_lag(scenario: Scenario, second: float) -> float:
    """Return how late a step up to this second may take effect on real nodes."""
    has_booted = any(verb == "boot" and at <= second for at, verb, *_ in scenario.steps)
    return BOOT_SECONDS if has_booted else 0


def _may_cause(earlier: _Pair, later: _Pair) -> bool:
    is_own = earlier.subject == later.subject
    return is_own or earlier.is_of_node or later.what in _CAUSED_BY_OTHER_PODS


def side_by_side(real: Timeline, model: Timeline) -> str:
    """Return a table of the seconds of all compared events."""
    rows: list[tuple[str, ...]] = [("", "real", "model")]
    for role, in_real, in_model in _match_histories(real, model):
        times = in_model | in_real
        for key in sorted(times, key=times.__getitem__):
            rows.append((f"{role}: {key[0]}", *(str(e.get(key, "-")) for e in (in_real, in_model))))
        rows.append(("", "", ""))
    for outages in zip_longest(real.outages, model.outages):
        spans = (f"{e.start} to {e.end} ({e.detail})" if e else "-" for e in outages)
        rows.append(("requests fail", *spans))
    return "\n".join(f"{what:36} {left:44} {right}".rstrip() for what, left, right in rows)
