"""Sets of completion indexes, as Jobs write them: ``0,2-4``.

Models ``orderedIntervals`` (pkg/controller/job/indexed_job_utils.go). Rules of this file: a set is
a tuple in ascending order; what is no set of indexes is an empty one.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from wavetank.model.api.batch import Job
from wavetank.model.api.pod import Pod

INDEX = "batch.kubernetes.io/job-completion-index"
"""The annotation, and the label, that say which index a pod has."""

Indexes = tuple[int, ...]

_INTERVAL = re.compile(r"(\d+)(?:-(\d+))?")


def parse_indexes(text: str, completions: int) -> Indexes:
    """``0,2-4`` as (0, 2, 3, 4), without those that are no index of so many completions."""
    found: set[int] = set()
    for part in filter(None, map(_INTERVAL.fullmatch, text.split(","))):
        found.update(range(completions)[int(part[1]) : int(part[2] or part[1]) + 1])
    return tuple(sorted(found))


def format_indexes(indexes: Iterable[int]) -> str:
    """(0, 2, 3, 4) as ``0,2-4``; two in a row are written one by one."""
    runs: list[list[int]] = []
    for index in sorted(set(indexes)):
        if runs and runs[-1][-1] == index - 1:
            runs[-1].append(index)
        else:
            runs.append([index])
    return ",".join(
        ",".join(map(str, run)) if len(run) < 3 else f"{run[0]}-{run[-1]}" for run in runs
    )


def indexes_of(job: Job) -> range:
    """All that an indexed Job has."""
    return range(job.spec.completions or 0)


def index_of(job: Job, pod: Pod) -> int | None:
    """Which index the pod has, None for none of the Job's."""
    said = pod.metadata.annotations.get(INDEX, "")
    return int(said) if said.isdecimal() and int(said) in indexes_of(job) else None
