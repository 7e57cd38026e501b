"""What a search of timelines has played and has left, and the phrases that say so."""

from __future__ import annotations

from collections import Counter

from attrs import define, evolve, field

from wavetank.core.output.brief import joined, with_brief
from wavetank.invariants.plurals import format_count
from wavetank.search.assumptions.corners import Peer
from wavetank.search.timelines.inside_rules import InjectionCounts, kind_of
from wavetank.search.timelines.peers import among_several
from wavetank.search.timelines.tasks import Task
from wavetank.search.timelines.timeline import Disturbance, RuleChoice, Timeline
from wavetank.search.timelines.visits import SearchStage, VisitResult

SINGLES_NOUN = with_brief("single disturbances", "single faults or operations")
_CALLS_NOUN = with_brief("single disturbances", "undisturbed calls of your code")

STAGE_TITLES = {
    SearchStage.SINGLES: with_brief("singles", "single events"),
    SearchStage.RETRIES: "Job retries",
    SearchStage.INSIDE: "inside the test",
    SearchStage.REPAIRS: "early repairs",
    SearchStage.VARIATIONS: "other timings",
    SearchStage.PAIRS: "pairs",
    SearchStage.INSIDE_PAIRS: "pairs inside the test",
    SearchStage.DELAYS: "time between calls",
}

_LATER_PHRASES = {
    SearchStage.RETRIES: ", {} sequences of Job retries",
    SearchStage.VARIATIONS: " (and {} other timings)",
    SearchStage.PAIRS: " and {} pairs",
}


