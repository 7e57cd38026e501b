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

from wavetank.checks.autoscalers import TWO_SCALERS, check_autoscalers
from wavetank.checks.budgets import check_budgets
from wavetank.checks.claims import NO_VOLUME, check_claims
from wavetank.checks.cluster_health import check_cluster_health
from wavetank.checks.dependencies import check_dependencies
from wavetank.checks.finding_types import GENERATED_NODES_SUFFIX
from wavetank.checks.findings import ManifestFinding, Severity
from wavetank.checks.hunt_options import DEFAULT_HUNT_OPTIONS, HuntOptions
from wavetank.checks.isolated_trials import plan_trials
from wavetank.checks.misconfigurations import suspect_misconfigurations
from wavetank.checks.operation_findings import CHURN, PODS_REJECTED, ROLLOUT_OUTAGE, merge_findings
from wavetank.checks.partitions import is_large, partition_cluster
from wavetank.checks.placing.questions import Question, find_placement
from wavetank.checks.ports import check_ports
from wavetank.checks.quotas import check_quotas
from wavetank.checks.references import check_references
from wavetank.checks.reproduction import reproduce_finding
from wavetank.checks.rollout_traffic import check_rollout_traffic
from wavetank.checks.rollouts import (
    check_paused,
    check_rollouts,
    check_single_replicas,
    check_slow_rollouts,
)
from wavetank.checks.routine_operations import OperationsResult, simulate_operations
from wavetank.checks.rules import declared
from wavetank.checks.selectors import check_selectors
from wavetank.checks.small_cluster import estimate_pods
from wavetank.checks.stand_ins import restate_for_custom_kinds
from wavetank.extensions import invariants_for
from wavetank.hunts.budget import Budget as HuntBudget
from wavetank.hunts.hunt import HuntProgress, HuntResult, hunt
from wavetank.invariants.feasibility import Infeasible, Undecided
from wavetank.invariants.invariant import Kind
from wavetank.inventory.configuration import build_kube_config, describe_excess_pods
from wavetank.inventory.demand import PodDemand
from wavetank.inventory.installation import as_installed
from wavetank.inventory.kinds import (
    SIMULATED_KINDS,
    describe_unchecked_input,
    list_skipped_workloads,
)
from wavetank.inventory.workloads import kind_and_key_of
from wavetank.manifests import Manifests, read_manifests
from wavetank.manifests.adapters.translation import with_stand_ins
from wavetank.manifests.ordering import in_canonical_order
from wavetank.model.cluster.config import KubeConfig
from wavetank.runs.step_failures import hang_watchdog
from wavetank.support.deadlines import time_limit
from wavetank.support.errors import BadInput
from wavetank.variants.restrictions import UNRESTRICTED, Restrictions
from wavetank.worlds import MANIFESTS_WORLD, layer_named

STATIC_CHECKS: tuple[Callable[[Manifests], Iterator[ManifestFinding]], ...] = (
    check_cluster_health,
    check_budgets,
    check_quotas,
    check_references,
    check_dependencies,
    check_ports,
    check_claims,
    check_selectors,
    check_autoscalers,
    check_paused,
    check_single_replicas,
    check_slow_rollouts,
)
"""The static checks that do not depend on node capacity. Each yields problems and warnings."""

EXCLUDED_FROM_HUNT = (CHURN, PODS_REJECTED, NO_VOLUME, TWO_SCALERS)
"""Objects with these findings are left out of the hunt, which would only find them again."""

MAX_HUNT_FINDINGS = 5

STATIC_SECONDS = 20.0
"""The most seconds for static checks. A smaller budget lowers it."""

EXPERIMENT_SHARE = 0.4
OPERATIONS_SHARE = 0.75
REQUESTS_SHARE = 0.6
"""The share of the remaining time for experiments, routine operations and rollouts under traffic.

The hunt gets the rest.
"""

MAX_REPRODUCED = 3
"""The number of findings with one headline that get their own reproduction."""

SECONDS_PER_POD = 0.5
"""With this much budget per pod, a large cluster is simulated whole and not in partitions."""

GRACE_SECONDS = 0.3
"""The seconds for which a run may exceed the budget before it is aborted."""


def run_static_checks(
    manifests: Manifests, config: KubeConfig, ends: float = float("inf")
) -> Iterator[ManifestFinding]:
    """Yield the findings that need no simulation. ``ends`` is a deadline on the monotonic clock."""
    ends = min(ends, time.monotonic() + STATIC_SECONDS)
    about_room = _check_placement(manifests, config, ends)
    yield from (
        about_room if manifests.of_kind("Node") else map(_downgrade_for_generated_nodes, about_room)
    )
    for causes in (*STATIC_CHECKS, *declared("STATIC_CHECKS")):
        yield from causes(manifests)


