"""The parts of ``wavetank.real.findings`` that the shared causes and search loop have replaced."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from wavetank.invariants.statements import Symptom
from wavetank.search.causes import Cause

if TYPE_CHECKING:
    from wavetank.programs.kubernetes.findings import RealFinding, TrialRunner
    from wavetank.programs.kubernetes.run import RealRun
    from wavetank.programs.kubernetes.trials import Trial

REPLACEMENTS = {"": "wavetank.search.causes:Cause"}


class RealCause:
    """Builds a :class:`Cause` from the former arguments."""

    def __new__(  # type: ignore[misc]
        cls, release: str, invariant: str, bug: str = "", component: str = "", symptom: str = ""
    ) -> Cause:
        return Cause(invariant, Symptom(symptom), component=component, release=release, bug=bug)

    @staticmethod
    def of(run: RealRun) -> Cause:
        """Return the cause of a run's violation."""
        from wavetank.programs.kubernetes.causes import alarm_cause

        return alarm_cause(run)


def finding(
    self: TrialRunner, trial: Trial, run: RealRun, enough: Callable[[], bool]
) -> RealFinding | None:
    """Repeat and shrink a trial whose ``run`` has an alarm. Return None if it does not repeat."""
    from wavetank.programs.kubernetes.findings import Alarm

    alarm = self.repeat(Alarm(RealCause.of(run), trial, (run,)))
    if alarm is None:
        return None
    return self.with_other_releases(self.shrink(alarm, enough)).to_finding()
