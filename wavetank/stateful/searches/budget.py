"""The work that a machine's test may do, which grows with the settings of its random runs.

Work is counted in small steps, as ``Engine`` defines them. A test's *size* is the number of rules
that its settings allow in all runs, as a multiple of the default.
"""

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
"""Small steps of ``SearchBudget.steps``, for each rule that the settings allow in all runs."""

SHARE_WITHOUT_USER_CODE = 0.125
"""The fraction of those steps for a machine that checks only the model's built-in invariants."""

PROCEDURE_BUDGET = 110_000
"""Small steps for all searches of a cluster's test that has a procedure, at size 1."""

CALLS_BUDGET = 40_000
"""Small steps for a test of Raft or etcd at size 1. Its only samples are inside calls."""

LEAST_SIZE = 0.5
"""The size below which those two budgets do not shrink: few random runs make no call shorter."""

GROWTH = 1.5
"""The exponent of the size in a budget, above size 1. A test that is given more time has to reach
the runs that show nothing new, of which there are far more.
"""


def steps_of(test: MachineTest, wanted: settings) -> int:
    """Return the small steps of which each stage of the timelines gets a share."""
    has_changed_model = test.options.defect is not None or registered_controllers()
    has_user_code = has_changed_model or test.setup().claims or test.definitions.rules
    share = 1.0 if has_user_code else SHARE_WITHOUT_USER_CODE
    return int(share * STEPS_PER_RULE * wanted.max_examples * wanted.stateful_step_count)


def weight_outside_calls(test: MachineTest, wanted: settings) -> float:
    """Return the weight of the samples outside calls, up to 1. Only calls have a least budget."""
    return min(SAMPLE_STEPS * steps_of(test, wanted) / max(_linear_budget(test, wanted), 1), 1)


def new_engine(
    test: MachineTest, wanted: settings, background: Sequence[Search[Never]] = ()
) -> Engine:
    """Return an engine with the test's budget."""
    excess = max(_size_of(test, wanted), 1)
    budget = _linear_budget(test, wanted) * excess ** (GROWTH - 1)
    return Engine(budget, background, patience=excess)


def _linear_budget(test: MachineTest, wanted: settings) -> float:
    """Return the test's small steps before ``GROWTH``."""
    if test.definitions.kind is not MachineKind.CLUSTER:
        return CALLS_BUDGET * max(_size_of(test, wanted), LEAST_SIZE)
    if test.definitions.has_procedure:
        return PROCEDURE_BUDGET * max(_size_of(test, wanted), LEAST_SIZE)
    return SAMPLE_STEPS * steps_of(test, wanted)


def _size_of(test: MachineTest, wanted: settings) -> float:
    """Return how many times as many rules as by default the settings allow."""
    default = test.options.default_examples * test.options.default_rules
    return wanted.max_examples * wanted.stateful_step_count / default
