"""Job status fields: conditions and index lists.

Source: Kubernetes documentation (Jobs).
"""

from __future__ import annotations

from wavetank.model.api.batch import JobStatus
from wavetank.model.api.meta import Condition

JOB_DOCS = "Kubernetes documentation: Jobs"


def true_condition(status: JobStatus, type: str) -> Condition | None:
    """Return the Job condition of this type if its status is True, else None."""
    return next((c for c in status.conditions if (c.type, c.status) == (type, "True")), None)


def parse_indexes(text: str | None) -> set[int]:
    """Return the completion indexes in a list such as ``0,2-4``."""
    found: set[int] = set()
    for part in (text or "").split(",") if text else ():
        first, _, last = part.partition("-")
        found.update(range(int(first), int(last or first) + 1))
    return found
