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
    - ``ids``: its id, then those of other triggers of its symptom. ``samples``: the resources
      that they concern. Both are empty unless the hunt was given ``known`` findings.
    """

    plan: OperatorPlan
    outcome: OperatorRun = field(repr=False)
    trace: Trace = field(repr=False)
    ids: tuple[str, ...] = field(default=(), kw_only=True)
    samples: tuple[str, ...] = field(default=(), kw_only=True)


@frozen
class AcceptedFinding:
    """A finding that does not fail the hunt. ``is_new``: whether no entry accepts it yet."""

    id: str
    reason: str
    samples: tuple[str, ...] = ()
    is_new: bool = False


@frozen
class SkippedSample:
    """A custom resource of the manifests that the hunt could not use."""

    name: str
    reason: str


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
    - ``is_complete``: whether it made the runs that a pass needs, even if it found something.
    - ``accepted``: the accepted findings that were seen.
    - ``samples``: the resources that were tested. ``skipped``: the others, which rule out a pass.
    - ``undecided_edits``: always empty. ``coverage.assumed_fields`` has the edits that are refused.
    - ``injected``: the kinds of the faults that took effect in any run.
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
    is_complete: bool = field(default=True, kw_only=True)
    accepted: tuple[AcceptedFinding, ...] = field(default=(), kw_only=True)
    samples: tuple[str, ...] = field(default=(), kw_only=True)
    skipped: tuple[SkippedSample, ...] = field(default=(), kw_only=True)
    undecided_edits: tuple[()] = field(default=(), kw_only=True)
    injected: frozenset[str] = field(default=frozenset(), kw_only=True)

    @property
    def has_failed(self) -> bool:
        """Whether the operator fails the test."""
        return self.found is not None or (self.is_rbac_strict and bool(self.missing_rules))

    @property
    def summary(self) -> str:
        """What was found, in a few words."""
        if self.found is not None:
            words = [format_count(len(self.counterexamples), "counterexample")]
        elif self.has_failed:
            words = ["its role lacks rules"]
        else:
            words = ["no new violation found" if self.accepted else "no violation found"]
        words += [format_count(len(self.accepted), "accepted finding")] if self.accepted else []
        words += [f"{format_count(len(self.skipped), 'sample')} skipped"] if self.skipped else []
        return ", ".join(words)

    @property
    def is_open(self) -> bool:
        """Whether the hunt cannot count as a pass, even if it found nothing."""
        return bool(self.differs or self.is_idle or self.doubts or self.undecided or self.skipped)

    @property
    def counterexamples(self) -> tuple[OperatorCounterexample, ...]:
        """All counterexamples, in the order in which they were found."""
        return () if self.found is None else (self.found, *self.further)
