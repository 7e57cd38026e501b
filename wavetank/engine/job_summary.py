"""Says what the timelines of a pass did to Jobs, and what they left out."""

from __future__ import annotations

from collections.abc import Collection

from wavetank.core.output.brief import joined, with_brief
from wavetank.engine.coverage import SearchScope
from wavetank.invariants.plurals import format_count
from wavetank.search.assumptions.durations import short_name
from wavetank.search.timelines.coverage import SINGLES_NOUN, TimelineCoverage
from wavetank.search.timelines.visits import SearchStage

MAX_NAMED_JOBS = 3
"""Most Jobs and CronJobs that the summary names."""


def add_job_runs(
    scope: SearchScope, main: Collection[TimelineCoverage], corners: Collection[TimelineCoverage]
) -> None:
    """Add phrases to the summary. In the further ``corners``, no retry is disturbed."""
    searches = [*main, *corners]
    if jobs := sorted({short_name(key) for each in searches for key in each.jobs}):
        names = ", ".join(jobs) if len(jobs) <= MAX_NAMED_JOBS else f"{len(jobs):,} Jobs"
        phrase = joined(SINGLES_NOUN, f" at the start and the end of the first run of {names}")
        if any(each.left[SearchStage.SINGLES] for each in main):
            scope.sampled.append(phrase)
        else:
            scope.complete.append(phrase)
        _add_retries(scope, main)
    if any(each.has_left_job_running for each in searches):
        scope.not_tried.append(
            with_brief(
                "the end of a Job that outlasted its timeline",
                "the end of a Job that outlasted the run",
            )
        )
    if any(each.has_repeated for each in searches):
        scope.assumed.append("CronJobs go on repeating once two periods end alike")


def _add_retries(scope: SearchScope, main: Collection[TimelineCoverage]) -> None:
    # Retries count as sampled even if none is left, because most corners have none.
    played = sum(each.played[SearchStage.RETRIES] for each in main)
    attempts = max(1, *(each.most_attempts for each in main))
    if played:
        sequences = format_count(played, "sequence")
        scope.sampled.append(
            with_brief(
                f"{sequences} of disturbances that also hit a Job's retries",
                "faults during a Job's retries",
            )
        )
    scope.not_tried.append(
        f"sequences that hit more than {format_count(attempts, 'attempt')} of a Job"
    )
    scope.largest_set = max(scope.largest_set, attempts)
    scope.is_cut_short |= any(each.left[SearchStage.RETRIES] for each in main)
