"""Turns a recording into a baseline, by marking how closely the model matches each response.

No response is changed or removed. ``verbatim`` marks a response whose exact message the model
returns. ``differs`` marks one that the model does not return; that request is still sent, and is
counted separately.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.apiserver.release import Release
from wavetank.selftest.conformance.kubernetes.recording import parse_sequence
from wavetank.selftest.conformance.kubernetes.replay import replay_sequence


def mark_response_agreement(data: Any, release: Release) -> None:
    """Replace the marks in one line of a recording."""
    responses = [step["response"] for step in data["steps"]]
    for response in responses:
        response.pop("differs", None)
        if (response.get("body") or {}).get("kind") == "Status":
            response["verbatim"] = True
    for outcome in replay_sequence(parse_sequence(data), release):
        response = responses[outcome.number - 1]
        if outcome.expected.pop("message", None) != outcome.answered.pop("message", None):
            del response["verbatim"]
        if not outcome.agrees:
            response["differs"] = True
