"""Reports on claims with subjects: all that fail, and how far the placements packed those checked.

A test stops at its first failure. If that is of such a claim, the timelines are played on, with
each subject that fails set aside, until they end or none is left. The list depends only on that
search, so it is the same whether the first failure was searched for or came from the example
database.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from hypothesis import settings

from wavetank.core.output.brief import labelled, with_brief
from wavetank.core.traces.disturbances import is_disturbance
from wavetank.engine.search_order import SearchOrder
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.plurals import format_count, plural_of
from wavetank.model.api.service import Service
from wavetank.report.explanation.causes import CauseKind
from wavetank.report.explanation.explanation import Explanation
from wavetank.report.explanation.failures import explain_failure_in
from wavetank.report.explanation.history import History
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.search.assumptions.leaders import describe_leaders
from wavetank.search.timelines.coverage import TimelineCoverage
from wavetank.stateful.claims.own_invariants import (
    SubjectFailure,
    SubjectsFailed,
    deadline_key,
    failed_subject,
)
from wavetank.stateful.claims.subjects import Selection, format_names, selected_pods, subjects_of
from wavetank.stateful.context.case_failures import CaseFailure
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.scripts import MachineFailure, RuleInvocation
from wavetank.stateful.options.assumptions import has_claims_to_vary
from wavetank.stateful.searches.timeline_client import MachineClient, has_timelines
from wavetank.stateful.traces.machine_traces import add_section

FAILING_SUBJECTS_TITLE = "All failures"

_STRUCTURAL_CAUSES = (CauseKind.SINGLE_REPLICA, CauseKind.COLOCATED)
"""The causes that say why a disturbance was enough. They are listed besides the main cause."""


def add_failing_subjects(test: MachineTest, failure: CaseFailure, wanted: settings) -> None:
    """If a claim has failed for one subject, list all subjects that fail in any timeline."""
    machine = failure.machine
    shrunk = failure.shrunk
    if (subject := failed_subject(shrunk.error)) is None:
        return
    if not has_timelines(test) or not test.may_generate(wanted):
        line = f"{shrunk.name} fails for {subject}; without timelines, no other is looked for"
        add_section(shrunk.error, FAILING_SUBJECTS_TITLE, [line])
        return
    survey = _Survey(test, MachineClient(machine, wanted), (shrunk.name, subject))
    try:
        with test.subjects.listing_failures():
            survey.play()
    finally:
        add_section(shrunk.error, FAILING_SUBJECTS_TITLE, survey.describe())


class _Survey:
    """The search for all failing subjects. ``failures`` has the lines about each."""

    def __init__(self, test: MachineTest, client: MachineClient, reported: tuple[str, str]) -> None:
        self._test = test
        self._client = client
        self.failures = {reported: ["in the run of this report"]}
        self._played: dict[Assumptions, TimelineCoverage] = {}
        self._cut_short: Counter[str] = Counter()

    def play(self) -> None:
        """Play the timelines under all assumptions, until every subject has failed."""
        order = SearchOrder(self._client, is_counted=False)
        while not self._has_every_subject_failed():
            outcome = order.play()
            if outcome.timeline is None:
                self._played = order.coverage()
                return
            if outcome.failure is None:
                self._cut_short[f"an error: {outcome.bad_input}"] += 1
            else:
                self._set_aside(outcome.failure, outcome.timeline.assumptions)

    def _has_every_subject_failed(self) -> bool:
        selections = self._test.subjects.selections.items()
        return all(
            (name, key) in self.failures for name, each in selections for key in each.checked
        )

    def _set_aside(self, failure: MachineFailure, assumptions: Assumptions) -> None:
        error = failure.error
        assert isinstance(error, SubjectsFailed)
        if error.other:
            self._cut_short[f"a failure of {error.other}"] += 1
        if not error.failures:
            return
        history = History.of_run(failure.run)
        earlier = dict[int, History]()
        for each in error.failures:
            if id(each.plane) not in earlier:
                earlier[id(each.plane)] = history.at(each.plane) or History(each.plane)
            found = explain_failure_in(earlier[id(each.plane)], each.reads)
            key = deadline_key(each.name, each.subject)
            self._test.subjects.set_aside(key, found.causes if found else ())
            self.failures[each.name, each.subject] = [
                _describe_disturbances(failure, each) + self._describe_assumptions(assumptions),
                _describe_cause(found, each),
            ]

    def _describe_assumptions(self, assumptions: Assumptions) -> str:
        if assumptions.placement:
            return f" (with pods {assumptions.placement})"
        if assumptions.leaders:
            return f" (if {describe_leaders(assumptions.leaders)})"
        space = self._test.setup().assumptions
        if space is None or assumptions == LUCKIEST:
            return ""
        return f" (with {space.describe_durations(assumptions)})"

    def describe(self) -> Iterator[str]:
        """Yield the failing subjects of each claim, and then what was played."""
        for name, selection in self._test.subjects.selections.items():
            failed = sorted(key for claim, key in self.failures if claim == name)
            count = format_count(len(selection.checked), selection.kind, plural_of(selection.kind))
            heading = f"{name} fails for {len(failed):,} of {count}"
            yield f"{heading}:" if failed else heading
            for key in failed:
                first, *causes = self.failures[name, key]
                yield from (f"  {key}: {first}", *(f"    {each}" for each in causes))
            yield from selection.describe_unchecked(is_verbose=True)
        for reason, times in self._cut_short.items():
            yield f"{format_count(times, 'timeline')} ended early, at {reason}"
        if self._played:
            yield from self._describe_search()
        elif not self._has_every_subject_failed():
            yield "the search was interrupted, so the others are undecided"

    def _describe_search(self) -> Iterator[str]:
        others = [each for key, each in self._played.items() if key != LUCKIEST]
        yield labelled("searched", [self._played[LUCKIEST].describe()])
        if others:
            count = format_count(
                len(others), "other timing or placement", "other timings and placements"
            )
            total = format_count(sum(each.played.total() for each in others), "timeline")
            limit = "" if all(each.is_complete for each in others) else ", which is not all"
            yield with_brief(
                f"searched under {count}: {total}{limit}", f"searched under {count}{limit}"
            )
        yield from _describe_packing(self._test)
        yield "random runs may find more once these are fixed or excluded"


def _describe_disturbances(failure: MachineFailure, subject: SubjectFailure) -> str:
    """Return the faults, user operations and calls of rules before a subject failed."""
    entries = (span.entry for span in failure.spans if span.start < subject.steps)
    texts = [
        f"{each.rule}()" if isinstance(each, RuleInvocation) else each.sentence()
        for each in entries
        if isinstance(each, RuleInvocation) or is_disturbance(failure.run.model, each)
    ]
    return ", then ".join(texts) or "without any disturbance"


def _describe_cause(found: Explanation | None, subject: SubjectFailure) -> str:
    if found is None or found.circumstances:
        return subject.message
    main = found.causes[:1]
    structural = [each for each in found.causes[1:] if each.kind in _STRUCTURAL_CAUSES][:1]
    return " ".join(("; ".join(map(str, (*main, *structural))) or found.headline).split())


def _usable_assumptions(test: MachineTest) -> Iterator[Assumptions]:
    """Yield the assumptions under which the test plays its timelines."""
    yield LUCKIEST
    setup = test.setup()
    if setup.assumptions is not None and has_claims_to_vary(test.definitions, test.options, setup):
        yield from filter(test.cluster.setups.can_start, setup.assumptions.alternatives())


def add_packing_to_summary(test: MachineTest) -> None:
    """Say in the summary of a pass which Services never had all their pods on one node."""
    if test.subjects.selections and test.totals.timelines is not None:
        test.totals.add_slice_lines(_describe_packing(test))


def _describe_packing(test: MachineTest) -> Iterator[str]:
    for name, selection in test.subjects.selections.items():
        subjects = subjects_of(test.checks[name])
        if subjects is not None and subjects.needs_pods:
            spread = _never_packed(test, selection)
            total = len(selection.checked)
            never = f"; never for {format_names(spread)}" if spread else ""
            yield (
                f"{name}: {total - len(spread):,} of {format_count(total, 'Service')} had all "
                f"their pods on one node in some placement{never}"
            )


def _never_packed(test: MachineTest, selection: Selection) -> list[str]:
    spread = list(selection.checked)
    for assumptions in _usable_assumptions(test):
        plane = control_plane_of(test.cluster.setup_under(assumptions).start.state)
        services = ((key, plane.object(Service, key)) for key in spread)
        spread = [
            key
            for key, service in services
            if not service or len({p.spec.node_name for p in selected_pods(plane, service)}) != 1
        ]
    return spread
