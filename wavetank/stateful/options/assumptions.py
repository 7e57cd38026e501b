"""The set-ups of a machine under other assumptions about durations and placement."""

from __future__ import annotations

from typing import Any

from attrs import evolve

from wavetank.core.proofs.refinement import is_refinement
from wavetank.core.runs.step_cache import StepCache
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import is_user_declared
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.search.timelines.target import is_user_invariant
from wavetank.stateful.options.definitions import definitions_of
from wavetank.stateful.options.setup import MachineSetup, setup_with_config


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


def setup_under(setup: MachineSetup, assumptions: Assumptions) -> MachineSetup:
    """Return the set-up for other assumptions. Raises ``BadInput`` if it cannot converge.

    Its runs check the user's invariants alone, because the built-in ones test the model. Nothing
    is deferred either: only the luckiest assumptions are checked for a recovery.
    """
    assert setup.assumptions is not None
    model, invariants = setup.start.model, setup.start.checker.invariants
    own = (each for each in invariants if is_user_declared(each) and not is_refinement(each))
    checker, config = Checker.of(model, own), setup.assumptions.config_under(assumptions)
    narrowed = evolve(
        setup,
        known=StepCache(),
        claims=None if setup.claims is None else checker,
        defers_built_ins=False,
    )
    return setup_with_config(narrowed, config, checker)
