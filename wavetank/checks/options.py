"""The options of ``wavetank check``, and the budgets that follow from them."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from math import inf

from attrs import evolve, field, frozen

from wavetank.checks.answer_table import AnswerTable
from wavetank.checks.hunt_options import (
    DEFAULT_HUNT_OPTIONS,
    DEFAULT_HUNT_STEPS,
    DEFAULT_TIMELINE_STEPS,
    THOROUGH_HUNT_STEPS,
    TIMELINE_STEPS_PER_HUNT_STEP,
    HuntOptions,
)
from wavetank.checks.result import CheckResult
from wavetank.core.extensions import loaded_extensions
from wavetank.core.models import MANIFESTS_MODEL
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.workloads import all_pod_sources
from wavetank.manifests.unread import UnreadReason
from wavetank.model.cluster.config import KubeConfig
from wavetank.search.hunts.budget import Budget as HuntBudget
from wavetank.search.hunts.hunt import HuntProgress, HuntResult

TIMELINE_STEPS_PER_SECOND = 4_000
"""What each second of a time limit adds to the budget of timelines."""

MAX_PODS_IN_SHORT_CHECK = 5
"""So few pods are simulated in seconds, and their findings can wait for the report."""


@frozen
class CheckOptions:
    """The arguments of :func:`check` that apply to any manifests.

    ``conditions`` holds the options of the hunt. The time limit counts from ``began``, which is the
    monotonic time of creation by default. ``timelines``: whether pairs of operations are played.
    ``questions``: whether the default questions are answered for each Service. ``on_table`` gets
    the name and the table of each environment among several, as it is finished. ``quick`` and
    ``on_rules`` are as in :func:`check`. ``rules_only`` ends a check before the cluster starts.
    """

    paths: tuple[str, ...]
    budget: str | HuntBudget | None = None
    seed: int = 0
    conditions: HuntOptions = DEFAULT_HUNT_OPTIONS
    on_progress: Callable[[HuntProgress], None] = lambda progress: None
    jobs: int = 1
    all_traces: bool = True
    verify_notes: bool = False
    began: float = field(factory=lambda: time.monotonic())
    timelines: bool = field(default=True, kw_only=True)
    questions: bool = field(default=True, kw_only=True)
    on_table: Callable[[str, AnswerTable], None] = field(default=lambda *_: None, kw_only=True)
    quick: bool = field(default=False, kw_only=True)
    on_rules: Callable[[CheckResult], None] | None = field(default=None, kw_only=True)
    rules_only: bool = field(default=False, kw_only=True)

    @property
    def is_custom(self) -> bool:
        """Whether the user has set up the hunt."""
        return bool(loaded_extensions()) or self.conditions != DEFAULT_HUNT_OPTIONS

    @property
    def limit(self) -> HuntBudget:
        """The budget, or the default number of steps."""
        default = HuntBudget(steps=THOROUGH_HUNT_STEPS if self.is_custom else DEFAULT_HUNT_STEPS)
        return default if self.budget is None else HuntBudget.parse(self.budget)

    @property
    def timeline_steps(self) -> float:
        """The budget of timelines, which grows with the limits that the user has set."""
        limit = HuntBudget() if self.budget is None else self.limit
        if limit.steps is not None:
            extra = max(limit.steps - DEFAULT_HUNT_STEPS, 0) * TIMELINE_STEPS_PER_HUNT_STEP
            return DEFAULT_TIMELINE_STEPS + extra
        return DEFAULT_TIMELINE_STEPS + (limit.seconds or 0) * TIMELINE_STEPS_PER_SECOND

    @property
    def ends(self) -> float:
        """The deadline on the monotonic clock."""
        return self.began + (inf if self.limit.seconds is None else self.limit.seconds)

    def with_rules_first(
        self, check: Callable[[CheckOptions], CheckResult], environments: Sequence[Manifests]
    ) -> CheckResult:
        """Run a check. If it is long or lacks input, first give ``on_rules`` the rules' result."""
        is_long = self._may_take_long(environments)
        if self.on_rules and (is_long or _may_lack_input(environments)):
            checked = check(evolve(self, rules_only=True, on_table=lambda *_: None))
            if checked.result.interrupted:
                return checked
            if is_long or checked.skipped:  # a comparison needs only the input that has changed
                self.on_rules(checked)
        return check(self)

    def _may_take_long(self, environments: Sequence[Manifests]) -> bool:
        pods = sum(max(e.replicas, 1) for each in environments for e in all_pod_sources(each))
        has_long_hunt = (self.limit.steps or inf) >= THOROUGH_HUNT_STEPS
        is_large = pods > MAX_PODS_IN_SHORT_CHECK or len(environments) > 1
        return pods > 0 and (is_large or has_long_hunt)

    def empty_result(self, why: str = "") -> CheckResult:
        """Return the result of checking nothing. With a reason, it is undecided."""
        no_hunt = HuntResult(MANIFESTS_MODEL, self.seed, self.limit, None, 0, 0, 0.0, ())
        return CheckResult(self.paths, Manifests(()), KubeConfig(), False, (), no_hunt, (), why)


def _may_lack_input(environments: Sequence[Manifests]) -> bool:
    """Return whether there are workloads to simulate, besides input that could not be read."""
    reasons = {each.obstacle for manifests in environments for each in manifests.unread}
    has_workloads = any(any(all_pod_sources(each)) for each in environments)
    return has_workloads and bool(reasons & {UnreadReason.UNAVAILABLE, UnreadReason.FAILED})
