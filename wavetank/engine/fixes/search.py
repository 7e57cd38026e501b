"""The search for the smallest combination of remedies with which a test passes.

It starts from the unchanged manifests. Each failure of a candidate suggests remedies to add to it,
so a probe follows a preStop sleep only if requests then fail for the lack of one. A candidate that
passes the cheap runs loses the remedies that it does not need, and then gets the whole test.

In a large cluster even those runs are slow. They get only a share of the time, so that a verified
fix comes first, and the time that is left then goes into making it smaller.

If a claim is about many Services, each is first repaired on its own slice (``question_trials``).
A claim that no remedy can make true, such as one about a single database, is set aside and named.

The cheap runs are those that have failed so far, and each single disturbance with slow containers,
late endpoints and packed placements. In the default questions, a workload without a Service is
tested as if it had one. Generated nodes are generated again for the patched manifests.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from heapq import heappop, heappush
from itertools import count
from textwrap import shorten, wrap
from typing import Any

from wavetank.core.errors import BadInput, InternalError
from wavetank.core.output.failure_listener import announce_interrupt
from wavetank.core.output.status_line import status_line_of_test
from wavetank.core.runs.run import Run
from wavetank.core.secrets.secret_texts import hide_in_message
from wavetank.core.traces.trace import NO_FIX_TRIED
from wavetank.core.variants.restrictions import cluster_config
from wavetank.engine.cpu_limit import (
    CpuLimit,
    OutOfTime,
    check_cpu_limit,
    cpu_limit,
    cut_short_after,
)
from wavetank.engine.fixes.candidates import (
    Candidate,
    Change,
    Workloads,
    changed_workloads,
    in_order,
    weakened,
)
from wavetank.engine.fixes.guidance import GENERAL_REMEDIES, lacks_replicas, suggested_remedies
from wavetank.engine.fixes.obstacles import GENERATED, describe_left_over
from wavetank.engine.fixes.own_drains import find_blocked_drain
from wavetank.engine.fixes.placement_remedies import MIN_DOMAINS_CAVEAT
from wavetank.engine.fixes.question_trials import NO_SERVICE_FARES_WORSE, QuestionTrials
from wavetank.engine.fixes.remedies import MORE_REPLICAS
from wavetank.engine.fixes.trials import FailedTest, Refutation, SeparateClaims
from wavetank.invariants.plurals import format_count
from wavetank.manifests.fixes.edits import Edit
from wavetank.manifests.fixes.merging import record_fix
from wavetank.manifests.fixes.patches import Patch
from wavetank.manifests.fixes.side_effects import describe_side_effects
from wavetank.manifests.overlay import Overlay, reading_through
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour
from wavetank.report.explanation.causes import CauseKind, is_in_control_plane
from wavetank.search.assumptions.durations import DurationRanges

MAX_UNSUGGESTED = 24
"""Most candidates that are tried with a remedy that no cause suggests."""

_SUGGESTED, _FOLLOWS_A_GUESS, _GUESS = range(3)
"""How a candidate's last remedy was chosen. Lower ranks are tried first."""

MAX_LISTED = 4
MAX_REASON_LENGTH = 160
"""Most refuted candidates that a report lists, and most characters for why each is."""

MAX_LINE_LENGTH = 130

SHORTCUT_SHARE = 0.1
"""The share of the time limit for one screening, and for minimising a fix before it is verified."""

LARGE_APPLICATION = 5
LARGE_APPLICATION_SHARE = 0.25
"""The number of changed workloads from which a repair by slices gets this share of the limit."""

MAX_WORKLOADS_READ = 3
"""A failure without a known cause is blamed on the workloads that it read, if they are so few."""

_CLASS_LOCATION = re.compile(r"^(\S+\.py:\d+: )?[A-Z]\w*: ")