def _check_placement(
    manifests: Manifests, config: KubeConfig, ends: float
) -> Iterator[ManifestFinding]:
    """Yield findings for pods that do not fit on the nodes, now or during a rollout."""
    wanted = PodDemand(manifests, config.nodes)
    answer = find_placement(wanted, Question(), lambda: ends - time.monotonic()).answer
    if isinstance(answer, Infeasible):
        for reasons in (answer.reasons, *answer.further):
            yield ManifestFinding(
                "not everything can be placed",
                reasons,
                "lower a request, add a suitable node, or relax one of the listed constraints",
                about_nodes=True,
            )
    elif isinstance(answer, Undecided):
        yield ManifestFinding(
            "placement is undecided", (answer.why,), "increase --timeout", Severity.UNDECIDED
        )
    else:
        yield from check_rollouts(wanted, ends)


def _downgrade_for_generated_nodes(cause: ManifestFinding) -> ManifestFinding:
    """Make a problem undecided if it depends on nodes, which were generated and are not the
    user's.
    """
    if cause.weight is not Severity.WRONG or not cause.about_nodes:
        return cause
    return evolve(
        cause,
        name=f"{cause.name}{GENERATED_NODES_SUFFIX}",
        suggestion="add your own nodes: kubectl get nodes -o yaml",
        weight=Severity.UNDECIDED,
    )


@frozen
class CheckResult:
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
    causes: tuple[ManifestFinding, ...]
    result: HuntResult
    unseen: tuple[str, ...]
    not_hunted: str = ""
    days: OperationsResult = OperationsResult()

    @property
    def problems(self) -> int:
        """The number of definite problems: findings and counterexamples."""
        wrong = sum(cause.weight is Severity.WRONG for cause in self.causes)
        return wrong + sum(trace.verdict != "not_reached" for trace in self.result.traces)

    @property
    def warnings(self) -> int:
        """The number of findings that may be intended."""
        return sum(cause.weight is Severity.WARNING for cause in self.causes)

    @property
    def is_undecided(self) -> bool:
        """Whether no problem was found but something was left unchecked."""
        left_open = any(cause.undecided for cause in self.causes) or self.result.traces
        left_out = self.unseen or self.not_hunted
        return not self.problems and bool(left_open or left_out)


def check(
    paths: Sequence[str],
    *,
    budget: str | HuntBudget = "20s",
    seed: int = 0,
    conditions: HuntOptions = DEFAULT_HUNT_OPTIONS,
    on_progress: Callable[[HuntProgress], None] = lambda progress: None,
) -> CheckResult:
    """Read the manifests, check them, simulate routine operations, and hunt. Raises
    ``BadInput``.
    """
    limit = HuntBudget.parse(budget)
    ends = time.monotonic() + (float("inf") if limit.seconds is None else limit.seconds)
    manifests = as_installed(in_canonical_order(with_stand_ins(read_manifests(paths))))
    config, made_up = build_kube_config(manifests)
    config = conditions.of(config)
    layer, restrictions = layer_named(MANIFESTS_WORLD), conditions.restrictions
    # Reject unknown names before any time is spent.
    evolve(restrictions, start_converged=False).apply(layer, config)

    def share(part: float) -> float | None:
        return None if limit.seconds is None else max(ends - time.monotonic(), 0.1) * part

    causes = list(run_static_checks(manifests, config, ends))
    not_hunted = why_not_simulated(manifests)
    days, result = OperationsResult(), HuntResult(MANIFESTS_WORLD, seed, limit, None, 0, 0, 0.0, ())
    with time_limit(share(EXPERIMENT_SHARE)) as suspecting, hang_watchdog():
        causes += adjust_for_generated_nodes(
            _keep_confirmed(_suspect(manifests), config), manifests
        )
        for simulate in declared("SIMULATED_CHECKS"):
            causes += adjust_for_generated_nodes(simulate(manifests, config), manifests)
    with time_limit(share(EXPERIMENT_SHARE)), hang_watchdog():
        _reproduce_findings(causes, config)
    if not not_hunted:
        partitions = partition_cluster(manifests, config) if is_large(config) else ()
        has_time = (limit.seconds or 0) >= SECONDS_PER_POD * estimate_pods(config)
        isolated = plan_trials(manifests, config)
        days = simulate_operations(
            config,
            share(OPERATIONS_SHARE),
            on_progress,
            isolated,
            () if has_time else partitions,
            builtin_only=restrictions != UNRESTRICTED,
        )
        causes = list(adjust_for_generated_nodes(merge_findings(causes, days.outcomes), manifests))
        with time_limit(share(REQUESTS_SHARE)) as asking, hang_watchdog():
            down = {cause.about for cause in causes if cause.name == ROLLOUT_OUTAGE}
            causes += check_rollout_traffic(manifests, config, down) if days.is_at_rest else ()
        if suspecting.passed or asking.passed or not days.is_whole:
            causes.append(_report_timeout(limit))
        excluded = {cause.about for cause in causes if cause.name.startswith(EXCLUDED_FROM_HUNT)}
        config = evolve(
            config, objects=tuple(o for o in config.objects if kind_and_key_of(o) not in excluded)
        )
        config, not_hunted = _restrict(config, restrictions, share(1))
        if not not_hunted:
            result = _run_hunt(config, evolve(limit, seconds=share(1)), seed, on_progress) or result
        if not (not_hunted or result.episodes or result.interrupted):
            not_hunted = (
                f"fault injection did not complete a run within the limit of {limit}; increase "
                "--timeout"
            )
    causes = list(restate_for_custom_kinds(causes, manifests))
    traces = tuple(evolve(trace, manifests=tuple(paths)) for trace in result.traces)
    return CheckResult(
        tuple(paths),
        manifests,
        config,
        made_up,
        tuple(sorted(causes, key=lambda cause: list(Severity).index(cause.weight))),
        evolve(result, budget=limit, traces=traces),
        list_skipped_workloads(manifests, SIMULATED_KINDS),
        not_hunted,
        days,
    )


