"""Ends a user's test with an internal error if a step of the built-in model has raised one."""

from __future__ import annotations

from typing import Any

from wavetank.core.errors import InternalError
from wavetank.core.models import has_user_extensions
from wavetank.core.runs.internal_errors import describe_bug
from wavetank.core.runs.run import Run
from wavetank.core.runs.step_failures import InternalFinding
from wavetank.stateful.options.definitions import MachineDefinitions
from wavetank.stateful.options.machine_options import MachineOptions
from wavetank.stateful.pass_warnings import is_plain_test


def raise_if_model_has_crashed(
    run: Run[Any], definitions: MachineDefinitions, options: MachineOptions
) -> None:
    """Raise ``InternalError`` if a run's first finding is an exception in a step of the model.

    ``no_step_raises`` remains a counterexample where the model is under test: in a class without
    rules or invariants of its own, with an injected bug, or with the user's extensions.
    """
    finding = run.findings[0]
    if not isinstance(finding, InternalFinding):
        return
    has_own_code = definitions.rules or definitions.invariants or is_plain_test(definitions.machine)
    is_changed = options.defect or has_user_extensions(run.model.name)
    if has_own_code and not is_changed:
        raise InternalError(describe_bug(f"in a step of the model: {finding.evidence[0]}"))
