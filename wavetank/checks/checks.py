"""``wavetank check``: runs all checks on a set of manifests, within one time budget.

First come the static checks: unschedulable pods (with all reasons), budgets that block every drain,
rollouts without capacity for a surge pod, and dangling references. Then each rollout and drain is
simulated without faults. Last comes a hunt with fault injection. Findings are grouped by cause and
returned as values; nothing is printed here.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Sequence

from attrs import evolve, frozen

from wavetank.checks.autoscalers import TWO_SCALERS, autoscaler_causes
from wavetank.checks.budgets import budget_causes
from wavetank.checks.causes import Cause, Weight
from wavetank.checks.claims import NO_VOLUME, claim_causes
from wavetank.checks.conditions import USUAL, Conditions
from wavetank.checks.days import Days, ordinary_days
from wavetank.checks.needs import need_causes
from wavetank.checks.outcomes import ALL_AT_ONCE, CHURN, NOT_LET_IN, joined
from wavetank.checks.parts import is_large, parts
from wavetank.checks.placing.questions import Question, find_placement
from wavetank.checks.ports import port_causes
from wavetank.checks.quotas import quota_causes
from wavetank.checks.references import reference_causes
from wavetank.checks.requests import request_causes
from wavetank.checks.rollouts import drain_causes, paused_causes, rollout_causes, slow_causes
from wavetank.checks.selectors import selector_causes
from wavetank.checks.showing import shown
from wavetank.checks.small import pods_in
from wavetank.checks.suspicions import suspicions
from wavetank.checks.trials import trials
from wavetank.checks.troubles import trouble_causes
from wavetank.extensions import invariants_for
from wavetank.hunts.budget import Budget as HuntBudget
from wavetank.hunts.hunt import HuntProgress, HuntResult, hunt
from wavetank.invariants.feasibility import Infeasible, Undecided
from wavetank.invariants.invariant import Kind
from wavetank.inventory.configuration import config_of, too_many_pods
from wavetank.inventory.demand import Wanted
from wavetank.inventory.installation import as_installed
from wavetank.inventory.kinds import RUN, unlooked, unseen_workloads
from wavetank.inventory.workloads import about
from wavetank.manifests import Manifests, read_manifests
from wavetank.manifests.unmodelled_kinds import may_create_pods
from wavetank.model.cluster.config import KubeConfig
from wavetank.runs.step_failures import hang_watchdog
from wavetank.support.deadlines import time_limit
from wavetank.worlds import MANIFESTS_WORLD, layer_named

CHECKS: tuple[Callable[[Manifests], Iterator[Cause]], ...] = (
    trouble_causes,
    budget_causes,
    quota_causes,
    reference_causes,
    need_causes,
    port_causes,
    claim_causes,
    selector_causes,
    autoscaler_causes,
    paused_causes,
    drain_causes,
    slow_causes,
)
"""The static checks that do not depend on node capacity. Each yields problems and warnings."""

NOT_HUNTED = (CHURN, NOT_LET_IN, NO_VOLUME, TWO_SCALERS)
"""Objects with these findings are left out of the hunt, which would only find them again."""

FINDINGS_MAX = 5

PLACING_S = 20.0
"""The most seconds for static checks. A smaller budget lowers it."""

SHOWING_SHARE = 0.4
DAYS_SHARE = 0.75
REQUESTS_SHARE = 0.6
"""The share of the remaining time for experiments, routine operations and rollouts under traffic.