def _restrict(
    config: KubeConfig, restrictions: Restrictions, seconds: float | None
) -> tuple[KubeConfig, str]:
    """Return the hunt's configuration, and why the hunt cannot start or "" if it can."""
    why = "the time limit was reached before the cluster converged; increase --timeout"
    timely_heartbeats = config.timely_heartbeats
    with time_limit(seconds if restrictions.start_converged else None):
        try:
            config, why = restrictions.apply(layer_named(MANIFESTS_WORLD), config), ""
        except BadInput as error:
            why = str(error).partition("; `wavetank check`")[0]
    if not restrictions.start_converged and restrictions.user_operations is None:
        # With ``--faults`` alone, a seed must make the same runs as in release c07ea808, in which
        # healthy nodes can miss heartbeats.
        config = evolve(config, timely_heartbeats=timely_heartbeats)
    return config, why


def _suspect(manifests: Manifests) -> Iterator[ManifestFinding]:
    for suspect in (suspect_misconfigurations, *declared("CONFIRMED_CHECKS")):
        yield from suspect(manifests)


def _keep_confirmed(
    suspected: Iterable[ManifestFinding], config: KubeConfig
) -> Iterator[ManifestFinding]:
    """Yield the suspected findings that their experiments confirm."""
    tried = (reproduce_finding(cause, config) for cause in suspected)
    return (cause for cause in tried if cause.shown is not None)


def _reproduce_findings(causes: list[ManifestFinding], config: KubeConfig) -> None:
    """Attach reproductions to the first findings of each headline.

    The list is updated in place, because the deadline may interrupt at any point.
    """
    places: dict[tuple[str, Severity], list[int]] = {}
    for place, cause in enumerate(causes):
        places.setdefault((cause.name, cause.weight), []).append(place)
    for nth in range(MAX_REPRODUCED):
        for place in (alike[nth] for alike in places.values() if nth < len(alike)):
            causes[place] = reproduce_finding(causes[place], config)


def _report_timeout(limit: HuntBudget) -> ManifestFinding:
    message = f"not every rollout and drain was simulated within the limit of {limit}"
    return ManifestFinding(
        "not everything was tried", (message,), "increase --timeout", Severity.UNDECIDED
    )


def _run_hunt(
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
    with time_limit(None if budget.seconds is None else budget.seconds + GRACE_SECONDS) as end:
        result = hunt(
            layer,
            config,
            invariants,
            budget=budget,
            seed=seed,
            findings_max=MAX_HUNT_FINDINGS,
            on_progress=on_progress,
        )
    return evolve(result, interrupted=False) if result is not None and end.passed else result


def adjust_for_generated_nodes(
    causes: Iterator[ManifestFinding], manifests: Manifests
) -> Iterator[ManifestFinding]:
    """Downgrade simulated findings that depend on generated nodes.

    Warnings that the loss of a node leaves too few are dropped, since the real number is unknown.
    """
    for cause in causes:
        if cause.shown is None or manifests.of_kind("Node"):
            yield cause
        elif not (cause.about_nodes and cause.weight is Severity.WARNING):
            yield _downgrade_for_generated_nodes(cause)


def why_not_simulated(manifests: Manifests) -> str:
    """Return why these manifests are not simulated, or "" if they are."""
    only = describe_unchecked_input(manifests)
    if only:
        return f"the input has only kinds that are neither simulated nor checked: {only}"
    return describe_excess_pods(manifests)
