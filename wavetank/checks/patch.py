"""One patch for all findings that have a remedy and are not accepted.

The engine completes it and tries it against the default questions, once for similar workloads. The
trials get a multiple of the steps that the table took, and the changes that are left then stay
untried. A check without questions tries no change for a workload that has only notes.

What is tried is what the diff renders. A change that no diff can have is left to the user.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from attrs import define, field

from wavetank.checks.findings import ManifestFinding, PlannedFix, Remedy, Severity
from wavetank.core.support.errors import BadInput
from wavetank.engine.fixes.candidates import (
    Candidate,
    Change,
    Workloads,
    changed_workloads,
    in_order,
)
from wavetank.engine.fixes.diff_trials import DiffTrials
from wavetank.engine.fixes.question_trials import with_companions
from wavetank.engine.questions import ServiceSurvey
from wavetank.invariants.plurals import abbreviate_names
from wavetank.manifests import Manifests
from wavetank.manifests.fixes.edits import Edit, edit_manifests
from wavetank.manifests.fixes.patches import Patch, build_patch
from wavetank.model.grouping import group_by
from wavetank.report.explanation.causes import display_name
from wavetank.search.reduction.shapes import shapes_of

MAX_PATCHED_WORKLOADS = 50
"""The others are left to the next check, so that a patch stays small enough to review."""

RENDERED = "is rendered from a chart or an overlay, and has only notes; omit --no-questions"

TRIAL_STEPS_FACTOR = 4
MIN_TRIAL_STEPS = 100_000
"""All trials together get this multiple of the table's small steps, and at least this many."""

MAX_WORKLOAD_STEPS = 150_000
"""The limit for each distinct workload in one play of the questions."""


@define
class TrialBudget:
    """The small ``steps`` that are left for trials, their progress, and their processes."""

    steps: int
    on_progress: Callable[[str], None]
    jobs: int = 1


def trial_steps(table_steps: int) -> int:
    """Return the steps for all trials after a table that took this many."""
    return max(TRIAL_STEPS_FACTOR * table_steps, MIN_TRIAL_STEPS)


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


@define
class CheckPatch:
    """The changes for a check's findings.

    - ``changes``, ``notes``: a line about each workload, and what the user must check.
    - ``manual``, ``manual_edits``: the changes that no diff can have, which are not tried.
    - ``tried``, ``untried``: the changed workloads, by whether the default questions were played.
    - ``left_over``: why a workload has no change, as a phrase that follows its name.
    - ``has_rejection``: whether a trial has rejected a change that a finding suggests.
    - ``is_cut_short``: whether the budget has left a change untried.
    """

    edits: list[tuple[Manifests, str, list[Edit]]] = field(factory=list)
    changes: list[str] = field(factory=list)
    notes: list[str] = field(factory=list)
    tried: set[str] = field(factory=set)
    untried: set[str] = field(factory=set)
    left_over: dict[str, str] = field(factory=dict)
    has_rejection: bool = False
    is_cut_short: bool = False
    manual: list[str] = field(factory=list)
    manual_edits: list[tuple[Manifests, str, list[Edit]]] = field(factory=list)

    def build(self) -> Patch:
        """Return the patch of the user's files. This renders charts and overlays again."""
        return build_patch(self.edits)

    def add(self, targets: Workloads, candidate: Candidate, is_tried: bool) -> None:
        """Add the engine's changes of one environment."""
        self.edits += targets.located_edits(candidate)
        self.changes += targets.describe(candidate)
        self.notes += targets.caveats(candidate)
        (self.tried if is_tried else self.untried).update(changed_workloads(candidate))

    def add_manual(self, targets: Workloads, candidate: Candidate) -> None:
        """Add changes that the user must make."""
        self.manual_edits += targets.located_edits(candidate)
        self.manual += targets.describe(candidate)

    def add_own_edits(self, source: Manifests, name: str, edits: Sequence[Edit]) -> None:
        """Add the edits with which a rule's own finding is gone."""
        located = source, name, list(edits)
        text = f"{display_name(name)}: {', '.join(dict.fromkeys(map(str, edits)))}"
        if build_patch([located]).objects:
            self.manual_edits.append(located)
            self.manual.append(text)
        else:
            self.edits.append(located)
            self.changes.append(text)
            self.untried.add(name)