_PASSED_FAILURES = "the run that failed, but not yet the rest of the test"
_PASSED_SCREENING = "the screening, but not yet the whole test"
_PARTLY_TRIED = "the runs that failed pass; the whole test was cut short, so run it again"
_MORE_TIME = "raise fix_seconds or --tank-fix-seconds to try more"
_MAY_NOT_BE_SMALLEST = "note: it may not be the smallest fix; a longer search may remove a change"

TrialConditions = Callable[[Overlay], AbstractContextManager[object]]
"""Returns the context in which a test runs on the manifests of an overlay."""


def not_tried(reason: str) -> list[str]:
    """Return the lines for a failure to which no remedy was applied."""
    return [NO_FIX_TRIED + reason]


def search_for_fix(
    test: FailedTest,
    behaviours: Mapping[str, Behaviour],
    ranges: DurationRanges,
    seconds: float,
    conditions: TrialConditions = reading_through,
    claims: SeparateClaims | None = None,
    *,
    has_client: bool = False,
) -> list[str]:
    """Return the lines that give a fix or say why there is none.

    If the failed run ``has_client``, a further replica might only hide a defect in that code.
    """
    search = _Search(test, seconds, conditions, claims, has_client=has_client)
    try:
        lines = search.run(behaviours, ranges)
    except OutOfTime:
        lines = search.describe_interruption(f"within {seconds:g} CPU-seconds; {_MORE_TIME}")
    except KeyboardInterrupt:
        announce_interrupt()
        lines = search.describe_interruption("before the search was interrupted")
    except (Exception, InternalError) as error:  # the failure itself must still be reported
        lines = [f"none found: the search raised {error!r:.200}"]
    if search.fix is not None:
        patch, description, diff = search.fix
        record_fix(patch)
        lines = [*description, *search.caveat, *diff]
    return [line.replace("\n", "\\n") for line in lines]  # no name can pose as the diff's heading


