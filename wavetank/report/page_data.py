"""Builds the JSON data for a trace's HTML page: lanes, steps, messages and the violation.

The page recomputes nothing. Each distinct line of text is stored once, in ``facts``. A step holds
the line numbers for the lanes that it changed.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Any

from attrs import evolve, frozen

from wavetank.defects.bank import put_back
from wavetank.extensions import invariants_for
from wavetank.invariants.plurals import format_count
from wavetank.model.world import Action, Transition
from wavetank.report.message_tracking import MessageTracker, TrackedMessage
from wavetank.report.relevance import MAX_LANES_UNFILTERED, Relevance, order_lanes
from wavetank.report.settings import describe_config
from wavetank.report.terminal import describe_cycle
from wavetank.runs.calm import CalmResult
from wavetank.runs.run import state_after
from wavetank.traces.drift import DriftDetector
from wavetank.traces.replay import ReplayStep, defect_of, replay, replay_steps
from wavetank.traces.trace import Trace
from wavetank.views import scene_of
from wavetank.views.scene import Arrow, Card, Fact, Lane
from wavetank.worlds import layer_named

VERDICT_TEXT = {
    "violated": "is broken",
    "livelock": "is not reached, and the state repeats",
    "not_reached": "is not reached within its bound",
    "held": "held all the time",
}
"""Display text for each trace verdict."""


def build_page_data(trace: Trace) -> dict[str, Any]:
    """Replay ``trace`` with its defect injected and return all the data for its page."""
    defect = defect_of(trace)
    with put_back(defect):
        builder = _PageDataBuilder(trace)
        for moment in replay_steps(trace):
            builder.add(moment)
    known = {inv.name: inv for inv in invariants_for(layer_named(trace.layer), None)}
    invariant = known.get(trace.invariant)
    return {
        "layer": trace.layer,
        "invariant": trace.invariant,
        "says": "" if invariant is None else invariant.doc,
        "source": "" if invariant is None else invariant.source,
        "verdict": VERDICT_TEXT[trace.verdict],
        "length": builder.length(),
        "evidence": list(trace.evidence),
        "defect": None
        if defect is None
        else {"id": defect.id, "name": defect.name, "title": defect.title, "source": defect.source},
        "settings": [list(pair) for pair in describe_config(trace.config)],
        "about": _provenance_rows(trace),
        "warning": _drift_warning(trace, builder),
        **builder.data(),
    }


def _provenance_rows(trace: Trace) -> list[list[str]]:
    about = [["world", trace.layer]]
    if trace.manifests:
        about.append(["made from", ", ".join(trace.manifests)])
    if trace.driver:
        about.append(["found by", describe_driver(trace.driver)])
    if trace.seed is not None:
        about.append(["seed", str(trace.seed)])
    about.extend([f"made by {name}", version] for name, version in sorted(trace.made_by.items()))
    return about


REBASED = "rebase of "


def describe_driver(driver: str) -> str:
    """Describe the driver that produced a trace, such as ``random walk, rebased twice``."""
    rebases = 0
    while driver.startswith(REBASED):
        driver, rebases = driver.removeprefix(REBASED), rebases + 1
    times = {0: "", 1: ", rebased", 2: ", rebased twice"}.get(rebases, f", rebased {rebases} times")
    return driver + times


def _drift_warning(trace: Trace, builder: _PageDataBuilder) -> str:
    """Return a warning if the current model no longer reproduces the saved trace, else ""."""
    if builder.is_broken:
        drifted = _find_drift(trace, builder.worlds)
        if drifted is None:
            return ""
        return f"The model has changed: from step {drifted} on the states differ from the saved."
    outcome = replay(trace)
    if outcome.outcome == "not_enabled":
        return (
            f"Step {outcome.step} is not possible in the model of today: {outcome.why}. "
            "The page ends before it."
        )
    return f"With the model of today the trace ends otherwise: {outcome.why}."


def _find_drift(trace: Trace, states: Sequence[Any]) -> int | None:
    """Return a step from which the states differ from the saved ones; None if the last matches.

    Hashing every state would cost more than the rest of the page, so only the last state is
    compared. If it differs, the step is found by bisection.
    """
    detector = DriftDetector(trace)
    if not detector.differs(len(states) - 1, states[-1]):
        return None
    same, differs = -1, len(states) - 1
    while differs - same > 1:
        middle = (same + differs) // 2
        if not detector.differs(middle, states[middle]):
            same = middle
        else:
            differs = middle
    return differs


class _FactTable:
    """A table of distinct text lines, each referenced by its index."""

    def __init__(self, relevance: Relevance) -> None:
        self._relevance = relevance
        self._numbers: dict[Fact, int] = {}
        self.rows: list[list[Any]] = []

    def number(self, fact: Fact) -> int:
        """Return the fact's index, adding the fact if it is new."""
        number = self._numbers.get(fact)
        if number is None:
            number = self._numbers[fact] = len(self.rows)
            named = self._relevance.of_fact(fact)
            fact = evolve(fact, text=self._relevance.text_of(fact))
            brief = [fact.brief_label or fact.label, fact.brief or fact.words]
            entries = None if fact.entries is None else list(fact.entries)
            self.rows.append([fact.label, fact.text, entries, *brief, int(fact.minor), int(named)])
        return number


