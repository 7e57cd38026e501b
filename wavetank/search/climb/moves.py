"""Plays a timeline of the climb, which adds one disturbance to another that has been measured.

A move names its place and its target by rank, not by step or by name. It therefore keeps its
meaning when a duration or the placement changes.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from itertools import islice, pairwise

from attrs import define, field, frozen

from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.feasibility import ZONE_LABEL
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.programs import OfProgram
from wavetank.search.climb.nearness import Measure, Meter, Scores, is_deadline
from wavetank.search.timelines.disturbances import possible_disturbances
from wavetank.search.timelines.injection_points import InjectionPoints, InjectionPriority
from wavetank.search.timelines.leader_targets import leader_rank
from wavetank.search.timelines.playback import (
    advance_to_point,
    apply_disturbance,
    play_disturbances,
    settle_and_recovery_steps,
)
from wavetank.search.timelines.target import TimelineTarget
from wavetank.search.timelines.timeline import (
    Disturbance,
    HealFaults,
    RuleChoice,
    SchedulePoint,
    Timeline,
)

HEAL = "heal the faults"
"""The kind of move that ends the faults early. The others are named after their rules."""

WAIT = "wait"
"""The kind of move that disturbs nothing, and prolongs a run whose CronJobs fill a quota."""


@frozen
class Move:
    """A disturbance of one ``kind``, at one of the places where a ``measure`` is greatest.

    ``place`` and ``target`` are ranks, which count from the most promising.
    """

    measure: str
    place: int
    kind: str
    target: int


@frozen
class Place:
    """An idle ``point`` of a run, with its ``scores`` and its ``rank`` in the earlier search."""

    point: SchedulePoint
    scores: Scores
    rank: InjectionPriority


@define(eq=False)
class Measured:
    """A ``timeline`` that ``moves`` have made, and what has followed its last disturbance.

    - ``nearest``: its greatest scores, or None if it was not possible or repeats another.
    - ``places``, ``kinds``: where it can be disturbed further, and how.
    - ``targets``: the number of disturbances of a kind at a point, once they have been listed.
    - ``extended``: the disturbances that have been added to it.
    - ``same_as``: the earlier timeline that it repeats.
    """

    timeline: Timeline
    moves: tuple[Move, ...]
    nearest: Scores | None = None
    places: list[Place] = field(factory=list)
    kinds: list[str] = field(factory=list)
    targets: dict[tuple[SchedulePoint, str], int] = field(factory=dict)
    extended: dict[tuple[SchedulePoint, Disturbance], Measured] = field(factory=dict)
    same_as: Measured | None = None

    @property
    def size(self) -> int:
        """The number of its disturbances."""
        return sum(each.kind not in (HEAL, WAIT) for each in self.moves)

    @property
    def kinds_of_moves(self) -> tuple[str, ...]:
        return tuple(each.kind for each in self.moves)

    def point_of(self, move: Move) -> SchedulePoint | None:
        """Return where a move happens after this timeline, or None if it is not possible.

        Of places with equal values the earliest is first, so that two outages overlap the longest.
        """
        if move.place >= len(self.places) or move.kind not in self.kinds:
            return None
        others = sorted(self.places, key=lambda each: each.rank)
        scored = [each for each in others if move.measure in each.scores]
        scored.sort(key=lambda each: each.scores[move.measure][0], reverse=True)
        others = [each for each in others if move.measure not in each.scores]
        point = (*scored, *others)[move.place].point
        return (
            point if move.target < self.targets.get((point, move.kind), move.target + 1) else None
        )


class MovePlayer:
    """Plays the timelines of one climb, and remembers the ``calls`` of rules that they reveal."""

    def __init__(self, measures: tuple[Measure, ...], max_disturbances: int) -> None:
        self._measures = measures
        self._max_disturbances = max_disturbances
        self._calls: dict[RuleChoice, None] = {}

    def play(self, subject: TimelineTarget, parent: Measured | None, played: Measured) -> None:
        """Make the last move of ``played`` after the ``parent``, and measure what follows."""
        meter = Meter(subject, self._measures)
        subject.check_only_claims()
        if not play_disturbances(subject, played.timeline):
            return
        if parent is not None and not self._disturb(subject, parent, played):
            return
        played.kinds = self._kinds(subject, played.size)
        played.places = _play_out(subject, meter)
        is_filling = subject.schedule.was_cut_short and Measure.USED_QUOTA in meter.nearest
        if is_filling and not played.size:
            played.kinds.append(WAIT)
        subject.finish(False)
        played.nearest = meter.nearest

    def _disturb(self, subject: TimelineTarget, parent: Measured, played: Measured) -> bool:
        move = played.moves[-1]
        point = parent.point_of(move)
        assert point is not None
        advance_to_point(subject, point)
        choices = self._choices(subject, move)
        parent.targets[point, move.kind] = len(choices)
        if move.target >= len(choices):
            return False
        chosen = choices[move.target]
        if (first := parent.extended.setdefault((point, chosen), played)) is not played:
            played.same_as = None if first.nearest is None else first
            return False
        played.timeline = played.timeline.then(point, chosen)
        revealed = apply_disturbance(subject, chosen)
        calls = [each for each in revealed or () if isinstance(each, RuleChoice)]
        self._calls |= dict.fromkeys(calls)
        parent.targets[point, move.kind] += len(calls)
        return revealed is not None and not subject.is_abandoned

    def _kinds(self, subject: TimelineTarget, size: int) -> list[str]:
        kinds = [HEAL] if subject.schedule.outages.held else []
        if size >= self._max_disturbances or not subject.may_be_disturbed():
            return kinds
        # A fault of one request has no place in an idle cluster.
        rows = (each for each in subject.rules if not issubclass(each.action, OfProgram))
        names = [each.name for each in rows if each.allowed(subject.run.state)]
        return [*(_kind_of(each) for each in subject.rule_choices()), *names, *kinds]

    def _choices(self, subject: TimelineTarget, move: Move) -> Sequence[Disturbance]:
        if move.kind == WAIT:  # there is nothing to heal, but the run plays out again
            return [HealFaults()]
        if move.kind == HEAL:
            return [HealFaults()] if subject.schedule.outages.held else []
        if rows := [each for each in subject.rules if each.name == move.kind]:
            actions = subject.select(possible_disturbances(rows, subject.run.state))
            plane = control_plane_of(subject.run.state)
            harm = _harm_by_target(plane, is_deadline(move.measure))
            by_leaders = leader_rank(plane)
            return sorted(actions, key=lambda each: (-harm[_target_of(each)], by_leaders(each)))
        calls = dict.fromkeys((*subject.rule_choices(), *self._calls))
        return [each for each in calls if _kind_of(each) == move.kind]


def _kind_of(call: RuleChoice) -> str:
    return f"call {call.rule}"


def _target_of(action: object) -> str:
    names = (getattr(action, each, None) for each in ("pod", "node", "zone"))
    return next((each for each in names if isinstance(each, str)), "")


def _harm_by_target(plane: ControlPlane, prefers_starting: bool) -> Counter[str]:
    """Count the pods that a disturbance of each pod, node and zone hits.

    The loss of a pod that is starting prolongs an outage, and that of a ready one widens it.
    """
    zones = {e.metadata.name: e.metadata.labels.get(ZONE_LABEL) for e in plane.objects("Node")}
    harm: Counter[str] = Counter()
    for pod in plane.objects(Pod):
        if not is_deleting(pod) and not is_terminal(pod):
            weight = 3 if pod.status.ready != prefers_starting else 1
            for name in filter(
                None, (key_of(pod), pod.spec.node_name, zones.get(pod.spec.node_name))
            ):
                harm[name] += weight
    return harm


def _play_out(subject: TimelineTarget, meter: Meter) -> list[Place]:
    """Play the rest of a timeline, and return its idle places."""
    points = InjectionPoints(subject)
    scores: dict[SchedulePoint, Scores] = {}
    for number, action in enumerate(settle_and_recovery_steps(subject, points)):
        if isinstance(action, PassTime):
            before, after = meter.observe_wait(action.seconds)
            scores[SchedulePoint(number)] = before
            scores[SchedulePoint(number, is_early=True)] = after
        points.take(action)
    ranks = {point: rank for point, rank in points.ranks.items() if rank < InjectionPriority.BUSY}
    # The first wait stands for the start, even after work that changes nothing, such as etcd's.
    for point in islice(scores, 1):
        ranks.setdefault(point, InjectionPriority.MAIN)
    # A container that begins to listen changes no object, but may end an outage.
    for (point, now), (_, later) in pairwise(scores.items()):
        if point.is_early and any(name not in later or later[name] < now[name] for name in now):
            ranks.setdefault(point, InjectionPriority.TIMER)
    # A failover ends an outage, but a fault of the successor at that moment continues it.
    for (_, before), (point, now) in pairwise(list(scores.items())):
        if point in points.failovers:
            scores[point] = before | now
    return [Place(point, each, ranks[point]) for point, each in scores.items() if point in ranks]
