"""A recording as a baseline: with marks that say how close to it the model has come.

Rules of this file: no answer is changed or left out. ``verbatim`` marks one whose very message the
model gives, ``differs`` one that it does not give: that request is still sent, and counted apart.
"""

from __future__ import annotations

from typing import Any

from wavetank.conform.kubernetes.apiserver import run_sequence
from wavetank.conform.kubernetes.recording import sequence_of
from wavetank.model.apiserver.release import Release


def mark(data: Any, release: Release) -> None:
    """Put the marks into a line of a recording, in place of those that it has."""
    responses = [step["response"] for step in data["steps"]]
    for response in responses:
        response.pop("differs", None)
        if (response.get("body") or {}).get("kind") == "Status":
            response["verbatim"] = True
    for outcome in run_sequence(sequence_of(data), release):
        response = responses[outcome.number - 1]
        if outcome.expected.pop("message", None) != outcome.answered.pop("message", None):
            del response["verbatim"]
        if not outcome.agrees:
            response["differs"] = True
