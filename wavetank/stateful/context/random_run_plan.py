"""How many random runs follow the timelines of a test, and on which part of the cluster."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from attrs import define

from wavetank.core.output.brief import detail
from wavetank.stateful.passes.statistics import MachineTotals

SHARE_AFTER_TIMELINES = 0.2
"""The share of the default ``max_examples`` that an application's test runs after its timelines."""

SHARE_AFTER_CLIMB = 0.1
"""The share after the guided search (``engine/climb.py``), which does what random runs would."""

SHARE_WITH_RULES = 0.75
"""The share after the guided search, if the random runs try further calls of rules."""

MAX_PODS_FOR_ALL_RUNS = 20
"""Pods above which there are fewer random runs of the whole cluster, in proportion."""

LIBRARY_WORK_IN_RANDOM_RUNS = 4_000
"""By default, the work of client libraries after which there are no further random runs."""


@define
class RandomRunPlan:
    """The random runs of one test.

    - ``slice``: the text of the slice that they are on, or "" for the whole cluster.
    - ``whole_cluster_share``: the share of ``max_examples`` that runs of the whole cluster get.
    - ``default_share``: the share that they get of the default ``max_examples``.
    - ``wants_sequences``: whether the present ones are sequences of the user's rules.
    - ``library_work``: the work of client libraries in the first procedure call that had any.
    - ``is_released``: whether the timelines have ended.
    """

    slice: str = ""
    whole_cluster_share: float = 1.0
    default_share: float = 1.0
    wants_sequences: bool = False
    library_work: int = 0
    is_released: bool = False
    _has_left_slice: bool = False

    def note_library_work(self, work: int) -> None:
        """Record what the libraries have computed in a call of a procedure."""
        self.library_work = self.library_work or work

    def share_of_default(self, runs: int) -> float:
        """Return the share of the default number of runs that the test makes."""
        affordable = LIBRARY_WORK_IN_RANDOM_RUNS / max(self.library_work, 1)
        return min(self.default_share, affordable / runs)

    def follow_timelines(self, totals: MachineTotals, *, checks_alike: bool) -> None:
        """Make fewer runs, and keep them on the slice, if they check only what timelines do."""
        self.whole_cluster_share = min(MAX_PODS_FOR_ALL_RUNS / max(totals.reducible_pods, 1), 1)
        if totals.scope is None or not checks_alike:
            return
        if totals.passed_slice is not None:
            self.slice = totals.passed_slice.to_text()
        if not _leaves_calls_to_random_runs(totals):
            self.default_share = SHARE_AFTER_CLIMB if totals.climbed else SHARE_AFTER_TIMELINES
        elif totals.climbed:
            self.default_share = SHARE_WITH_RULES

    @contextmanager
    def making(self, slice_text: str, *, sequences: bool = False) -> Iterator[None]:
        """Put the runs of the block on this slice, and make them ``sequences`` or not."""
        planned = self.slice
        self.slice = slice_text
        self.wants_sequences = sequences
        try:
            yield
        finally:
            self.slice = planned
            self.wants_sequences = False

    def use_whole_cluster(self) -> None:
        """Put all later runs on the whole cluster."""
        self.slice = ""

    def leave_slice(self) -> None:
        """Continue on the whole cluster, since a run has needed it."""
        self.use_whole_cluster()
        self._has_left_slice = True

    def release(self) -> None:
        """Record that the timelines have ended, so that the plan is final."""
        self.is_released = True

    def describe(self) -> Iterator[str]:
        """Yield a line if the runs have begun on a slice."""
        if self._has_left_slice:
            yield detail("a random run left the slice, so later ones used all workloads")
        elif self.slice:
            yield detail("the random runs were on that slice too")


def _leaves_calls_to_random_runs(totals: MachineTotals) -> bool:
    # Timelines try few arguments of the user's rules, and only short sequences of calls.
    if not totals.user_code.calls:
        return False
    has_one_choice = totals.timelines is not None and len(totals.timelines.singles) == 1
    are_called_once = all(each.is_procedure for each in totals.facts.rule_options.values())
    has_untried_calls = bool(totals.user_code.sampled or totals.unplayed)
    return has_untried_calls or not (has_one_choice or are_called_once)
