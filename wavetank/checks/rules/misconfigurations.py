"""Known misconfigurations. Each is reported only if a simulation of these manifests confirms it."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from attrs import evolve

from wavetank.checks.assumptions import Assumption
from wavetank.checks.experiment import (
    Experiment,
    fair_rounds,
    rollout_action,
    step_from_actions,
    wait_seconds,
)
from wavetank.checks.finding_types import FindingType
from wavetank.checks.findings import ManifestFinding, Severity, describe_similar_objects
from wavetank.checks.isolated_trials import group_similar
from wavetank.checks.rules.cluster_health import DELETION_STUCK
from wavetank.checks.rules.operations import POD_CHURN
from wavetank.invariants.operations.object_intent import (
    deletion_is_not_stuck_on_finalizer,
    hpa_does_not_scale_up_at_low_load,
    workload_pods_are_created_and_scheduled,
)
from wavetank.invariants.operations.workload_lifecycle import (
    MAX_CONSECUTIVE_LOSSES,
    workload_pods_are_not_replaced_endlessly,
)
from wavetank.invariants.statements import (
    FailureReason,
)
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.workloads import (
    Workload,
    all_pod_sources,
    autoscaler_of,
    kind_and_key_of,
    top_level_workloads,
)
from wavetank.manifests.unmodelled_kinds import is_gitops_kind
from wavetank.model.api.autoscaling import HorizontalPodAutoscaler
from wavetank.model.api.meta import controller_of, is_deleting
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.quantity import parse_quantity
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.recovery import recovery_round
from wavetank.model.cluster.users import DeleteObject
from wavetank.model.controllers.autoscaling.metrics import USAGE_ANNOTATION_PREFIX
from wavetank.model.controllers.deployment import DEPLOYMENT_CONTROLLER
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action

ROLLBACK_STUCK = FindingType(
    "rollback-stuck", "StatefulSet rollback gets stuck", "a bad version cannot be rolled back"
)
NAMESPACE_STUCK = FindingType(
    "namespace-stuck", "Namespace stays Terminating", "a namespace is never gone"
)
HPA_SCALES_ON_SURGE = FindingType(
    "hpa-scales-on-surge",
    "HorizontalPodAutoscaler scales up during a rollout",
    "an autoscaler fights a rollout",
)

BUILT_IN_FINALIZER_PATTERN = re.compile(
    r"(^|\.)(kubernetes|k8s)\.io/|^(kubernetes|orphan|foregroundDeletion)$"
)
"""Matches the finalizers that Kubernetes itself removes."""

OPERATOR_NAME_PATTERN = re.compile("operator|controller|manager")
"""Matches the usual names of workloads that manage other objects."""

USAGE_PERCENT_OF_TARGET = 89
"""A pod's usage in percent of its target, just outside the autoscaler's tolerance."""


def check_workload_lifecycles(manifests: Manifests) -> Iterator[ManifestFinding]:
    """Suspect stuck rollbacks, eviction loops and autoscalers that react to a rollout."""
    in_order = (
        ((spec.update_strategy, spec.replicas), each.title, each)
        for each in top_level_workloads(manifests)
        if getattr(spec := each.template_of.spec, "pod_management_policy", "") == "OrderedReady"
    )
    for first, others in group_similar(in_order):
        yield from _check_stuck_rollback(first, others)
    for workload in all_pod_sources(manifests):
        yield from _check_eviction_loop(manifests, workload)
        if workload.kind == "Deployment" and workload.scaled_by:
            yield from _check_autoscaler_surge(workload, autoscaler_of(manifests, workload))


def _check_finalizers(manifests: Manifests) -> Iterator[ManifestFinding]:
    """Suspect finalizers that block a deletion, as when their operator is deleted with the
    namespace.
    """
    spaces = {each.metadata.name: each for each in manifests.of_kind(Namespace.kind)}
    for obj in manifests.objects:
        space = obj.metadata.namespace
        foreign = [
            each for each in obj.metadata.finalizers if not BUILT_IN_FINALIZER_PATTERN.search(each)
        ]
        if not foreign or is_deleting(obj) or controller_of(obj) is not None:
            continue
        if is_gitops_kind(obj.kind):
            continue  # its finalizer makes Argo CD and Flux prune
        beside = [
            w
            for w in top_level_workloads(manifests)
            if w.namespace == space and OPERATOR_NAME_PATTERN.search(w.name)
        ]
        stays = f"{kind_and_key_of(obj)} is not deleted until its finalizer {foreign[0]} is removed"
        if beside and space in spaces:
            deleted, operator = spaces[space], beside[0]
            yield ManifestFinding(
                NAMESPACE_STUCK,
                (
                    f"{stays}; if {operator.title} removes it, deleting namespace {space} hangs, "
                    "because the operator's pods are deleted first",
                ),
                "run the operator in another namespace, or delete its resources first",
                assumes=(Assumption.CONTROLLER,),
                about=kind_and_key_of(obj),
                experiment=Experiment(
                    deletion_is_not_stuck_on_finalizer,
                    (deleted, obj, operator.template_of),
                    (step_from_actions(DeleteObject(kind_and_key_of(deleted))), *fair_rounds(6)),
                ),
            )
        elif not obj.metadata.uid:  # in a dump, a running controller has added it
            yield ManifestFinding(
                DELETION_STUCK,
                (f"{stays}, and no simulated controller removes it",),
                "keep its controller running during deletion, or remove the finalizer",
                Severity.WARNING,
                assumes=(Assumption.CONTROLLER,),
                about=kind_and_key_of(obj),
                experiment=Experiment(
                    deletion_is_not_stuck_on_finalizer,
                    (obj,),
                    (step_from_actions(DeleteObject(kind_and_key_of(obj))),),
                ),
            )


def _check_eviction_loop(manifests: Manifests, workload: Workload) -> Iterator[ManifestFinding]:
    """Suspect that a pod with ``tolerationSeconds`` is repeatedly scheduled to a node and
    evicted.
    """
    for toleration in workload.spec.tolerations:
        if toleration.toleration_seconds is None or toleration.key.startswith(
            "node.kubernetes.io/"
        ):
            continue
        taints = (taint for node in manifests.of_kind("Node") for taint in node.spec.taints)
        if any(each.effect == "NoExecute" and each.key == toleration.key for each in taints):
            yield ManifestFinding(
                POD_CHURN,
                (
                    f"the pods of {workload.title} can be scheduled to nodes with the taint "
                    f"{toleration.key}, and are evicted from them after "
                    f"{toleration.toleration_seconds:,} seconds",
                ),
                "remove tolerationSeconds, or also taint the nodes with NoSchedule",
                about=kind_and_key_of(workload.template_of),
                experiment=Experiment(
                    workload_pods_are_not_replaced_endlessly,
                    (workload.template_of,),
                    wait_seconds(max(toleration.toleration_seconds, 1))
                    * (MAX_CONSECUTIVE_LOSSES + 2),
                ),
            )


def _check_stuck_rollback(workload: Workload, others: Sequence[str]) -> Iterator[ManifestFinding]:
    """Suspect that a rollback from a never-ready version gets stuck
    (kubernetes/kubernetes#67250).
    """
    owner, good = workload.template_of, workload.spec.containers[0].image
    bad = f"{good}-bad"
    yield ManifestFinding(
        ROLLBACK_STUCK,
        (
            f"{workload.title} replaces no pod while one is unready, not even the unready pod: a "
            "rollback from a revision that never becomes ready gets stuck",
            *describe_similar_objects(others),
        ),
        "delete the unready pod manually after the rollback, or set podManagementPolicy: Parallel",
        Severity.WARNING,
        about=kind_and_key_of(owner),
        experiment=Experiment(
            workload_pods_are_created_and_scheduled,
            (owner,),
            (
                step_from_actions(rollout_action(owner, bad)),
                *fair_rounds(3),
                step_from_actions(rollout_action(owner, good)),
            ),
            FailureReason.NOT_READY,
            {"bad_images": (bad,)},
        ),
    )


def _check_autoscaler_surge(
    workload: Workload, scaler: HorizontalPodAutoscaler
) -> Iterator[ManifestFinding]:
    """Suspect that an autoscaler scales up while old and new pods of a rollout are both ready.

    CPU is exempt, because the load that new pods take is immediately taken from the others.
    """

    def before_old_pods_go(plane: ControlPlane) -> list[Action]:
        return [
            each for each in recovery_round(plane) if each != CatchUp(DEPLOYMENT_CONTROLLER.name)
        ]

    use = dict(_usage_below_target(workload, scaler))
    steady = [name for name in use if name != "cpu"]
    if not steady:
        return
    owner, template = workload.template_of, workload.template_of.spec.template
    notes = {
        f"{USAGE_ANNOTATION_PREFIX}{name}": f"{use[name] if name in steady else 0}m" for name in use
    }
    template = evolve(template, metadata=evolve(template.metadata, annotations=FrozenMap(notes)))
    owner = evolve(owner, spec=evolve(owner.spec, template=template, replicas=workload.replicas))
    yield ManifestFinding(
        HPA_SCALES_ON_SURGE,
        (
            f"HorizontalPodAutoscaler {scaler.metadata.name} counts the surge pods during a "
            f"rollout of {workload.title}: if each pod stays "
            f"at {USAGE_PERCENT_OF_TARGET}% of the target "
            f"for {steady[0]}, as is typical of memory and of long averages, it scales up "
            "unnecessarily",
        ),
        "set behavior.scaleUp.stabilizationWindowSeconds longer than a rollout, or lower maxSurge",
        Severity.WARNING,
        assumes=(Assumption.BEHAVIOUR,),
        about=kind_and_key_of(scaler),
        experiment=Experiment(
            hpa_does_not_scale_up_at_low_load,
            (owner, scaler),
            (
                step_from_actions(
                    rollout_action(owner), *(CatchUp(DEPLOYMENT_CONTROLLER.name),) * 4
                ),
                *(before_old_pods_go,) * 3,
            ),
            whole=True,
        ),
    )


def _usage_below_target(
    workload: Workload, scaler: HorizontalPodAutoscaler
) -> Iterator[tuple[str, int]]:
    """Yield (metric, usage in thousandths) for a pod that is just below its target."""
    for metric in scaler.spec.metrics:
        source = metric.get("resource") or metric.get("pods")
        if not source:
            continue
        name, target = source.get("name") or source["metric"]["name"], source["target"]
        if target.get("averageValue"):
            yield (
                name,
                parse_quantity(str(target["averageValue"]), 1000) * USAGE_PERCENT_OF_TARGET // 100,
            )
        elif target.get("averageUtilization"):
            requested = sum(each.requests.get(name, 0) for each in workload.spec.containers)
            yield name, requested * target["averageUtilization"] * USAGE_PERCENT_OF_TARGET // 10


FINDING_TYPES = (ROLLBACK_STUCK, NAMESPACE_STUCK, HPA_SCALES_ON_SURGE)
CONFIRMED_CHECKS = (_check_finalizers, check_workload_lifecycles)
