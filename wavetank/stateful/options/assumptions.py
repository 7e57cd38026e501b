"""Whether a machine is tested under other assumptions about durations and placement."""

from __future__ import annotations

from typing import Any

from wavetank.core.extensions import is_user_invariant
from wavetank.stateful.options.definitions import definitions_of
from wavetank.stateful.options.setup import MachineSetup


def has_claims_to_vary(machine: Any, setup: MachineSetup) -> bool:
    """Return whether a class claims something of its own about a simulated, given cluster."""
    own = definitions_of(machine)
    if setup.assumptions is None or machine.defect is not None:
        return False
    has_invariants = own.invariants or any(map(is_user_invariant, setup.start.checker.invariants))
    return bool(has_invariants or own.has_assertions)


def runs_like_timelines(machine: Any, setup: MachineSetup) -> bool:
    """Return whether a class's random runs check only its own claims, and under fair time."""
    return setup.defers_built_ins and definitions_of(machine).wants_fair_time