class _Search:
    """One search.

    - ``_refuted``: the candidates that are no fix, in the order in which they were tried.
    - ``_unsuggested``: those with a remedy that no cause has suggested.
    - ``_screened``: those that have passed all but the whole test, as far as there was time.
    - ``_progress``: the candidate that has passed the most and is not refuted, and what it passed.
    - ``fix``: the patch of the smallest candidate that has passed the test, with the lines that
      describe it and those that give it.
    - ``caveat``: what to add to the fix if the search ends now.
    - ``_left_over``: why a workload or a claim gets no remedy, by its name.
    - ``_is_blocked``: whether the test cannot pass, because of one of these.
    - ``_is_application``: whether the search began with a repair of each failing Service.
    """

    _workloads: Workloads
    _questions: QuestionTrials

    def __init__(
        self,
        test: FailedTest,
        seconds: float,
        conditions: TrialConditions,
        claims: SeparateClaims | None,
        *,
        has_client: bool,
    ) -> None:
        self._has_client = has_client
        self._test = test
        self._original = Overlay()
        self._conditions = conditions
        self._queue: list[tuple[tuple[int, ...], Candidate, frozenset[str]]] = []
        self._serial = count()
        self._refuted: dict[Candidate, Refutation] = {}
        self._unsuggested: set[Candidate] = set()
        self._screened: set[Candidate] = set()
        self._progress: tuple[Candidate, str] | None = None
        self._advice: tuple[str, ...] = ()
        self._original_runs: Sequence[Run[Any]] = ()
        self.fix: tuple[Patch, list[str], list[str]] | None = None
        self._claims = claims
        self.caveat = [_MAY_NOT_BE_SMALLEST]
        self._left_over: dict[str, str] = {}
        self._is_blocked = self._is_application = False
        self._limit = CpuLimit(seconds, self._show_progress)
        self._shortcut_seconds = SHORTCUT_SHARE * seconds
        self._verify_seconds = 0.0
        self._show: Callable[[str], None] = lambda text: None
        self._stage = "repeating the failure"

    def run(self, behaviours: Mapping[str, Behaviour], ranges: DurationRanges) -> list[str]:
        """Search for a ``fix``. Return the lines to report if there is none."""
        with status_line_of_test() as self._show, cpu_limit(self._limit):
            return self._search(behaviours, ranges)

    def _show_progress(self) -> None:
        seconds = f"{self._limit.used:.0f}/{self._limit.seconds:g} CPU-s"
        state = "fix found, minimising" if self.fix else "finding a fix"
        self._show(f"{state} ({seconds}, Ctrl-C ends it): {self._stage}")

    def _search(self, behaviours: Mapping[str, Behaviour], ranges: DurationRanges) -> list[str]:
        first = self._attempt(self._original, self._test.repeat_failures)
        if first is None:
            return not_tried("the failure does not repeat, so a pass would prove nothing")
        if is_in_control_plane(first.causes):
            return not_tried("the cause is in the control plane, and not in a workload")
        self._advice = first.advice
        self._original_runs = self._test.repeated_runs()
        self._workloads = Workloads(list(self._original.read.values()), behaviours, ranges)
        self._workloads.learn(first.behaviours, first.causes)
        clusters = filter(None, (cluster_config(each.config) for each in self._original_runs))
        pools = next((each.node_pools for each in clusters), FrozenMap())
        self._questions = QuestionTrials(self._workloads, node_pools=pools)
        if self._claims and (subjects := self._claims.failing_subjects()):
            self._push(_SUGGESTED, self._repair_subjects(subjects), frozenset())
        else:
            self._extend(frozenset(), first, frozenset(), is_unsuggested=False)
        while self._queue and not self._is_blocked:
            (rank, *_), candidate, blamed = heappop(self._queue)
            if candidate in self._refuted or self._is_hopeless(candidate):
                continue
            if rank != _SUGGESTED:
                self._unsuggested.add(candidate)
            if len(self._unsuggested) > MAX_UNSUGGESTED:
                break
            if self._passes_screening(candidate):
                if not candidate:  # only what was set aside fails
                    break
                if self._is_application:
                    if self._verify_application(candidate):
                        return []
                elif self._passes_test(candidate := self._reduced(candidate)):
                    self._minimise(candidate)
                    return []
            failure = self._refuted[candidate]
            tried = self._edits(candidate)
            has_learnt = self._workloads.learn(failure.behaviours, failure.causes)
            if has_learnt and tried != self._edits(candidate):
                self._retry(rank, candidate, blamed)
            else:
                self._extend(candidate, failure, blamed, rank != _SUGGESTED)
        self._refuted.pop(frozenset(), None)
        if not self._refuted and self._left_over:
            return ["none found", *self._describe_advice()]
        if not self._refuted:
            reason = "no remedy applies to this cause"
            if not first.causes and not first.advice:
                reason = "the cause is unknown, and no remedy applies to what the check read"
            return [*not_tried(reason), *self._describe_advice()]
        headline = f"none found: {format_count(len(self._refuted), 'change')} tried"
        return [headline, *self._describe_refuted(), *self._describe_advice()]

    def _attempt(self, overlay: Overlay, run: Callable[[], Refutation | None]) -> Refutation | None:
        check_cpu_limit()
        try:
            with self._conditions(overlay):
                return run()
        except BadInput as error:
            return Refutation(_CLASS_LOCATION.sub("", str(error)), is_final=True)

    def _edits(self, candidate: Candidate) -> list[list[Edit]]:
        return [edits for *_, edits in self._workloads.located_edits(candidate)]

    def _push(self, rank: int, candidate: Candidate, blamed: frozenset[str], size: int = 0) -> None:
        heappush(self._queue, ((rank, -len(blamed), size, next(self._serial)), candidate, blamed))

    def _retry(self, rank: int, candidate: Candidate, blamed: frozenset[str]) -> None:
        """Queue a candidate again, because its amounts or the test's claims have changed."""
        self._refuted.pop(candidate, None)
        self._screened.clear()
        self._push(rank, candidate, blamed)

    def _obstacle_to(self, failure: Refutation) -> dict[str, str]:
        """Return the workload that is generated, or whose single replica no remedy can double."""
        for each in failure.causes:
            if each.workload in self._workloads and self._workloads.is_generated(each.workload):
                return {each.workload: GENERATED}
        for each in (e for e in failure.causes if e.kind is CauseKind.SINGLE_REPLICA):
            if found := self._workloads.obstacle_of(each.workload):
                return {each.workload: str(found)}
        return {}

    def _repair_subjects(self, failures: Sequence[Refutation]) -> Candidate:
        """Return the remedies for all failing subjects, and set aside those that can have none."""
        assert self._claims is not None
        self._stage = "repairing each Service"
        self._is_application = True
        self.caveat = []
        seed: Candidate = frozenset()
        for each in failures:
            if (obstacle := self._obstacle_to(each)) and self._claims.set_aside(each.claim):
                self._left_over |= obstacle
            elif not obstacle:
                self._workloads.learn((), each.causes)
                seed |= self._workloads.with_remedy_for_each(frozenset(), each.causes)
        return self._repaired(seed)

    def _repaired(self, seed: Candidate, others: Sequence[str] = ()) -> Candidate:
        if not seed and not others:
            return seed
        with self._conditions(Overlay()):
            return self._questions.repair(seed, others, may_scale=True).candidate

    def _verify_application(self, candidate: Candidate) -> bool:
        """Return whether the candidate is recorded as the fix. The whole test may be cut short."""
        if self._passes_questions(candidate):
            self._record(candidate, _PARTLY_TRIED)
            is_large = len(changed_workloads(candidate)) >= LARGE_APPLICATION
            with cut_short_after(
                self._limit.seconds * (LARGE_APPLICATION_SHARE if is_large else 1)
            ):
                if not self._passes_test(candidate):
                    self.fix = None
        return self.fix is not None

    def _reduced(self, candidate: Candidate) -> Candidate:
        if self._progress == (candidate, _PASSED_SCREENING):  # it was not cut short
            with cut_short_after(self._shortcut_seconds):
                for smaller in self._reductions(candidate):
                    candidate = smaller
        return candidate

    def _go_on_without(
        self, parent: Candidate, failure: Refutation, blamed: frozenset[str]
    ) -> None:
        """Set aside a claim that cannot hold. If it is the only one, repair what else it needs."""
        if self._claims and self._claims.set_aside(failure.claim):
            self._retry(_SUGGESTED, parent, blamed)
            return
        self._is_blocked = True
        needed = self._workloads.behind(failure.needs)
        others = [each for each in needed if not self._workloads.obstacle_of(each)]
        seed = frozenset(e for e in parent if e.workload not in self._left_over)
        if (others or self._is_application) and (candidate := self._repaired(seed, others)):
            self.caveat = []
            self._record(candidate, "the test still fails, for what is left over")

    def _is_hopeless(self, candidate: Candidate) -> bool:
        return any(why.is_final and part <= candidate for part, why in self._refuted.items())

    def _extend(
        self, parent: Candidate, failure: Refutation, blamed: frozenset[str], is_unsuggested: bool
    ) -> None:
        """Queue the parent with each further remedy. ``blamed``: the workloads of its ancestors.

        Suggested remedies come first. Among them, a failure that has moved on to another workload
        counts as progress; otherwise the smaller candidate is first. Once several workloads have
        failed, there are too many combinations, so a remedy for every cause at once goes first,
        also for the other workloads that the failed requests need.
        """
        if is_in_control_plane(failure.causes):
            return
        named = [each.workload for each in failure.causes if each.workload in self._workloads]
        read = self._workloads.among(failure.objects_read)
        if len(read) > MAX_WORKLOADS_READ:
            read = []
        suspects = list(dict.fromkeys(named or read))
        rank = _FOLLOWS_A_GUESS if is_unsuggested else _SUGGESTED
        options = [(rank, *each) for each in suggested_remedies(failure.causes)]
        # More replicas would pass the test, and leave the autoscaler broken.
        would_hide = any(each.kind is CauseKind.INACTIVE_AUTOSCALER for each in failure.causes)
        if not is_unsuggested and not would_hide:
            options += [(_GUESS, remedy, name) for name in suspects for remedy in GENERAL_REMEDIES]
        if self._has_client and not lacks_replicas(failure.causes):
            options = [each for each in options if each[1] is not MORE_REPLICAS]
        blamed = blamed.union(suspects[:1])
        permitted = self._workloads.permitted
        combined = permitted(self._workloads.with_remedy_for_each(parent, failure.causes))
        left_over = self._obstacle_to(failure)
        if self._is_application and combined == parent and failure.claim and not left_over:
            left_over = {failure.claim: f"has no remedy: {failure.reason}"}
        if left_over and combined == parent:
            self._left_over |= left_over
            self._go_on_without(parent, failure, blamed)
            return
        if combined != parent and (len(blamed) > 1 or self._is_application):
            for change in in_order(combined - parent):
                for needed in self._workloads.behind(failure.needs):
                    combined = self._workloads.copied(combined, change, needed)
            self._push(rank, permitted(combined), blamed)
        for rank, remedy, workload in options:
            child = self._workloads.extended(parent, remedy, workload)
            if child is not None and child == permitted(child):
                self._push(rank, child, blamed, sum(each.strength for each in child))

    def _passes_screening(self, candidate: Candidate) -> bool:
        # The single disturbances may be cut short, because the whole test has them too.
        if candidate in self._screened or candidate in self._refuted:
            return candidate not in self._refuted
        self._stage = f"screening candidate {len(self._refuted) + 1}"
        overlay = self._workloads.patch(candidate).overlay()
        earlier = self._progress
        refutation = self._attempt(overlay, self._test.repeat_failures)
        if refutation is None:
            self._progress = earlier or (candidate, _PASSED_FAILURES)
            refutation = self._attempt(overlay, self._find_blocked_drain)
        if refutation is None and not (self._is_application and candidate):
            with cut_short_after(self._shortcut_seconds):
                refutation = self._attempt(overlay, self._test.screen)
                self._progress = candidate, _PASSED_SCREENING
        if refutation is not None:
            self._refuted[candidate] = refutation
            self._progress = earlier
            return False
        self._screened.add(candidate)
        return True

    def _passes_questions(self, candidate: Candidate) -> bool:
        self._stage = "asking the default questions"
        if harm := self._attempt(Overlay(), lambda: self._questions.find_harm(candidate)):
            self._refuted[candidate] = harm
            self._progress = None
            self._screened.discard(candidate)
        return harm is None

    def _record(self, candidate: Candidate, tried: str) -> None:
        patch = self._workloads.patch(candidate)
        description = [*self._describe_fix(candidate, tried), *describe_side_effects(patch)]
        self.fix = patch, description, list(patch.lines())

    def _passes_test(self, candidate: Candidate) -> bool:
        if not self._passes_questions(candidate):
            return False
        self._stage = "running the whole test"
        patch = self._workloads.patch(candidate)
        began = self._limit.used
        if (refutation := self._attempt(patch.overlay(), self._test.verify)) is not None:
            self._refuted[candidate] = refutation
            self._progress = None
            self._screened.clear()  # there is one more failure to repeat
            return False
        aside = ", without what is left over" if self._left_over else ""
        self._record(candidate, self._test.describe_pass() + aside)
        self._verify_seconds = self._limit.used - began
        return True

    def _minimise(self, verified: Candidate) -> None:
        """Make the fix smaller. A smaller one replaces it only by passing the whole test."""
        while not self._is_minimal(verified):
            found: list[Candidate] = []
            with cut_short_after(self._limit.seconds - self._limit.used - self._verify_seconds):
                found += [verified, *self._reductions(verified)]
            if not found:  # no time would be left to verify a smaller one
                return
            if found[-1] != verified and self._passes_test(found[-1]):
                verified = found[-1]
        self.caveat = []

    def _is_minimal(self, candidate: Candidate) -> bool:
        smaller = (self._weakened(candidate, each) for each in candidate)
        return all(not each or each in self._refuted for each in smaller)

    def _weakened(self, candidate: Candidate, change: Change) -> Candidate:
        return self._workloads.permitted(weakened(candidate, change))

    def _find_blocked_drain(self) -> Refutation | None:
        for runs in zip(self._original_runs, self._test.repeated_runs(), strict=False):
            if node := find_blocked_drain(*runs):
                return Refutation(f"rejected, because the test's drain of {node} stays blocked")
        return None

    def _reductions(self, candidate: Candidate) -> Iterator[Candidate]:
        """Yield ever smaller candidates that pass the screening."""
        for change in reversed(in_order(candidate)):
            smaller = self._weakened(candidate, change)
            if smaller and self._passes_screening(smaller):
                yield smaller
                yield from self._reductions(smaller)
                return

    def _describe_fix(self, candidate: Candidate, tried: str) -> Iterator[str]:
        yield from self._workloads.describe(candidate)
        caveats = dict.fromkeys(self._workloads.caveats(candidate))
        has_price = any(each.endswith(MIN_DOMAINS_CAVEAT) for each in caveats)
        price = ", except as noted" if has_price else ""
        yield f"tried: {tried}"
        yield f"tried: {NO_SERVICE_FARES_WORSE}{price}"
        yield from (f"note: {each}" for each in caveats)
        yield from describe_left_over(self._left_over, MAX_LINE_LENGTH)

    def _describe_refuted(self) -> Iterator[str]:
        """Yield why the likeliest candidates failed, and then the remedies of all others."""
        listed = [each for each in self._refuted if each not in self._unsuggested]
        listed = listed[-1:] if self._is_blocked else listed[:MAX_LISTED]
        for candidate in listed:
            reason = shorten(self._refuted[candidate].reason, MAX_REASON_LENGTH, placeholder=" ...")
            yield from _list_item(self._workloads.describe(candidate), reason)
        if others := [each for each in self._refuted if each not in listed]:
            more = "more " if listed else ""
            title = f"{len(others)} {more}made from these"
            *lines, last = self._workloads.describe(frozenset().union(*others))
            yield from _list_item([title, *lines], last)

    def describe_interruption(self, when: str) -> list[str]:
        """Return how far the search got, unless it has a ``fix`` to report."""
        if self.fix is not None:
            return []
        lines = [f"none was verified {when}"]
        if self._progress is not None:
            candidate, passed = self._progress
            lines += _list_item(self._workloads.describe(candidate), f"passed {passed}")
        return [*lines, *self._describe_refuted(), *self._describe_advice()]

    def _describe_advice(self) -> Iterator[str]:
        yield from describe_left_over(self._left_over, MAX_LINE_LENGTH)
        if self._advice:
            yield f"not tried, because it is outside the remedies: {'; '.join(self._advice[:2])}"


def _list_item(parts: Sequence[str], last: str) -> Iterator[str]:
    """Yield a short item as one line, and any other with a line for each part."""
    if len(parts) == 1 and len(line := f"- {parts[0]}: {last}") <= MAX_LINE_LENGTH:
        yield line
        return
    for index, part in enumerate((*parts, last)):
        yield from wrap(
            hide_in_message(part),
            MAX_LINE_LENGTH,
            initial_indent="  " if index else "- ",
            subsequent_indent="    ",
            break_long_words=False,
            break_on_hyphens=False,
        )
