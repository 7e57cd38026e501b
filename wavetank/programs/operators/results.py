"""The results of an operator hunt."""

from __future__ import annotations

from attrs import field, frozen

from wavetank.core.traces.trace import Trace
from wavetank.invariants.plurals import format_count
from wavetank.programs.operators.interface import OperatorRun
from wavetank.programs.operators.permissions import MissingRule
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.operators.summary import OperatorHuntCoverage


@frozen
class OperatorCounterexample:
    """A shrunk run that violates an invariant.

    - ``plan``: the run's seed, user operations and faults.
    - ``outcome``: the run's result.
    - ``trace``: the run as a trace.
    """

    plan: OperatorPlan
    outcome: OperatorRun = field(repr=False)
    trace: Trace = field(repr=False)


@frozen
class OperatorHuntResult:
    """The result of a hunt on an operator.

    - ``found``: the first counterexample, or None. ``further`` holds the others.
    - ``runs``, ``steps``, ``seconds``: the work done and the wall-clock time taken.
    - ``differs``: how the operator diverged when one run was repeated, or "" if it did not.
    - ``interrupted``: whether Ctrl-C stopped the hunt.
    - ``undecided``: the number of runs whose final state could not be judged.
    - ``refused``: what the operator was kept from doing, such as ``connect to db:5432``.
    - ``is_idle``: whether the operator wrote nothing for any resource but a finalizer and kopf's
      bookkeeping, so that there was nothing to compare.
    - ``never_found``: the objects that the operator requested in vain in the first fault-free run.
    - ``doubts``: the signs that it does not work even without faults. Any of them rules out a pass.
    - ``coverage``: what was tried, and how the first fault-free run ended.
    - ``fault_free``: that run, or None if the hunt was interrupted in it.
    - ``unanswered``: the calls for want of which runs could not be judged.
    - ``missing_rules``: what its role lacks. With ``is_rbac_strict``, that is a failure.
    """

    found: OperatorCounterexample | None
    runs: int
    steps: int
    seconds: float
    differs: str = ""
    interrupted: bool = False
    further: tuple[OperatorCounterexample, ...] = ()
    undecided: int = 0
    refused: tuple[str, ...] = ()
    is_idle: bool = False
    never_found: tuple[str, ...] = ()
    missing_rules: frozenset[MissingRule] = field(default=frozenset(), kw_only=True)
    is_rbac_strict: bool = field(default=False, kw_only=True)
    doubts: tuple[str, ...] = ()
    coverage: OperatorHuntCoverage = OperatorHuntCoverage()
    fault_free: OperatorRun | None = field(default=None, repr=False, eq=False)
    unanswered: tuple[str, ...] = field(default=(), kw_only=True)

    @property
    def has_failed(self) -> bool:
        """Whether the operator fails the test."""
        return self.found is not None or (self.is_rbac_strict and bool(self.missing_rules))

    @property
    def summary(self) -> str:
        """What was found, in a few words."""
        if self.found is not None:
            return format_count(len(self.counterexamples), "counterexample")
        return "its role lacks rules" if self.has_failed else "no violation found"

    @property
    def is_open(self) -> bool:
        """Whether the hunt cannot count as a pass, even if it found nothing."""
        return bool(self.differs or self.undecided or self.is_idle or self.doubts)

    @property
    def counterexamples(self) -> tuple[OperatorCounterexample, ...]:
        """All counterexamples, in the order in which they were found."""
        return () if self.found is None else (self.found, *self.further)