The hunt gets the rest.
"""

SHOWN_MAX = 3
"""The number of findings with one headline that get their own reproduction."""

SECONDS_A_POD = 0.5
"""With this much budget per pod, a large cluster is simulated whole and not in partitions."""

GRACE_S = 0.3
"""The seconds for which a run may exceed the budget before it is aborted."""


def static_causes(
    manifests: Manifests, config: KubeConfig, ends: float = float("inf")
) -> Iterator[Cause]:
    """Yield the findings that need no simulation. ``ends`` is a deadline on the monotonic clock."""
    ends = min(ends, time.monotonic() + PLACING_S)
    about_room = _placement_causes(manifests, config, ends)
    yield from about_room if manifests.of_kind("Node") else map(_on_made_up_nodes, about_room)
    for causes in CHECKS:
        yield from causes(manifests)


def _placement_causes(manifests: Manifests, config: KubeConfig, ends: float) -> Iterator[Cause]:
    """Yield findings for pods that do not fit on the nodes, now or during a rollout."""
    wanted = Wanted(manifests, config.nodes)
    answer = find_placement(wanted, Question(), lambda: ends - time.monotonic()).answer
    if isinstance(answer, Infeasible):
        for reasons in (answer.reasons, *answer.further):
            yield Cause(
                "not everything can be placed",
                reasons,
                "lower a request, add a node that fits, or relax what the reasons name",
                about_nodes=True,
            )
    elif isinstance(answer, Undecided):
        yield Cause(
            "placement is undecided", (answer.why,), "try again with more time", Weight.UNDECIDED
        )
    else:
        yield from rollout_causes(wanted, ends)


def _on_made_up_nodes(cause: Cause) -> Cause:
    """Make a problem undecided if it depends on nodes, which were generated and are not the
    user's.
    """
    if cause.weight is not Weight.WRONG or not cause.about_nodes:
        return cause
    return evolve(
        cause,
        name=f"{cause.name}, on the nodes that were made up",
        suggestion="add your own nodes: kubectl get nodes -o yaml",
        weight=Weight.UNDECIDED,
    )


@frozen
class Checked:
    """The result of checking manifests.

    - ``paths``: as the user gave them.
    - ``config``, ``made_up``: the model configuration, and whether its nodes are generated.
    - ``causes``: the findings of static checks and of fault-free simulations.
    - ``days``: the routine operations that were simulated.
    - ``result``: the result of the hunt.
    - ``unseen``: the workload kinds that the model does not simulate.
    - ``not_hunted``: why nothing was simulated, or "".
    """

    paths: tuple[str, ...]
    manifests: Manifests
    config: KubeConfig
    made_up: bool
    causes: tuple[Cause, ...]
    result: HuntResult
    unseen: tuple[str, ...]
    not_hunted: str = ""
    days: Days = Days()

    @property
    def problems(self) -> int:
        """The number of definite problems: findings and counterexamples."""
        wrong = sum(cause.weight is Weight.WRONG for cause in self.causes)
        return wrong + sum(trace.verdict != "not_reached" for trace in self.result.traces)

    @property
    def warnings(self) -> int:
        """The number of findings that may be intended."""
        return sum(cause.weight is Weight.WARNING for cause in self.causes)

    @property
    def is_undecided(self) -> bool:
        """Whether no problem was found but something was left unchecked."""
        left_open = any(cause.undecided for cause in self.causes) or self.result.traces
        unknown = any(map(may_create_pods, self.manifests.skipped))
        left_out = self.unseen or unknown or self.not_hunted
        return not self.problems and bool(left_open or left_out)


def check(
    paths: Sequence[str],
    *,
    budget: str = "20s",
    seed: int = 0,
    conditions: Conditions = USUAL,
    on_progress: Callable[[HuntProgress], None] = lambda progress: None,
) -> Checked:
    """Read the manifests, check them, simulate routine operations, and hunt. Raises
    ``BadInput``.
    """
    limit = HuntBudget.parse(budget)
    ends = time.monotonic() + (float("inf") if limit.seconds is None else limit.seconds)
    manifests = as_installed(read_manifests(paths))
    config, made_up = config_of(manifests)
    config = conditions.of(config)

    def share(part: float) -> float | None:
        return None if limit.seconds is None else max(ends - time.monotonic(), 0.1) * part

    causes = list(static_causes(manifests, config, ends))
    not_hunted = why_not_run(manifests)
    days, result = Days(), HuntResult(MANIFESTS_WORLD, seed, limit, None, 0, 0, 0.0, ())
    with time_limit(share(SHOWING_SHARE)) as suspecting, hang_watchdog():
        causes += judged(_confirmed(suspicions(manifests), config), manifests)
    with time_limit(share(SHOWING_SHARE)), hang_watchdog():
        _show(causes, config)
    if not not_hunted:
        partitions = parts(manifests, config) if is_large(config) else ()
        has_time = (limit.seconds or 0) >= SECONDS_A_POD * pods_in(config)
        isolated = trials(manifests, config)
        days = ordinary_days(
            config, share(DAYS_SHARE), on_progress, isolated, () if has_time else partitions
        )
        causes = list(judged(joined(causes, days.outcomes), manifests))
        with time_limit(share(REQUESTS_SHARE)) as asking, hang_watchdog():
            down = {cause.about for cause in causes if cause.name == ALL_AT_ONCE}
            causes += request_causes(manifests, config, down) if days.is_at_rest else ()
        if suspecting.passed or asking.passed or not days.is_whole:
            causes.append(_out_of_time(limit))
        left = evolve(limit, seconds=share(1))
        excluded = {cause.about for cause in causes if cause.name.startswith(NOT_HUNTED)}
        config = evolve(
            config, objects=tuple(o for o in config.objects if about(o) not in excluded)
        )
        result = _hunted(config, left, seed, on_progress) or result
        if not result.episodes and not result.interrupted:
            not_hunted = f"the time was up before a single run of this cluster was over: {limit}"
    traces = tuple(evolve(trace, manifests=tuple(paths)) for trace in result.traces)
    return Checked(
        tuple(paths),
        manifests,
        config,
        made_up,
        tuple(sorted(causes, key=lambda cause: list(Weight).index(cause.weight))),
        evolve(result, budget=limit, traces=traces),
        unseen_workloads(manifests, RUN),
        not_hunted,
        days,
    )


def _confirmed(suspected: Iterable[Cause], config: KubeConfig) -> Iterator[Cause]:
    """Yield the suspected findings that their experiments confirm."""
    tried = (shown(cause, config) for cause in suspected)
    return (cause for cause in tried if cause.shown is not None)


def _show(causes: list[Cause], config: KubeConfig) -> None:
    """Attach reproductions to the first findings of each headline.

    The list is updated in place, because the deadline may interrupt at any point.
    """
    places: dict[tuple[str, Weight], list[int]] = {}
    for place, cause in enumerate(causes):
        places.setdefault((cause.name, cause.weight), []).append(place)
    for nth in range(SHOWN_MAX):
        for place in (alike[nth] for alike in places.values() if nth < len(alike)):
            causes[place] = shown(causes[place], config)


def _out_of_time(limit: HuntBudget) -> Cause:
    message = f"the time was up before every rollout and drain had had its run: {limit}"
    return Cause("not everything was tried", (message,), "a larger --budget", Weight.UNDECIDED)


def _hunted(
    config: KubeConfig, budget: HuntBudget, seed: int, on_progress: Callable[[HuntProgress], None]
) -> HuntResult | None:
    """Run the hunt. Return None if the time runs out before it starts.

    Liveness invariants are skipped for a large cluster, where one convergence would use all the
    time.
    """
    layer, result = layer_named(MANIFESTS_WORLD), None
    invariants = invariants_for(layer)
    if is_large(config):
        invariants = tuple(each for each in invariants if each.kind is not Kind.EVENTUALLY)
    with time_limit(None if budget.seconds is None else budget.seconds + GRACE_S) as end:
        result = hunt(
            layer,
            config,
            invariants,
            budget=budget,
            seed=seed,
            findings_max=FINDINGS_MAX,
            on_progress=on_progress,
        )
    return evolve(result, interrupted=False) if result is not None and end.passed else result


def judged(causes: Iterator[Cause], manifests: Manifests) -> Iterator[Cause]:
    """Downgrade simulated findings that depend on generated nodes.

    Warnings that the loss of a node leaves too few are dropped, since the real number is unknown.
    """
    for cause in causes:
        if cause.shown is None or manifests.of_kind("Node"):
            yield cause
        elif not (cause.about_nodes and cause.weight is Weight.WARNING):
            yield _on_made_up_nodes(cause)


def why_not_run(manifests: Manifests) -> str:
    """Return why these manifests are not simulated, or "" if they are."""
    only = unlooked(manifests)
    if only:
        return f"nothing in it is run, or looked at by a check: {only}; nothing was hunted"
    return too_many_pods(manifests)
