"""What a search has covered, sampled, left out and assumed."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from attrs import define, evolve, field, frozen

from wavetank.core.output.brief import detail, labelled
from wavetank.engine.inside_summary import InsideCoverage
from wavetank.engine.slices import Reduction
from wavetank.invariants.plurals import format_count, join_first
from wavetank.model.grouping import group_by
from wavetank.search.assumptions.durations import STARTUP, short_name
from wavetank.search.timelines.coverage import TimelineCoverage

OTHER_TIMINGS = "other timings"
OTHER_PLACEMENTS = "other placements"
COMBINATIONS = "combinations"
"""What a brief summary calls the sampled runs. Several stages share each phrase."""


@define
class SearchScope:
    """Phrases on what was covered completely, sampled, not tried and assumed.

    - ``is_cut_short``: a higher step limit would cover more.
    - ``largest_set``: the most disturbances in a timeline.
    - ``drawn``: what random runs can draw, such as ``durations and placements``.
    """

    complete: list[str] = field(factory=list)
    sampled: list[str] = field(factory=list)
    not_tried: list[str] = field(factory=list)
    assumed: list[str] = field(factory=list)
    is_cut_short: bool = False
    largest_set: int = 1
    drawn: str = ""

    def describe(self, runs: int, drawn_runs: int) -> Iterator[str]:
        """Yield the lines after that many random runs: one for each kind of run that was played."""
        random = format_count(runs, "random run")
        not_tried = list(self.not_tried)
        if drawn_runs:
            random += f", {drawn_runs:,} with drawn {self.drawn}"
        elif self.drawn:
            not_tried.append(f"random {self.drawn}")
        size = format_count(self.largest_set, "disturbance")
        exception = ", except in random runs" if runs else ""
        not_tried.append(detail(f"more than {size} in one run{exception}"))
        more = ["a higher max_examples tries more"] if self.is_cut_short else []
        yield from (labelled("complete", [each]) for each in self.complete)
        yield from (labelled("sampled", [each]) for each in self.sampled)
        yield detail(labelled("sampled", [random, *more]))
        yield labelled("not tried", not_tried)
        if self.assumed:
            yield labelled("assumed", self.assumed)


@frozen
class Limit:
    """The most ``seconds`` that a ``duration`` may take, and the ``reason`` why more fail.

    - ``workload``: the workload's key, or "" for a duration of the cluster.
    - ``is_exclusive``: the test fails at exactly these seconds too.
    """

    duration: str
    workload: str
    seconds: int
    reason: str
    is_exclusive: bool = False


def describe_limits(limits: Iterable[Limit]) -> Iterator[str]:
    """Yield one line if there are limits. Workloads with the same limit share a phrase."""
    phrases = []
    for limit, same in group_by(limits, lambda each: evolve(each, workload="")).items():
        subject = "endpoint changes arrive"
        if limit.duration == STARTUP:
            names = join_first([short_name(each.workload) for each in same])
            subject = f"{names} starts" if len(same) == 1 else f"each of {names} starts"
        bound = "in under" if limit.is_exclusive else "within"
        phrases.append(f"{subject} {bound} {limit.seconds} s (then {limit.reason})")
    if phrases:
        yield f"holds only if: {'; '.join(phrases)}"


@define(kw_only=True)
class Coverage:
    """What a search has covered, if no timeline has failed.

    - ``timelines``: what was played under the luckiest assumptions.
    - ``scope``: the short summary, if durations or placements were varied.
    - ``assumptions``, ``reduction``, ``lineage``: the lines that say which of those were tried, on
      which part of the cluster, and with which sets of more than two disturbances.
    - ``margins``: the lines that say how near the larger sets were to a failure, on request.
    - ``limits``: the durations beyond which a timeline fails.
    - ``climbed``: the number of variations of the timelines that came nearest to a failure.
    - ``reducible_pods``: the number of pods, if the cluster was large enough for a slice.
    - ``passed_slice``: the slice on which the search ended, if no other workload can affect it.
    - ``failed_only_on_slice``: describes a failure there that the whole cluster did not repeat.
    - ``inside``: what was injected inside the user's rules.
    """

    timelines: TimelineCoverage | None = None
    scope: SearchScope | None = None
    assumptions: tuple[str, ...] = ()
    reduction: tuple[str, ...] = ()
    lineage: tuple[str, ...] = ()
    margins: tuple[str, ...] = ()
    limits: tuple[Limit, ...] = ()
    reducible_pods: int = 0
    climbed: int = 0
    passed_slice: Reduction | None = None
    failed_only_on_slice: str = ""
    inside: InsideCoverage = field(factory=InsideCoverage)

    def add_slice_lines(self, lines: Iterable[str]) -> None:
        """Add lines on the part of the cluster that later runs were on."""
        self.reduction += tuple(lines)

    def add_margins(self, lines: Iterable[str]) -> None:
        """Add lines on how near the runs were to a failure."""
        self.margins += tuple(lines)

    def add_limits(self, limits: Iterable[Limit]) -> None:
        """Add each limit as it is found, so that a search that stops early keeps the others."""
        for each in limits:
            self.limits += (each,)
