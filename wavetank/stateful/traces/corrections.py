"""Decides whether a correction of the model, and not the user, has made a machine's trace pass."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from attrs import evolve

from wavetank.core.models import model_named
from wavetank.core.runs.fair_schedule import is_fair_work
from wavetank.core.runs.run import Run
from wavetank.core.traces.cluster_secrets import with_blank_secrets
from wavetank.core.traces.drift import first_drifted_step, is_users_code_unchanged
from wavetank.core.traces.secret_copies import without_secret_copies
from wavetank.core.traces.trace import Trace
from wavetank.stateful.execution.script_replay import (
    new_machine_from,
    new_template_machine,
    run_script_on_new_machine,
)
from wavetank.stateful.execution.scripts import MachineFailure, MachineScript
from wavetank.stateful.options.accepted_findings import ACCEPT_TITLE

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass

FIRST_VERSION_WITH_NUMBERED_SECRETS = 17
"""In a trace of an earlier format, all initial values of Secrets are one constant."""


def skipped_numbers(trace: Trace, skipped: Iterable[object]) -> tuple[int, ...]:
    """Return the numbers of the trace's steps that are among a script's skipped entries."""
    identities = set(map(id, skipped))  # equal actions occur at many steps
    return tuple(n for n, action in enumerate(trace.actions, 1) if id(action) in identities)


def is_due_to_correction(
    machine: MachineClass, trace: Trace, run: Run[Any], skipped: tuple[int, ...]
) -> bool:
    """Judge a replay that has passed. Return False if a change of the user's could explain it."""
    if not trace.earlier_release or not has_saved_configuration(trace, run):
        return False
    if _has_lost_event(trace, skipped):
        return first_drifted_step(trace) is not None
    if not _is_code_unchanged(machine, trace) or _may_be_accepted(machine, trace):
        return False
    if trace.machine is not None and trace.machine.ends:  # the recovery phase has no digests
        return True
    is_same_run = tuple(run.actions[: len(trace.actions)]) == trace.actions
    return not is_same_run or first_drifted_step(trace) is not None


def has_saved_configuration(trace: Trace, run: Run[Any]) -> bool:
    """Return whether the machine's manifests and options still give the trace's configuration."""
    if run.config == trace.config:  # an earlier release saved literal passwords
        return True
    now = without_secret_copies(evolve(trace, config=run.config, digests=()))
    if trace.version < FIRST_VERSION_WITH_NUMBERED_SECRETS:
        return bool(with_blank_secrets(now.config) == with_blank_secrets(trace.config))
    return bool(now.config == trace.config)


def play_out(machine: MachineClass, script: MachineScript) -> MachineFailure | None:
    """Run a script and let its faults play out, since a correction may only delay the failure."""
    instance = new_machine_from(machine, script)
    return run_script_on_new_machine(instance, script, plays_out=True)[0]


def _has_lost_event(trace: Trace, skipped: tuple[int, ...]) -> bool:
    """Return whether more than routine work is skipped before any of the user's rules has run.

    No edit of the test explains that.
    """
    assert trace.machine is not None
    model = model_named(trace.model)
    first_call = min((each.start for each in trace.machine.calls), default=len(trace.actions))
    lost = [number for number in skipped if number <= first_call]
    return any(not is_fair_work(model, trace.actions[number - 1]) for number in lost)


def _is_code_unchanged(machine: MachineClass, trace: Trace) -> bool:
    """Return whether the trace has the digest of each file that its steps and its check run."""
    assert trace.machine is not None
    if trace.is_own_check or trace.machine.calls:
        return is_users_code_unchanged(trace, machine.__module__)
    return is_users_code_unchanged(trace)


def _may_be_accepted(machine: MachineClass, trace: Trace) -> bool:
    """Return whether the user may have accepted the finding since, which no trace records."""
    accepted = new_template_machine(machine)._wavetank.setup.accepted
    is_acceptable = any(each.title == ACCEPT_TITLE for each in trace.explanation)
    return is_acceptable and accepted is not None and bool(accepted.entries)
