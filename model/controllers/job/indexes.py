"""Completion index sets of indexed Jobs, and their text format (``0,2-4``).

Models ``orderedIntervals`` (pkg/controller/job/indexed_job_utils.go). A set is a tuple in ascending
order. Malformed intervals are ignored.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from wavetank.model.api.batch import Job
from wavetank.model.api.pod import Pod

COMPLETION_INDEX_KEY = "batch.kubernetes.io/job-completion-index"
"""Annotation and label that hold a pod's completion index."""

Indexes = tuple[int, ...]

_INTERVAL_RE = re.compile(r"(\d+)(?:-(\d+))?")


def parse_indexes(text: str, completions: int) -> Indexes:
    """Parse ``0,2-4`` into (0, 2, 3, 4), dropping indexes that are not below ``completions``."""
    indexes: set[int] = set()
    for part in filter(None, map(_INTERVAL_RE.fullmatch, text.split(","))):
        indexes.update(range(completions)[int(part[1]) : int(part[2] or part[1]) + 1])
    return tuple(sorted(indexes))


def format_indexes(indexes: Iterable[int]) -> str:
    """Format (0, 2, 3, 4) as ``0,2-4``. A run of only two indexes is not written as a range."""
    runs: list[list[int]] = []
    for index in sorted(set(indexes)):
        if runs and runs[-1][-1] == index - 1:
            runs[-1].append(index)
        else:
            runs.append([index])
    return ",".join(
        ",".join(map(str, run)) if len(run) < 3 else f"{run[0]}-{run[-1]}" for run in runs
    )


def all_completion_indexes(job: Job) -> range:
    """Return all completion indexes of an indexed Job."""
    return range(job.spec.completions or 0)


def completion_index_of(job: Job, pod: Pod) -> int | None:
    """Return the pod's completion index, or None if it has no valid index for this Job."""
    annotation = pod.metadata.annotations.get(COMPLETION_INDEX_KEY, "")
    return (
        int(annotation)
        if annotation.isdecimal() and int(annotation) in all_completion_indexes(job)
        else None
    )
