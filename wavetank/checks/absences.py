"""Suspected missing pods: of Jobs, of DaemonSets, and behind a Service.

Each is reported only if its experiment confirms it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from attrs import evolve

from wavetank.checks.causes import Cause, Weight
from wavetank.checks.experiment import Experiment, rounds
from wavetank.checks.outcomes import NOT_LET_IN, WITHIN_LIMITS
from wavetank.checks.ports import asked_at
from wavetank.invariants.kube.oracle.filters import find_unfit_reason
from wavetank.invariants.operations.object_intent import (
    a_daemon_runs_somewhere,
    pods_are_let_in,
    what_is_asked_for_runs,
)
from wavetank.inventory.workloads import (
    Workload,
    about,
    behind,
    with_pods,
)
from wavetank.manifests import Manifests
from wavetank.model.api.meta import ObjectMeta, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import Service
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.traffic import Ask
from wavetank.model.world import Action


def absences(manifests: Manifests) -> Iterator[Cause]:
    """Yield the suspected findings, each with its experiment."""
    for workload in with_pods(manifests):
        if workload.kind in ("Job", "CronJob") and not workload.template_of.spec.suspend:
            yield from _refused(manifests, workload)
        if workload.kind in ("DaemonSet", "CronJob"):
            yield from _nowhere(manifests, workload)
    for service in manifests.of_kind("Service"):
        if service.spec.ports and (serving := behind(manifests, service)):
            yield from _unanswered(service, serving)


def _refused(manifests: Manifests, workload: Workload) -> Iterator[Cause]:
    """Suspect that a Job's pods are rejected. Routine simulations wait for neither Jobs nor
    CronJobs.
    """
    kinds = ("LimitRange", "ResourceQuota") if workload.kind == "CronJob" else ("LimitRange",)
    policies = (obj for kind in kinds for obj in manifests.of_kind(kind))
    governing = [obj for obj in policies if obj.metadata.namespace == workload.namespace]
    if governing:
        owner = workload.template_of
        yield Cause(
            NOT_LET_IN,
            (f"{workload.title} never runs: the API server refuses its pods",),
            WITHIN_LIMITS,
            about=about(owner),
            experiment=Experiment(
                pods_are_let_in, (*governing, owner), rounds(2), settings={"warm_up": 0}
            ),
        )


def _nowhere(manifests: Manifests, workload: Workload) -> Iterator[Cause]:
    """Suspect that no node accepts the workload's pods, even when empty."""
    owner, nodes = workload.template_of, {key_of(each): each for each in manifests.of_kind("Node")}
    pod = Pod(ObjectMeta(workload.name, workload.namespace, labels=workload.labels), workload.spec)
    if not nodes or not all(find_unfit_reason(pod, node, nodes, ()) for node in nodes.values()):
        return
    is_daemon = workload.kind == "DaemonSet"
    yield Cause(
        "no node is for these pods",
        (f"none of the nodes takes a pod of {workload.title}, so it runs nowhere",),
        "look at its nodeSelector, affinity, tolerations and requests, or add a node that suits it",
        Weight.WARNING if is_daemon else Weight.WRONG,
        about=about(owner),
        experiment=Experiment(a_daemon_runs_somewhere, (owner,))
        if is_daemon
        else Experiment(what_is_asked_for_runs, (owner,), says="without a node"),
    )


def _unanswered(service: Service, serving: Sequence[Workload]) -> Iterator[Cause]:
    if any(each.kind == "DaemonSet" for each in serving):
        return
    meta, port = service.metadata, service.spec.ports[0]

    def from_each_node(plane: ControlPlane) -> list[Action]:
        return [Ask(node, f"{meta.name}.{meta.namespace}:{port.port}") for node in plane.nodes]

    if not any(each.replicas for each in serving):
        yield Cause(
            "a service has no pods",
            (f"{about(service)} sends its requests to {serving[0].title}, which has 0 replicas",),
            "scale it up, unless something does that on demand; an autoscaler does not",
            Weight.WARNING,
            about=about(service),
            experiment=asked_at(service, port, *serving),
        )
    elif service.spec.rest.get("internalTrafficPolicy") == "Local":
        yield Cause(
            "requests from some nodes are dropped",
            (f"{about(service)} answers only on nodes that have a pod of {serving[0].title}",),
            "internalTrafficPolicy Cluster, or a DaemonSet",
            Weight.WARNING,
            about=about(service),
            experiment=evolve(
                asked_at(service, port, *serving), steps=(from_each_node,), settings={}
            ),
        )
