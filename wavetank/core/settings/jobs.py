"""The number of processes, or the Dask scheduler, that plays the timelines of a test.

The pytest plugin imports this in every run, so it must not import the simulator.
"""

from __future__ import annotations

import os
from contextlib import AbstractContextManager, suppress
from contextvars import ContextVar
from math import ceil
from pathlib import Path
from typing import NamedTuple

from wavetank.core.context_variables import setting
from wavetank.core.errors import BadInput

JOBS_VARIABLE = "WAVETANK_JOBS"

_CPU_QUOTA_FILE = Path("/sys/fs/cgroup/cpu.max")


class JobSettings(NamedTuple):
    """The number that overrides a machine's option, the one that it overrides, and a scheduler."""

    forced: int | None = None
    configured: int | None = None
    dask: str | None = None


_SETTINGS: ContextVar[JobSettings] = ContextVar("jobs", default=JobSettings())  # noqa: B039


def usable_cores() -> int:
    """Return the number of cores that this process may run on, within its container's limit."""
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count()
    with suppress(OSError, ValueError):  # the quota is "max" without a limit
        quota, period = map(int, _CPU_QUOTA_FILE.read_text().split())
        return min(cores or 1, ceil(quota / period))
    return cores or 1


def parse_jobs(name: str, value: object) -> int | None:
    """Return a setting's number of processes, or None if it is unset. Raises ``BadInput``."""
    if value is None or value == "":
        return None
    with suppress(ValueError):
        if (jobs := int(str(value))) > 0:
            return jobs
    raise BadInput(f"{name}: expected a number of processes, 1 or more, found {value!r:.60}")


def job_settings(settings: JobSettings) -> AbstractContextManager[None]:
    """Apply the settings to the tests within the block."""
    return setting(_SETTINGS, settings)


def jobs_given(option: object) -> int | None:
    """Return the number that is set, given a machine's option, or None. Raises ``BadInput``."""
    forced, configured, _ = _SETTINGS.get()
    own = parse_jobs("timeline_jobs", option)
    inherited = parse_jobs(JOBS_VARIABLE, os.environ.get(JOBS_VARIABLE))
    return forced or own or configured or inherited


def default_jobs() -> int:
    """Return this process's share of the cores, which the workers of pytest-xdist divide."""
    sharing = os.environ.get("PYTEST_XDIST_WORKER_COUNT", "")
    return max(usable_cores() // (int(sharing) or 1 if sharing.isdecimal() else 1), 1)


def dask_address() -> str | None:
    """Return the address of the Dask scheduler that is set, if any."""
    return _SETTINGS.get().dask
