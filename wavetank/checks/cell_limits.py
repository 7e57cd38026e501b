"""Says why a real cluster may fare worse than a cell of the table.

The search for placements may have reached a limit, or only the size of the generated nodes may keep
the pods apart. No cell cordons several nodes, which a spread with ``nodeTaintsPolicy: Honor`` and
no ``minDomains`` ignores.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from wavetank.engine.answers import Answer, Question
from wavetank.engine.question_runs import NODE_QUESTIONS
from wavetank.invariants.feasibility.problem import (
    anti_affinity_of,
    hard_spread_constraints,
    host_ports_of,
)
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.attachments import single_node_claims
from wavetank.manifests.inventory.selections import selections_of
from wavetank.manifests.inventory.workloads import Workload, all_pod_sources, kind_and_key_of


def describe_limits(answer: Answer, manifests: Manifests) -> Iterator[str]:
    """Yield a phrase for each reason. The names of Services can follow it."""
    backends = selections_of(manifests).get(answer.service, ())
    if answer.question is Question.ROLLOUT:
        for name in _cron_jobs_with_volume_of(backends, manifests):
            yield f"not tried: a rollout that waits while {name} holds the volume of"
    if not answer.survives:
        return
    yield from (f"not all placements were tried ({each}) for" for each in answer.untried)
    if depends_on_node_size(answer, manifests):
        yield "only the size of the generated nodes separates the pods of"
    if answer.question is Question.NODE_LOSS and any(map(_gathers_if_cordoned, backends)):
        yield "not tried: several cordoned nodes at once, which can gather the pods of"


def depends_on_node_size(answer: Answer, manifests: Manifests) -> bool:
    """Return whether a Service survives only because its pods do not fit on one generated node."""
    if answer.question not in NODE_QUESTIONS or not answer.survives or manifests.of_kind("Node"):
        return False
    selections = selections_of(manifests)
    backends = selections.get(answer.service, ())
    if len(backends) != 1 or _may_be_kept_apart(backends[0], manifests):
        return False
    budgets = map(kind_and_key_of, manifests.of_kind("PodDisruptionBudget"))
    has_budget = any(backends[0] in selections[each] for each in budgets)
    return not (answer.question is Question.DRAIN and has_budget)


def _may_be_kept_apart(workload: Workload, manifests: Manifests) -> bool:
    """Return whether a hard constraint, or the input's storage, may separate its pods."""
    spec = workload.spec
    if anti_affinity_of(spec) or hard_spread_constraints(spec) or host_ports_of(spec):
        return True
    if workload.kind == "StatefulSet" and workload.template_of.spec.volume_claim_templates:
        return bool(manifests.of_kind("PersistentVolume") or manifests.of_kind("StorageClass"))
    return workload.kind == "DaemonSet"


def _gathers_if_cordoned(workload: Workload) -> bool:
    """Return whether only spreads separate its pods, and those count no cordoned node."""
    spec = workload.spec
    spreads = hard_spread_constraints(spec)
    if not spreads or anti_affinity_of(spec) or host_ports_of(spec):
        return False
    return all(e.node_taints_policy == "Honor" and (e.min_domains or 1) == 1 for e in spreads)


def _cron_jobs_with_volume_of(backends: Sequence[Workload], manifests: Manifests) -> Iterator[str]:
    """Yield the CronJobs whose runs can hold a volume that only one node can mount."""
    claims = [claim for each in backends for claim in single_node_claims(manifests, each)]
    for job in (each for each in all_pod_sources(manifests) if claims and each.kind == "CronJob"):
        if any(each in claims for each in single_node_claims(manifests, job)):
            yield job.title