LAST_ROUNDS_SHOWN = 3
"""The number of rounds shown step by step before a liveness bound was reached."""

MAX_SUBSTEPS_SHOWN = 40
"""Maximum number of substeps of one compound action that are listed individually."""


@frozen
class _Phase:
    """The part of a counterexample that a step is in: the trace, or the fair rounds after it.

    - ``name``: ``trace``, ``calm`` or ``cycle``.
    - ``where``: the step's position, as display text.
    """

    name: str
    where: str


class _PageDataBuilder:
    """Collects the steps of one counterexample and their effect on each lane."""

    def __init__(self, trace: Trace) -> None:
        self.layer = layer_named(trace.layer)
        self.scene = scene_of(trace.layer)
        self.world: Any = self.layer.start(trace.config)
        self.relevance = Relevance(trace.evidence)
        self.facts = _FactTable(self.relevance)
        self.lanes: dict[Lane, int] = {}
        self.hidden: set[Lane] = set()
        self.shown: dict[Lane, Card] = {}
        self.busy: set[Lane] = set()
        self.start = self._changed(self.scene.cards(self.world))
        self.steps: list[dict[str, Any]] = []
        self.acted: list[str] = []
        self.flights = MessageTracker(self.scene.in_flight, self.world)
        self.own_steps = len(trace.actions)
        self.worlds = [self.world]
        self.is_broken = False
        self.calm: CalmResult[Any] | None = None

    def length(self) -> str:
        """Describe the length of the counterexample in steps and fair rounds."""
        text = format_count(self.own_steps, "step")
        if self.calm is None:
            return text
        rounds = format_count(self.calm.rounds, "fair round")
        text += f", then {rounds} without faults ({format_count(len(self.calm.actions), 'step')})"
        if self.calm.cycle:
            text += f"; {describe_cycle(self.calm)}"
        return text

    def add(self, moment: ReplayStep | CalmResult[Any]) -> None:
        """Add the next step, or the final calm phase."""
        self.is_broken = self.is_broken or bool(moment.findings)
        if isinstance(moment, ReplayStep):
            self.worlds.append(
                state_after(self.layer, moment.before, moment.action)
                if moment.findings
                else moment.transition.world
            )
            phase = _Phase("trace", f"step {moment.number} of {self.own_steps}")
            self.acted.extend(self.scene.actors(moment.action))
            self._step(phase, moment.action, moment.small, broken=bool(moment.findings))
        else:
            self._calm(moment)

    def _calm(self, verdict: CalmResult[Any]) -> None:
        """Add the fair rounds: the repeating or final ones step by step, earlier ones as one
        row.
        """
        self.calm = verdict
        shown = verdict.cycle or LAST_ROUNDS_SHOWN
        first = max(verdict.rounds - shown, 0) if verdict.findings else verdict.rounds
        ends = (0, *verdict.round_ends)
        before = ends[min(first, len(ends) - 1)]
        if before:
            world = self.world
            for action in verdict.actions[:before]:
                world = self.layer.step(world, action).world
            summary = (
                f"the faults end: {format_count(first, 'fair round')}, "
                f"{format_count(before, 'step')}"
            )
            where = "fair round 1" if first == 1 else f"fair rounds 1 to {first}"
            self._row(_Phase("calm", where), summary, "calm", world)
            self.flights.follow(len(self.steps), world, None)
        for number in range(first, len(ends) - 1):
            name = "cycle" if verdict.cycle else "calm"
            phase = _Phase(name, f"fair round {number + 1} of {verdict.rounds}")
            for action in verdict.actions[ends[number] : ends[number + 1]]:
                small = tuple(self.layer.transitions(self.world, action))
                self._step(phase, action, small, broken=False)
        if verdict.findings and self.steps:
            self.steps[-1]["broken"] = True

    def _step(
        self,
        phase: _Phase,
        action: Action,
        small: Sequence[tuple[Action, Transition[Any]]],
        *,
        broken: bool,
    ) -> None:
        """Add one action and the substeps that it expands to."""
        is_plain = len(small) == 1 and small[0][0] == action
        moved = self.scene.arrow(self.world, action) if is_plain else None
        number = len(self.steps) + 1
        world = self.world
        seen: list[list[str]] = []
        is_short = 1 < len(small) <= MAX_SUBSTEPS_SHOWN
        if len(small) > MAX_SUBSTEPS_SHOWN:
            seen.append(["small", format_count(len(small), "small step")])
        for each, transition in small:
            if is_short:
                seen.append(["small", self.scene.told(world, each)])
            sentences = filter(None, map(self.scene.said, transition.observed))
            seen.extend(["seen", sentence] for sentence in sentences)
            self.flights.follow(number, transition.world, self.scene.arrow(world, each))
            world = transition.world
        if not is_plain:
            self.flights.forget_within(number)
        kind = action.kind()
        self._row(phase, action.sentence(), kind, world, seen=seen, moved=moved, broken=broken)

    def _row(
        self,
        phase: _Phase,
        say: str,
        kind: str,
        world: Any,
        *,
        seen: Sequence[list[str]] = (),
        moved: Arrow | None = None,
        broken: bool = False,
    ) -> None:
        now = self._changed(self.scene.cards(world))
        self.world = world
        self.steps.append(
            {
                "say": say,
                "kind": kind,
                "phase": phase.name,
                "where": phase.where,
                "seen": list(_collapse_repeats(seen)),
                "moved": None if moved is None else moved.message,
                "broken": broken,
                "now": now,
            }
        )

    def _changed(self, cards: tuple[Card, ...]) -> dict[str, Any]:
        """Return the new content of each lane that changed, keyed by lane index."""
        changed: dict[str, Any] = {}
        removed = dict(self.shown)
        for card in cards:
            number = self.lanes.setdefault(card.lane, len(self.lanes))
            if not card.drawn:
                self.hidden.add(card.lane)
            before = removed.pop(card.lane, None)
            if before is not None and _visible_content(before) != _visible_content(card):
                self.busy.add(card.lane)
            if before != card:
                facts = [self.facts.number(fact) for fact in card.facts]
                changed[str(number)] = [card.standing.value, facts]
                self.shown[card.lane] = card
        for lane in removed:
            self.busy.add(lane)
            changed[str(self.lanes[lane])] = ["", []]
            del self.shown[lane]
        return changed

    def data(self) -> dict[str, Any]:
        """Return the lanes, facts, steps and messages."""
        lanes = list(self.lanes)
        links = {end for each in self.flights for end in (each.arrow.source, each.arrow.target)}
        named = {lane.identity for lane in lanes if self._is_named(lane)}
        order = order_lanes(lanes, named, self.acted)
        touched = {*named, *links, *self.acted, *(lane.identity for lane in self.busy)}
        many = len(lanes) > MAX_LANES_UNFILTERED
        drawn = [
            at
            for at in order
            if lanes[at] not in self.hidden and (lanes[at].identity in touched or not many)
        ]
        return {
            "legend": self.scene.legend,
            "lanes": [[lane.title, int(lane.identity in named)] for lane in lanes],
            "order": order,
            "drawn": drawn,
            "facts": self.facts.rows,
            "start": self.start,
            "steps": self.steps,
            "flights": list(self._flights()),
        }

    def _is_named(self, lane: Lane) -> bool:
        if self.calm is None and self.acted and lane.identity == self.acted[-1]:
            return True
        card = self.shown.get(lane)
        facts = () if card is None else card.facts
        return self.relevance.of_lane(lane) or any(map(self.relevance.of_fact, facts))

    def _flights(self) -> Iterator[list[Any]]:
        """Yield [from, to, message, word, sent, ended, fate] per message, with lanes as indexes."""
        numbers = {lane.identity: number for lane, number in self.lanes.items()}
        for flight in self.flights:
            if {flight.arrow.source, flight.arrow.target} <= numbers.keys():
                yield _encode_message(flight, numbers)


def _collapse_repeats(seen: Sequence[list[str]]) -> Iterator[list[str]]:
    """Collapse consecutive identical lines into one with a count."""
    for (kind, text), run in groupby(seen):
        times = len(list(run))
        yield [kind, text if times == 1 else f"{text} ({times} times)"]


def _visible_content(card: Card) -> tuple[Any, ...]:
    """Return the parts of a card that the chart shows."""
    return card.standing, tuple(fact for fact in card.facts if not fact.minor)


def _encode_message(flight: TrackedMessage, numbers: dict[str, int]) -> list[Any]:
    arrow = flight.arrow
    return [
        numbers[arrow.source],
        numbers[arrow.target],
        arrow.message,
        arrow.word,
        flight.sent,
        flight.ended,
        flight.fate.value,
    ]