def plan_patch(
    findings: Sequence[ManifestFinding], verify_notes: bool, budget: TrialBudget | None = None
) -> CheckPatch:
    """Return the changes for findings that are in the order of their severity."""
    budget = budget or TrialBudget(MIN_TRIAL_STEPS, lambda text: None)
    patch = CheckPatch()
    seeds: dict[Workloads, Candidate] = {}
    names: set[str] = set()
    essential: set[Change] = set()  # the changes for errors
    urgent: dict[str, None] = {}  # in the order of the findings
    for finding in findings:
        is_note = finding.weight is Severity.NOTE
        is_urgent = verify_notes or not is_note
        if (planned := finding.planned) is None or not (
            planned.candidate or finding.verified or Remedy.ACCEPT in finding.remedies
        ):
            continue
        targets = planned.targets
        for name in targets.among(sorted(name for _, name, _ in finding.identities)):
            if reason := _why_left_over(name, planned, is_note, is_urgent, names):
                patch.left_over.setdefault(name, reason)
                continue
            seed = before = seeds.get(targets, frozenset())
            for change in in_order(planned.candidate):
                seed = targets.with_certain(seed, change.remedy, name)
            if not planned.candidate and finding.verified and name == finding.about:
                patch.add_own_edits(targets.source_of(name), name, finding.verified)
            if seed != before:
                seeds[targets] = seed
                names.add(name)
                if finding.weight is Severity.WRONG:
                    essential |= seed - before
                if is_urgent:
                    urgent.setdefault(name)
    tried = {
        targets: _add_environment(patch, targets, seed, frozenset(essential), list(urgent), budget)
        for targets, seed in seeds.items()
    }
    saved = patch.build()
    for targets, candidate in tried.items():
        if candidate and saved.texts:
            try_saved_patch(patch, saved, targets, candidate, budget)
    for name in patch.tried | patch.untried:
        patch.left_over.pop(name, None)
    return patch


def _why_left_over(
    name: str, planned: PlannedFix, is_note: bool, is_urgent: bool, names: set[str]
) -> str:
    targets = planned.targets
    obstacle = targets.obstacle_of(name)
    # A changed template restarts a data store, which a note is not worth.
    if obstacle and (is_note or not planned.candidate):
        return str(obstacle)
    if not is_urgent and targets.is_rendered(name):
        return RENDERED
    if name not in names and len(names) >= MAX_PATCHED_WORKLOADS:
        return f"is beyond the {MAX_PATCHED_WORKLOADS} workloads of one patch; check again after it"
    return ""


def _add_environment(
    patch: CheckPatch,
    targets: Workloads,
    seed: Candidate,
    essential: Candidate,
    urgent: list[str],
    budget: TrialBudget,
) -> Candidate:
    """Try the changes in batches of one shape, or all together if they compete for room.

    Return those that have passed.
    """
    changed = changed_workloads(seed)
    manifests = targets.source_of(min(changed))
    to_try = [each for each in urgent if each in changed]
    is_limited = manifests.of_kind("Node") or manifests.of_kind("ResourceQuota")
    shapes = dict.fromkeys(to_try, "") if is_limited else shapes_of(manifests.of_kind)
    batches = group_by(to_try, lambda name: shapes.get(name, name)).values()
    tried: set[Change] = set()
    untried = set(seed)
    manual: set[Change] = set()
    try:
        for number, batch in enumerate(batches, start=1):
            names = abbreviate_names(map(display_name, batch), 1)
            trials = _BudgetedTrials(targets, budget, f"trying {names}, {number} of {len(batches)}")
            changes = frozenset(each for each in seed if each.workload in batch)
            try:
                repair = trials.repair(
                    trials.feasible(changes), may_scale=False, essential=essential
                )
            except _BudgetSpent:
                patch.is_cut_short = True
                break
            untried -= changes
            tried |= repair.candidate
            manual |= trials.left_to_user(repair.candidate)
            patch.has_rejection |= bool(repair.rejected)
            for name, why in repair.rejected.items():
                patch.left_over[name] = f"has no safe remedy: {why}"
        writer = _BudgetedTrials(targets, budget, "")
        rest = writer.feasible(with_companions(targets, writer.feasible(frozenset(untried))))
        edit_manifests(manifests, targets.edits(rest, manifests))
    except BadInput as error:
        patch.left_over |= dict.fromkeys(changed, f"has no valid remedy: {error}")
        return frozenset()
    patch.add(targets, rest, is_tried=False)
    patch.add(targets, frozenset(tried), is_tried=True)
    patch.add_manual(targets, writer.left_to_user(rest).union(manual))
    return frozenset(tried)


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
