"""Ends a user's test with an internal error if a step of the built-in model has raised one."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from wavetank.core.errors import InternalError
from wavetank.core.models import has_user_extensions
from wavetank.core.runs.internal_errors import describe_bug
from wavetank.core.runs.step_failures import InternalFinding
from wavetank.stateful.pass_warnings import is_plain_test

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution


def raise_if_model_has_crashed(execution: Execution[Any]) -> None:
    """Judge the first finding of a run.

    ``no_step_raises`` remains a counterexample where the model is under test: in a class without
    rules or invariants of its own, with an injected bug, or with the user's extensions.
    """
    finding = execution.run.findings[0]
    if not isinstance(finding, InternalFinding):
        return
    own = execution.definitions
    has_own_code = own.rules or own.invariants or is_plain_test(execution.machine)
    is_changed = execution.options.defect or has_user_extensions(execution.model.name)
    if has_own_code and not is_changed:
        raise InternalError(describe_bug(f"in a step of the model: {finding.evidence[0]}"))
