"""The back-off of watches as the cause of a missed deadline."""

from __future__ import annotations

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
    history: History, found: Explanation | None, seconds: int
) -> Explanation | None:
    """Name the latest back-off within the last ``seconds``, in which a check has waited in vain.

    It is the main cause if it lasts, and the workloads have no problem of their own. For a check
    without a deadline, it is mentioned only in that case.
    """
    causes = _explain_latest_back_off(history, history.plane.clock - seconds)
    if not causes:
        return found
    if found is None or found.circumstances:
        return Explanation("the cluster has not yet recovered", causes)
    is_pending = any(processes_in_watch_back_off(history.plane))
    is_main = is_pending and all(awaits_control_plane(history.plane, e) for e in found.causes)
    if is_main and seconds:
        return evolve(found, causes=(*causes, *found.causes))
    return evolve(found, past=(*found.past, *causes)) if is_main or seconds else found


def _explain_latest_back_off(history: History, since: int) -> tuple[Cause, ...]:
    earlier = [then for then, seconds in history.periods() if then.plane.clock + seconds > since]
    for then in (history, *reversed(earlier)):
        names = list(processes_in_watch_back_off(then.plane))
        if names and (obstacle := watch_back_off_obstacle(then.plane, names[0])):
            components = by_importance([component_name_of(each) for each in names])
            causes = explain_by_sentence(then, evolve(obstacle, components=components))
            return tuple(dated(causes, then, history))
    return ()
