"""Turns a recording into a baseline, by marking how closely the model matches each response.

No response is changed or removed. ``verbatim`` marks a response whose exact message the model
returns. ``differs`` marks one that the model does not return; that request is still sent, and is
counted separately.
"""

from __future__ import annotations

from typing import Any

from wavetank.conform.kubernetes.apiserver import run_sequence
from wavetank.conform.kubernetes.recording import sequence_of
from wavetank.model.apiserver.release import Release


def mark(data: Any, release: Release) -> None:
    """Replace the marks in one line of a recording."""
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
