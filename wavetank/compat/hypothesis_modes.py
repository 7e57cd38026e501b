"""The former binary driver and Hypothesis backend, as adapters to the one machine."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from hypothesis import given
from hypothesis import strategies as st
from hypothesis.internal.conjecture.providers import HypothesisProvider

from wavetank.compat.action_bytes import run_bytes as run_bytes
from wavetank.core.runs.run import Run
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.interface import Model
from wavetank.stateful.any_model import machine_for
from wavetank.stateful.execution.random_steps import take_drawn_action
from wavetank.stateful.hypothesis_hooks import run_guarded

REPLACEMENTS = {"": "wavetank.machine_for"}

CoverageGuidedProvider = TankProvider = HypothesisProvider
Choices = tuple[Any, ...]
MAX_EVENTS = EVENTS_MOST = 1000


def binary_test(
    layer: Model[Any],
    config: Any,
    invariants: Sequence[Invariant],
    *,
    steps: int = 100,
    calm: bool = True,
    on_run: Callable[[Run[Any]], None] = lambda run: None,
) -> Callable[[], None]:
    """Return an ordinary Hypothesis test in which the machine takes at most ``steps`` steps."""
    checked = [each for each in invariants if calm or each.kind is not Kind.EVENTUALLY]
    machine_class = machine_for(layer, config, checked, on_run=on_run)

    @given(st.data())
    def test(data: st.DataObject) -> None:
        machine = machine_class()
        execution = machine._wavetank
        machine.check_invariants()
        for _ in range(steps):
            run_guarded(
                machine, lambda: take_drawn_action(execution, execution.setup.any_action, data)
            )
        machine.teardown()

    return test


def run_binary(test: Callable[[], None]) -> None:
    """Run a test from :func:`binary_test`."""
    test()
