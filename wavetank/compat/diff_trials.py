"""The trials with which earlier releases judged the patch of ``check``."""

from __future__ import annotations

from functools import cache

from wavetank.checks.patch import CheckPatch, TrialBudget
from wavetank.core.support.errors import BadInput
from wavetank.engine.fixes.candidates import Candidate, Change, Workloads, changed_workloads
from wavetank.engine.fixes.question_trials import QuestionTrials
from wavetank.engine.fixes.remedies import ANTI_AFFINITY, NODE_SPREAD
from wavetank.engine.questions import ServiceSurvey
from wavetank.manifests import Manifests
from wavetank.manifests.fixes.edits import Edit
from wavetank.manifests.fixes.patches import Patch

REPLACEMENTS = {
    "DiffTrials": "wavetank.checks.patch_gate:PatchGate",
    "MAX_WORKLOAD_STEPS": "wavetank.checks.patch:trial_steps",
    "try_saved_patch": "wavetank.checks.patch_gate:PatchGate",
}


class DiffTrials(QuestionTrials):
    """Applies a candidate's diff, renders the sources again, and plays the questions on that.

    - ``unwritten``: the changes that were left out, because no diff can have them.
    - ``saved``: a patch that is played in place of each candidate's own.
    """

    def __init__(self, workloads: Workloads, steps: float) -> None:
        super().__init__(workloads, steps)
        self.unwritten: set[Change] = set()
        self.saved: Patch | None = None
        self._patch = cache(workloads.patch)

    def feasible(self, candidate: Candidate) -> Candidate:
        """Keep pods apart with an anti-affinity if a chart has no value for a spread."""
        candidate -= self.unwritten
        lacking = self._lacking(candidate)
        if not lacking or self._has_only_objects(candidate):
            return candidate
        self.unwritten |= lacking
        candidate -= lacking
        for name in sorted(each.workload for each in lacking if each.remedy is NODE_SPREAD):
            candidate = self._workloads.with_certain(candidate, ANTI_AFFINITY, name)
        return self.feasible(candidate)

    def _has_only_objects(self, candidate: Candidate) -> bool:
        """Return whether plain manifests get no diff, as in JSON. Their new objects are tried."""
        is_rendered = any(self._workloads.is_rendered(each.workload) for each in candidate)
        return not is_rendered and not self._patch(candidate).texts

    def _lacking(self, candidate: Candidate) -> set[Change]:
        made = {(each.edit.target, each.edit.path) for each in self._patch(candidate).edits}
        return {
            change
            for change in candidate
            if any((e.target, e.path) not in made for e in self._workloads.proposal(change).edits)
        }

    def left_to_user(self, candidate: Candidate) -> Candidate:
        """Return the unwritten changes that nothing in the final candidate replaces."""
        apart = {each.workload for each in candidate if each.remedy is ANTI_AFFINITY}
        return frozenset(
            each
            for each in self.unwritten
            if each.remedy is not NODE_SPREAD or each.workload not in apart
            if each.remedy is not ANTI_AFFINITY
            or Change(NODE_SPREAD, each.workload) not in self.unwritten
        )

    def edits(self, candidate: Candidate, source: Manifests) -> list[Edit]:
        """Return what the diff does to the rendered objects."""
        if self._has_only_objects(candidate):
            return super().edits(candidate, source)
        return (self.saved or self._patch(candidate)).effects_on(source)


MAX_WORKLOAD_STEPS = 150_000
"""The limit for each distinct workload in one play of the questions."""


class _BudgetSpent(Exception):
    """No steps are left for another play of the questions."""


class _BudgetedTrials(DiffTrials):
    """Charges each play of the questions to a budget. A play that has begun is completed."""

    def __init__(self, workloads: Workloads, budget: TrialBudget, activity: str) -> None:
        super().__init__(workloads, MAX_WORKLOAD_STEPS)
        self._budget = budget
        self._activity = activity

    def play(self, survey: ServiceSurvey) -> None:
        budget = self._budget
        if budget.steps <= 0:
            raise _BudgetSpent
        survey.play(self._steps, lambda text: budget.on_progress(self._activity), budget.jobs)
        budget.steps -= survey.answers.steps


def try_saved_patch(
    patch: CheckPatch, saved: Patch, targets: Workloads, candidate: Candidate, budget: TrialBudget
) -> None:
    """Play the whole patch if it changes tried workloads further, as through a shared base."""
    names = changed_workloads(candidate)
    trials = _BudgetedTrials(targets, budget, "trying the whole patch")
    source = targets.source_of(min(names))
    tried = trials.edits(candidate, source)
    titles = names.union(each.target for each in tried)
    actual = [each for each in saved.effects_on(source) if each.target in titles]
    if len(actual) == len(tried) and all(each in tried for each in actual):
        return
    trials.saved = saved
    try:
        if (harm := trials.find_harm(candidate)) is None:
            return
        patch.notes.append(f"review the patch as a whole; its trial was {harm.reason}")
    except _BudgetSpent:
        patch.is_cut_short = True
    except BadInput as error:
        patch.notes.append(f"review the patch as a whole; its trial was rejected: {error}")
    patch.tried -= names
    patch.untried |= names
