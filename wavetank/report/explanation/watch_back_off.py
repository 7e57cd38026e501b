"""The back-off of watches as the cause of a missed deadline."""

from __future__ import annotations

from collections.abc import Iterator

from attrs import evolve

from wavetank.model.cluster.control_plane_health import watch_back_off_obstacle
from wavetank.model.cluster.controller_registry import component_name_of
from wavetank.model.cluster.watch_back_off import processes_in_watch_back_off
from wavetank.report.explanation.causes import Cause
from wavetank.report.explanation.control_plane import by_importance, dated, explain_by_sentence
from wavetank.report.explanation.explanation import Explanation
from wavetank.report.explanation.history import History
from wavetank.report.explanation.outages import awaits_control_plane


def with_watch_back_off(
    history: History, found: Explanation | None, seconds: int, end: int
) -> Explanation | None:
    """Name the latest back-off in the ``seconds`` before ``end``, when a check waited in vain.

    It is the main cause if it lasts, and the workloads have no problem of their own. For a check
    without a deadline, it is mentioned only in that case. One that is over is the only cause only
    if it has taken most of the wait.
    """
    periods = list(_periods_in_back_off(history, end - seconds, end))
    is_pending = end == history.plane.clock and any(processes_in_watch_back_off(history.plane))
    if not is_pending and not periods:
        return found
    causes = _explain_back_off(history if is_pending else periods[-1][0], history)
    if found is None or found.circumstances:
        if is_pending or 2 * sum(length for _, length in periods) > seconds:
            return Explanation("the cluster has not yet recovered", causes)
        return found
    is_main = is_pending and all(awaits_control_plane(history.plane, e) for e in found.causes)
    if is_main and seconds:
        return evolve(found, causes=(*causes, *found.causes))
    return evolve(found, past=(*found.past, *causes)) if is_main or seconds else found


def _periods_in_back_off(history: History, start: int, end: int) -> Iterator[tuple[History, int]]:
    """Yield each passing of time in a back-off, with its seconds between ``start`` and ``end``."""
    for then, seconds in history.periods():
        overlap = min(then.plane.clock + seconds, end) - max(then.plane.clock, start)
        if overlap > 0 and any(processes_in_watch_back_off(then.plane)):
            yield then, overlap


def _explain_back_off(then: History, history: History) -> tuple[Cause, ...]:
    names = list(processes_in_watch_back_off(then.plane))
    obstacle = watch_back_off_obstacle(then.plane, names[0])
    assert obstacle is not None
    components = by_importance([component_name_of(each) for each in names])
    causes = explain_by_sentence(then, evolve(obstacle, components=components))
    return tuple(dated(causes, then, history))
