"""The work that a machine's test may do, which grows with the settings of its random runs."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Never

from hypothesis import settings

from wavetank.engine.client import SAMPLE_STEPS
from wavetank.engine.turns import Engine, Search
from wavetank.invariants.own.tracking import registered_controllers
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.options.definitions import MachineKind

STEPS_PER_RULE = 70
"""The unit of the limits, for each rule that the test's settings allow in all its runs."""

SHARE_WITHOUT_USER_CODE = 0.125
"""The share of that for a machine that checks only the built-in invariants of the model."""

PROCEDURE_BUDGET = 110_000
"""The budget of a default test of a cluster with a procedure."""

CALLS_BUDGET = 40_000
"""That of a default test of Raft or etcd, whose only samples are inside calls."""

LEAST_SIZE = 0.5
"""The part of those two below which they never fall. Few random runs make no call shorter."""

GROWTH = 1.5
"""The exponent with which the budget grows beyond the default. A test that is given more time has
to reach the runs that show nothing new, of which there are far more.
"""


def steps_of(test: MachineTest, wanted: settings) -> int:
    """Return ``SearchBudget.steps``."""
    has_changed_model = test.options.defect is not None or registered_controllers()
    has_user_code = has_changed_model or test.setup().claims or test.definitions.rules
    share = 1.0 if has_user_code else SHARE_WITHOUT_USER_CODE
    return int(share * STEPS_PER_RULE * wanted.max_examples * wanted.stateful_step_count)


def weight_outside_calls(test: MachineTest, wanted: settings) -> float:
    """Return that field of ``SearchBudget``. Only a procedure's calls have a least budget."""
    return min(SAMPLE_STEPS * steps_of(test, wanted) / max(_linear_budget(test, wanted), 1), 1)


def new_engine(
    test: MachineTest, wanted: settings, background: Sequence[Search[Never]] = ()
) -> Engine:
    """Return an engine with the test's budget."""
    excess = max(_size_of(test, wanted), 1)
    budget = _linear_budget(test, wanted) * excess ** (GROWTH - 1)
    return Engine(budget, background, patience=excess)


def _linear_budget(test: MachineTest, wanted: settings) -> float:
    if test.definitions.kind is not MachineKind.CLUSTER:
        return CALLS_BUDGET * max(_size_of(test, wanted), LEAST_SIZE)
    if test.definitions.has_procedure:
        return PROCEDURE_BUDGET * max(_size_of(test, wanted), LEAST_SIZE)
    return SAMPLE_STEPS * steps_of(test, wanted)


def _size_of(test: MachineTest, wanted: settings) -> float:
    """Return how many times as many rules as by default the settings allow."""
    default = test.options.default_examples * test.options.default_rules
    return wanted.max_examples * wanted.stateful_step_count / default
