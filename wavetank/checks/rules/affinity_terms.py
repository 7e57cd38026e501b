"""Pod affinity terms, anti-affinity terms and topology spread constraints that select no pod."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from wavetank.checks.experiment import Experiment, fair_rounds, step_from_actions
from wavetank.checks.finding_types import FindingType
from wavetank.checks.findings import ManifestFinding, Severity
from wavetank.checks.rules.references import describe_labels, labels_nearly_match
from wavetank.invariants.operations.object_intent import workload_pods_are_created_and_scheduled
from wavetank.invariants.operations.pod_intent import affinity_and_spread_selectors_match_pods
from wavetank.invariants.operations.rollouts_and_drains import PER_POD_LABELS
from wavetank.invariants.statements import (
    FailureReason,
)
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.container_settings import pod_spec_path
from wavetank.manifests.inventory.demand import REVISION_LABELS
from wavetank.manifests.inventory.workloads import (
    Workload,
    all_pod_sources,
    kind_and_key_of,
    representative_pod,
    with_capped_replicas,
)
from wavetank.model.api.affinity import PodAffinityTerm
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.cluster.users import Apply
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import memoize_last_call

AFFINITY_UNSATISFIABLE = FindingType(
    "affinity-unsatisfiable", "Required pod affinity selects no pods", is_blocking=True
)
SCHEDULING_RULE_INEFFECTIVE = FindingType(
    "scheduling-rule-ineffective", "Scheduling rule selects no pods"
)

GENERATED_LABELS = frozenset(
    {*PER_POD_LABELS, *REVISION_LABELS.values(), "job-name", "batch.kubernetes.io/job-name"}
)
"""Labels that controllers add to pods, and that templates therefore lack."""


class SchedulingRule(NamedTuple):
    """A rule: its ``kind`` and ``path``, and the pods that it means. No ``namespaces``: any."""

    kind: str
    path: str
    selector: LabelSelector | None
    namespaces: tuple[str, ...]


def _scheduling_rules(workload: Workload) -> Iterator[SchedulingRule]:
    pod, path = representative_pod(workload.template_of), pod_spec_path(workload)
    assert pod is not None
    for nth, spread in enumerate(pod.spec.topology_spread_constraints):
        at = f"{path}.topologySpreadConstraints[{nth}]"
        yield SchedulingRule(
            "topology spread constraint", at, spread.label_selector, (workload.namespace,)
        )
    if (affinity := pod.spec.affinity) is None:
        return

    def rule(kind: str, at: str, term: PodAffinityTerm) -> SchedulingRule:
        spaces = term.namespaces or (workload.namespace,)
        return SchedulingRule(
            kind, at, term.label_selector, () if "namespaceSelector" in term.rest else spaces
        )

    for name, rules in (
        ("podAffinity", affinity.pod_affinity),
        ("podAntiAffinity", affinity.pod_anti_affinity),
    ):
        at = f"{path}.affinity.{name}.%sDuringSchedulingIgnoredDuringExecution[%d]"
        for nth, term in enumerate(rules.required if rules else ()):
            yield rule(f"required {name}", at % ("required", nth), term)
        for nth, each in enumerate(rules.preferred if rules else ()):
            yield rule(f"preferred {name}", at % ("preferred", nth), each.pod_affinity_term)


@memoize_last_call
def _labels_by_namespace(manifests: Manifests) -> dict[str, dict[FrozenMap[str, str], None]]:
    found: dict[str, dict[FrozenMap[str, str], None]] = {}
    for pod in filter(None, map(representative_pod, manifests.objects)):
        found.setdefault(pod.metadata.namespace, {})[pod.metadata.labels] = None
    return found


def _required_labels(selector: LabelSelector | None) -> dict[str, str]:
    """Return the labels that the selector requires, with the first of several values."""
    expressions = selector.match_expressions if selector else ()
    wanted = {each.key: each.values[0] for each in expressions if each.operator == "In"}
    return wanted | dict(selector.match_labels if selector else {})


def _selects_nothing(manifests: Manifests, workload: Workload, rule: SchedulingRule) -> bool:
    if rule.selector is None:
        return True
    keys = {*rule.selector.match_labels, *(each.key for each in rule.selector.match_expressions)}
    is_own = workload.namespace in (rule.namespaces or (workload.namespace,))
    if keys & GENERATED_LABELS or (is_own and matches(rule.selector, workload.labels)):
        return False
    known = _labels_by_namespace(manifests)
    every = (labels for space in rule.namespaces or known for labels in known.get(space, ()))
    return not any(matches(rule.selector, labels) for labels in every)


def check_affinity_terms(manifests: Manifests) -> Iterator[ManifestFinding]:
    """Report the first rule of each workload that selects no pod."""
    for workload in all_pod_sources(manifests):
        rules = (r for r in _scheduling_rules(workload) if _selects_nothing(manifests, workload, r))
        for rule in sorted(rules, key=lambda rule: rule.kind != "required podAffinity")[:1]:
            yield from _report_unmatched_rule(manifests, workload, rule)


def _report_unmatched_rule(
    manifests: Manifests, workload: Workload, rule: SchedulingRule
) -> Iterator[ManifestFinding]:
    wanted, owner = _required_labels(rule.selector), workload.template_of
    candidates = (workload, *all_pod_sources(manifests))
    near = next((each for each in candidates if labels_nearly_match(wanted, each.labels)), None)
    labels = ", ".join(f"{key}={value}" for key, value in wanted.items())
    selects = f"selects {labels or 'labels'}, which no pod in the manifests has"
    fix = "make its labelSelector match the labels of the intended pods"
    if rule.selector is None:
        selects = "has no labelSelector, and so selects no pod"
    elif near is not None and matches(rule.selector, near.labels):
        selects = f"looks for {labels} in namespace {', '.join(rule.namespaces)} only"
        fix = f"add {near.namespace} to the term's namespaces"
    details = () if near is None else (describe_labels(near),)
    is_certain = near is not None or rule.selector is None
    is_own = rule.selector is None or near is workload or rule.kind.startswith("topology")
    missing = "" if is_own else f"Pod {''.join(rule.namespaces[:1])}/"
    if rule.kind == "required podAffinity":
        if getattr(owner.status, "ready_replicas", 0) and not manifests.of_kind("Pod"):
            return  # its pods were scheduled, next to pods that the dump lacks
        is_certain = is_certain or bool(manifests.of_kind("Node"))
        unless = "" if is_certain else ", unless such a pod already runs in the cluster"
        small = with_capped_replicas(owner, 1)
        yield ManifestFinding(
            AFFINITY_UNSATISFIABLE,
            (
                f"the {rule.kind} of {workload.title} {selects}: its pods stay Pending{unless}",
                *details,
            ),
            fix,
            Severity.WRONG if is_certain else Severity.WARNING,
            about=kind_and_key_of(owner),
            field_path=rule.path,
            missing=missing,
            # Applied as an edit, because an experiment's objects lose an affinity to absent pods.
            experiment=Experiment(
                workload_pods_are_created_and_scheduled,
                (),
                (step_from_actions(Apply(kind_and_key_of(small))), *fair_rounds(1)),
                FailureReason.UNSCHEDULABLE,
                {"edits": (small,)},
            ),
        )
        return
    is_about_itself = (
        is_certain or rule.kind.startswith("topology") or _shares_labels(workload, wanted)
    )
    matters = is_about_itself and (
        workload.replicas > 1 or workload.scaled_by or near not in (None, workload)
    )
    yield ManifestFinding(
        SCHEDULING_RULE_INEFFECTIVE,
        (f"the {rule.kind} of {workload.title} {selects}: the rule would have no effect", *details),
        fix,
        Severity.WARNING
        if matters or (workload.replicas > 1 and "Anti" in rule.kind)
        else Severity.NOTE,
        about=kind_and_key_of(owner),
        field_path=rule.path,
        missing=missing,
        experiment=Experiment(affinity_and_spread_selectors_match_pods, (owner,)),
    )


def _shares_labels(workload: Workload, wanted: Mapping[str, str]) -> bool:
    return any(workload.labels.get(key) == value for key, value in wanted.items())


FINDING_TYPES = (AFFINITY_UNSATISFIABLE, SCHEDULING_RULE_INEFFECTIVE)
STATIC_CHECKS = (check_affinity_terms,)
