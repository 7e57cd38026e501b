"""The watches of external clients that have ended with an error, and have not worked since.

Such an error is an event in a response whose HTTP status is 200.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any
from urllib.parse import parse_qs

from wavetank.invariants.plurals import format_count
from wavetank.model.cluster.clients import Call, WatchEventsDelivered, WatchOpened
from wavetank.report.explanation.history import History

_AFTER_EXPIRY = "after 410 Gone, list the objects again, and watch from the list's resourceVersion"


def explain_failed_watches(history: History) -> Iterator[str]:
    """Yield the errors. A client has handled one if it then watches from another version."""
    subjects: dict[str, tuple[str, str]] = {}
    versions: dict[tuple[str, str], object] = {}
    errors: dict[tuple[str, str], list[Any]] = {}
    for step in history.steps:
        for seen in step.observed:
            if isinstance(seen, WatchOpened) and isinstance(step.action, Call):
                request = step.action.request
                subject = subjects[seen.watch] = step.action.client, request.path
                version = parse_qs(request.query).get("resourceVersion")
                if version != versions.get(subject):
                    errors.pop(subject, None)
                versions[subject] = version
            elif isinstance(seen, WatchEventsDelivered) and seen.events:
                if seen.events[-1].type == "ERROR":
                    errors.setdefault(subjects[seen.watch], []).append(seen.events[-1])
                else:
                    errors.pop(subjects[seen.watch], None)
    for (client, path), events in errors.items():
        watches = format_count(len(events), "watch", "watches") if events[1:] else "watch"
        yield f"{client}'s last {watches} of {path} ended with {events[-1].summary()}"
    if any(each[-1].object["code"] == 410 for each in errors.values()):
        yield _AFTER_EXPIRY