@define
class TimelineCoverage:
    """How many timelines of each stage were ``played``, and how many were ``left``.

    - ``singles``: the distinct disturbances that were played alone.
    - ``is_estimate``: the stages for which ``left`` is extrapolated.
    - ``jobs``: the keys of the Jobs and CronJobs that were disturbed at an end of their run.
    - ``most_attempts``: the most attempts of one Job that a timeline has disturbed.
    - ``has_repeated``, ``has_left_job_running``: whether that is so of any :class:`VisitResult`.
    - ``injections``: those of the stage ``INSIDE``.
    - ``opened_rules``: the rules that got an injection in any stage.
    - ``injected_kinds``: each rule with each kind of event that it got.
    - ``singles_of``: for each pod and host, the timelines in which it started or stopped.
    - ``peers``: the same without the timelines in which no other one did.
    - ``peers_of_rules``: those of the visits that called a rule, in order.
    - ``with_timer_offsets``: the timelines that can depend on some, with their stages and those.
    """

    played: Counter[SearchStage] = field(factory=Counter)
    left: Counter[SearchStage] = field(factory=Counter)
    singles: set[Disturbance] = field(factory=set)
    is_estimate: set[SearchStage] = field(factory=set)
    jobs: set[str] = field(factory=set)
    most_attempts: int = 0
    has_repeated: bool = False
    has_left_job_running: bool = False
    injections: InjectionCounts = field(factory=InjectionCounts)
    opened_rules: set[str] = field(factory=set)
    injected_kinds: set[tuple[str, str]] = field(factory=set)
    peers: dict[Peer, list[Timeline]] = field(factory=dict)
    peers_of_rules: dict[Peer, None] = field(factory=dict)
    singles_of: dict[Peer, list[Timeline]] = field(factory=dict)
    with_timer_offsets: list[tuple[Timeline, SearchStage, tuple[str, ...]]] = field(factory=list)

    @property
    def is_complete(self) -> bool:
        """Whether the search played every timeline."""
        # Unary plus drops the counts that are not positive.
        return not +self.left

    def count(self, task: Task, result: VisitResult) -> None:
        """Add a timeline that a visit of the task has played."""
        self.played[task.stage] += 1
        self.has_repeated |= result.has_repeated
        self.has_left_job_running |= result.has_left_job_running
        disturbances = result.timeline.disturbances
        last = disturbances[-1][1] if disturbances else None
        if result.timer_offsets:
            self.with_timer_offsets.append((result.timeline, task.stage, result.timer_offsets))
        for peer in result.peers:
            self.singles_of.setdefault(peer, []).append(result.timeline)
        for peer in among_several(result.peers):
            self.peers.setdefault(peer, []).append(result.timeline)
            if isinstance(last, RuleChoice):
                self.peers_of_rules[peer] = None
        if isinstance(last, RuleChoice) and last.inside:
            self._count_injection(task, last)
            if task.stage is SearchStage.SINGLES:  # it takes the place of the undisturbed call
                self.singles.discard(evolve(last, inside=()))
                self.singles.add(last)
        elif task.slot is not None and len(disturbances) == 1:
            self.singles.add(disturbances[0][1])
        if task.slot is not None and task.slot.job is not None:
            self.jobs.add(task.slot.job.workload)
            self.most_attempts = max(self.most_attempts, len(disturbances))

    def _count_injection(self, task: Task, call: RuleChoice) -> None:
        if task.stage not in (SearchStage.REPAIRS, SearchStage.DELAYS):
            self.opened_rules.add(call.rule)
        self.injected_kinds.add((call.rule, kind_of(call.inside[-1])))
        if task.ordered_group:
            self.injections.cover(task.ordered_group)
        if task.stage is SearchStage.INSIDE:
            self.injections.add(call.rule, call.inside[-1])

    def _has_timelines(self, stage: SearchStage) -> bool:
        return bool(self.played[stage] or self.left[stage])

    def describe(self) -> str:
        """Return a phrase such as ``all 6 single disturbances and 212 of 212 pairs``."""
        text = self.describe_singles()
        has_disturbances = self.singles or self.left[SearchStage.SINGLES]
        if not (self.played[SearchStage.SINGLES] and has_disturbances):
            return text
        for stage, phrase in _LATER_PHRASES.items():
            if self._has_timelines(stage):
                text = joined(text, phrase.format(self.format_progress(stage)))
        return text

    def describe_singles(self) -> str:
        """Return a phrase such as ``all 6 single disturbances``."""
        count = len(self.singles)
        is_cut_short = self.left[SearchStage.SINGLES] > 0
        if not self.played[SearchStage.SINGLES]:
            return "none was completed within the limit" if is_cut_short else "none could be played"
        if is_cut_short:
            return joined(f"{self.format_progress(SearchStage.SINGLES, count)} ", SINGLES_NOUN)
        if not count:
            return with_brief(
                "the undisturbed run; no disturbance is possible", "the undisturbed run"
            )
        are_calls = all(isinstance(each, RuleChoice) and not each.inside for each in self.singles)
        if count == 1:
            noun = "undisturbed call of your code" if are_calls else "one fault or operation"
            return with_brief("the one disturbance", f"the {noun}")
        return joined(f"all {count:,} ", _CALLS_NOUN if are_calls else SINGLES_NOUN)

    def describe_progress(self) -> str:
        """Return a phrase such as ``singles 12 of 12, pairs 4 of 9``, in timelines."""
        phrases = (
            joined(title, f" {self.format_progress(stage)}")
            for stage, title in STAGE_TITLES.items()
            if self._has_timelines(stage)
        )
        return joined(*phrases, separator=", ")

    def format_progress(self, stage: SearchStage, played: int | None = None) -> str:
        """Return a phrase such as ``40 of about 900``."""
        played = self.played[stage] if played is None else played
        total = played + self.left[stage]
        if stage in self.is_estimate:
            rounded = int(float(f"{total:.2g}"))  # to two significant digits
            return f"{played:,} of about {max(rounded, played + 1):,}"
        return f"{played:,} of {total:,}"

    def __str__(self) -> str:
        return f"{format_count(self.played.total(), 'timeline')}: {self.describe()}"
