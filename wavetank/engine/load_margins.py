"""Finds the highest load under which the claims survive each kind of disturbance.

Each kind is bisected, so a failure is taken to persist at every higher load. All kinds share the
timelines that are played at one load.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator
from functools import cache, partial
from typing import Any

from attrs import evolve

from wavetank.engine.client import Client, Play
from wavetank.engine.progress import show_progress
from wavetank.engine.timelines import new_timeline_search, outcome_of
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.cluster.load import loaded_workloads
from wavetank.model.interface import Action
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.search.timelines.target import TimelineTarget
from wavetank.search.timelines.timeline import RuleChoice, Timeline
from wavetank.search.timelines.visits import SearchStage

PERCENTAGES = range(110, 510, 10)
"""The loads that are tried, as percentages of the declared one."""

UNDISTURBED = ""

_TITLES = {
    "crash_node": "a node crash",
    "cut_node": "a node partition",
    "lose_zone": "the loss of a zone",
    "container_crashes": "a container crash",
    "lose_readiness": "an unready pod",
    "drain": "a drain",
    "roll_out": "a rollout",
    "rollout_restart": "a rolling restart",
    "delete_pod": "a pod's deletion",
}
"""The usual disturbances in words. Any other has its name."""


def describe_load_margins(client: Client[Any]) -> Iterator[str]:
    """Yield a line for each kind of single disturbance, if a workload has a load."""
    survey = _Survey(client)
    survey.failing_kinds(LUCKIEST)
    if not survey.has_load:
        return
    main = (LUCKIEST, *client.setups.space.alternatives())

    @cache
    def failing_under(assumptions: Assumptions, percent: int) -> set[str]:
        show_progress(partial("at {:g} times the load".format, percent / 100))
        return survey.failing_kinds(evolve(assumptions, load_percent=percent))

    def fails(kind: str, percent: int) -> bool:
        return any({kind, UNDISTURBED} & failing_under(each, percent) for each in main)

    for kind in list(survey.kinds):
        index = bisect_left(PERCENTAGES, True, key=partial(fails, kind))
        what = f"survives {kind}" if kind else "holds without a disturbance"
        if index == len(PERCENTAGES):
            yield f"{what} even at {PERCENTAGES[-1] / 100:g} times today's load"
        elif index:
            yield f"{what} up to {PERCENTAGES[index - 1] / 100:g} times today's load"
        else:
            yield f"{what} at today's load, but not at {PERCENTAGES[0] / 100:g} times that"
    if survey.is_cut_short:
        yield "these loads may be too high: the step limit left some single disturbances unplayed"


class _Survey:
    """Plays single disturbances, and goes on after a failure.

    ``kinds`` are those that were played, and ``has_load`` says whether any run ended with a load.
    """

    def __init__(self, client: Client[Any]) -> None:
        self._client = client
        self.kinds = {UNDISTURBED: None}
        self.has_load = self.is_cut_short = False

    def failing_kinds(self, assumptions: Assumptions) -> set[str]:
        """Return the kinds of disturbance that fail under the assumptions."""
        if not self._client.setups.can_start(assumptions):
            return {UNDISTURBED}
        search = new_timeline_search(self._client, assumptions, only_singles=True)
        failing = set()
        for play in search:
            outcome = outcome_of(self._client, search, partial(self._play, play))
            self.kinds[kind := self._kind_of(search.timeline)] = None
            if outcome.failing_timeline is not None:
                failing.add(kind)
        self.is_cut_short |= bool(search.coverage().left[SearchStage.SINGLES])
        return failing

    def _play(self, play: Play, target: TimelineTarget) -> None:
        play(target)
        self.has_load |= any(loaded_workloads(control_plane_of(target.run.state)))

    def _kind_of(self, timeline: Timeline) -> str:
        for _, disturbance in timeline.disturbances:
            if isinstance(disturbance, RuleChoice):
                return f"{disturbance.rule}()"
            if isinstance(disturbance, Action):
                name = self._client.setups.under().start.model.name_of(disturbance)
                return _TITLES.get(name, name)
        return UNDISTURBED
