"""Reads files of recorded controller decisions and runs their cases on the model."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

from wavetank.core.errors import BadInput, short_repr
from wavetank.model.program import ProgramError
from wavetank.selftest.conformance.controllers.decision import (
    DecisionCase,
    DecisionKind,
    DecisionResult,
)
from wavetank.selftest.conformance.controllers.deployment import DEPLOYMENT_DECISION
from wavetank.selftest.conformance.controllers.disruption_budget import DISRUPTION_BUDGET_DECISION
from wavetank.selftest.conformance.controllers.horizontal_pod_autoscaler import AUTOSCALER_DECISIONS
from wavetank.selftest.conformance.controllers.job import JOB_DECISION
from wavetank.selftest.conformance.controllers.pod_phase import POD_PHASE_DECISION
from wavetank.selftest.conformance.controllers.replicaset_scale_down import (
    REPLICASET_SCALE_DOWN_DECISION,
)
from wavetank.selftest.conformance.controllers.statefulset import STATEFULSET_DECISION
from wavetank.selftest.conformance.json_lines import read_json_lines

DECISION_KINDS: tuple[DecisionKind, ...] = (
    JOB_DECISION,
    POD_PHASE_DECISION,
    DISRUPTION_BUDGET_DECISION,
    *AUTOSCALER_DECISIONS,
    DEPLOYMENT_DECISION,
    REPLICASET_SCALE_DOWN_DECISION,
    STATEFULSET_DECISION,
)
"""All kinds of recorded controller decision."""


def read_cases(
    path: Path, known: tuple[DecisionKind, ...] = DECISION_KINDS
) -> Iterator[DecisionCase]:
    """Yield the cases of a file. Raises :class:`BadInput` with the file and line."""
    for number, data in read_json_lines(path, "one recorded decision"):
        yield parse_case(data, f"{path}:{number}", number, known)


def parse_case(
    data: Any, at: str, number: int, recordings: tuple[DecisionKind, ...]
) -> DecisionCase:
    """Parse line ``number`` as one of these kinds of decision. ``at`` is its file and line."""
    given = data.get("input") if isinstance(data, dict) else None
    if not isinstance(given, dict) or "expected" not in data:
        raise BadInput(f"{at}: expected an object with input and expected")
    for recording in recordings:
        if recording.fields <= given.keys():
            name = str(data.get("id", number))
            return DecisionCase(recording, name, at, given, data["expected"])
    known = "; ".join(f"{each.name} needs {', '.join(sorted(each.fields))}" for each in recordings)
    fields = ", ".join(sorted(given)) or "nothing"
    raise BadInput(
        f"{at}: unknown kind of decision with input fields {short_repr(fields)}; {known}"
    )


def run_decision(case: DecisionCase) -> DecisionResult:
    """Run the case on the model. Raises :class:`BadInput` if its input is malformed.

    An exception in the model's controller is reported as the case's difference.
    """
    try:
        expected = case.recording.expected(case.recorded)
        if case.recording.bounded is not None:
            expected = case.recording.bounded(case.given, expected)
        return DecisionResult(case, expected, case.recording.decided(case.given))
    except ProgramError as error:
        return DecisionResult(case, expected, None, str(error))
    except BadInput as error:
        raise BadInput(f"{case.at}: {error}") from None
    except (LookupError, TypeError, ValueError, AttributeError) as error:
        cause = f"{type(error).__name__}: {error}"
        raise BadInput(f"{case.at}: not a valid {case.recording.name} case ({cause})") from error
