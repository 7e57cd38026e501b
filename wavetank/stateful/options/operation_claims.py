"""``operations_finish``, and what keeps a drain, a node operation or a rollout from finishing."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

from hypothesis.errors import InvalidDefinition
from hypothesis.stateful import invariant

from wavetank.core.traces.objects_read import BLOCKED_DRAIN, report_failed_call
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.kubectl import WORKLOAD_KINDS, is_drainable, pods_refused_by_drain
from wavetank.model.cluster.node_operation import AUTOMATIC_STAGES
from wavetank.model.cluster.users import Drain, DrainOnce, Uncordon, is_draining, is_operation_named
from wavetank.report.explanation.budgets import budgets_of
from wavetank.stateful.options.claims import Claim
from wavetank.stateful.options.own_invariants import deadline_key, within_seconds
from wavetank.stateful.support.pass_warnings import is_plain_test

OPERATIONS_CODE_NAME = "check_operations"
"""The name of the function that checks the claim, as stack frames have it."""


def operations_finish(*, within: int = 1800) -> OperationsClaim:
    """Claim that each drain, node replacement and rollout ends ``within`` that many seconds::

        class Drains(KubeMachine):
            user_operations = ["drain"]
            drains_end = operations_finish()

    In a plain test, write ``cluster.claim(operations_finish())``.

    An upgrade has that time for each node, and scaling counts as a rollout. The count starts again
    when the last fault is healed. A machine excuses the search's own obstacles: an image that never
    becomes ready, and pods that fit nowhere while several nodes are out of service.
    """
    if type(within) is not int or within < 0:
        raise InvalidDefinition(f"within={within!r:.40}: expected whole seconds, as in within=600")
    return OperationsClaim(within)


class OperationsClaim(Claim):
    """The result of :func:`operations_finish`."""

    def __init__(self, within: int) -> None:
        self._seconds = within
        super().__init__(within)

    def __repr__(self) -> str:
        return f"operations_finish(within={self._seconds})"

    def as_invariant(self, name: str, owner: type) -> Callable[..., None]:
        """Return a method with ``@invariant`` that checks the claim, as if ``owner`` defined it."""

        def check_operations(machine: Any) -> None:
            __tracebackhide__ = True
            execution = machine._wavetank
            if not isinstance(plane := control_plane_of(execution.run.state), ControlPlane):
                raise InvalidDefinition(f"{self} needs KubeMachine, NetworkMachine or FullMachine")
            if execution.setup.guard is not None:
                execution.setup.guard.note_all_pods(str(self))
            execution.needs_whole_cluster("claims that all operations finish")
            found = [] if execution.schedule.outages.held else unfinished_operations(machine, plane)
            pending = {deadline_key(name, each.title): each for each in found}
            since = execution.own_invariants.track_deadlines(name, pending)
            if pending:
                oldest = pending[min(pending, key=since.__getitem__)]
                if oldest.workload is not None:
                    plane.pods_of(oldest.workload)  # the report explains what a check has read
                elif oldest.pods:
                    report_failed_call(BLOCKED_DRAIN, plane, objects=oldest.pods)
                raise AssertionError(f"{oldest.title} has not finished: {oldest.obstacle}")

        self._adopt(check_operations, name, owner)
        return invariant()(within_seconds(self._seconds)(check_operations))


class Unfinished(NamedTuple):
    """An operation and its ``obstacle``. It waits for ``pods`` to leave, or for a ``workload``."""

    title: str
    obstacle: str
    pods: tuple[Pod, ...] = ()
    workload: Any = None


def unfinished_operations(machine: Any, plane: ControlPlane) -> list[Unfinished]:
    """Return the operations of a machine's run that have begun, and are not excused."""
    start, is_search = (
        control_plane_of(machine._wavetank.setup.start.state),
        not is_plain_test(machine),
    )
    excused_images = plane.config.bad_images if is_search else ()
    found = [*_node_operations(plane), *_rollouts(start, plane, excused_images)]
    if is_operation_named(plane, DrainOnce):
        found += _failed_drains(plane, machine._wavetank.run.actions)
    if found and is_search and _schedulable_nodes(start) - _schedulable_nodes(plane) > 1:
        return found if all(pod.spec.node_name for pod in plane.objects(Pod)) else []
    return found


def _schedulable_nodes(plane: ControlPlane) -> int:
    """Count them by their hosts, since no Node is registered before a cold start."""
    cordoned = {node.metadata.name for node in plane.objects("Node") if node.spec.unschedulable}
    return sum(not host.gone and name not in cordoned for name, host in plane.machines.items())


def _node_operations(plane: ControlPlane) -> Iterator[Unfinished]:
    automatic = {each.node for each in plane.node_operations if each.stages[-1] in AUTOMATIC_STAGES}
    waiting = {each.node: each.after for each in plane.node_operations}
    for node in (each for each in plane.objects("Node") if each.metadata.name not in automatic):
        name = node.metadata.name
        is_drained = node.spec.unschedulable and (name in waiting or is_draining(plane, name))
        if is_drained and (pods := pods_to_drain(plane, name)):
            yield Unfinished(f"the drain of node {name}", describe_blockers(plane, pods), pods)
        elif name in waiting and waiting[name] not in waiting:
            yield Unfinished(f"the removal of node {name}", "it waits for a node to become Ready")


def _failed_drains(plane: ControlPlane, actions: Iterable[Any]) -> Iterator[Unfinished]:
    """Yield the drains that kubectl has given up, until their node is uncordoned or drained."""
    latest = {each.node: each for each in actions if isinstance(each, Drain | Uncordon)}
    for name, action in latest.items():
        if not isinstance(action, DrainOnce) or is_draining(plane, name):
            continue
        title, pods = f"the drain of node {name}", pods_to_drain(plane, name)
        if refused := pods_refused_by_drain(pods, action.flags):
            yield Unfinished(title, f"kubectl cannot delete {', '.join(refused)}", pods)
        elif pods and may_fail_to_evict(plane, pods):
            yield Unfinished(title, describe_blockers(plane, pods), pods)


def _rollouts(start: ControlPlane, plane: ControlPlane, excused: Any) -> Iterator[Unfinished]:
    """Follow ``kubectl rollout status`` (kubectl/pkg/polymorphichelpers/rollout_status.go)."""
    workload: Any
    for workload in (each for kind in WORKLOAD_KINDS for each in plane.objects(kind.kind)):
        spec, status = workload.spec, workload.status
        initial = start.stored_object(workload.kind, key_of(workload))
        if initial is not None and initial.metadata.generation == workload.metadata.generation:
            continue
        strategy = getattr(spec, "update_strategy", None) or spec.strategy
        is_manual = getattr(spec, "paused", False) or strategy.type == "OnDelete"
        if is_manual or any(each.image in excused for each in spec.template.spec.containers):
            continue
        if workload.kind == "DaemonSet":
            wanted = total = status.desired_number_scheduled
            updated, available = status.updated_number_scheduled, status.number_available
        else:
            wanted, total = spec.replicas, status.replicas
            updated, available = status.updated_replicas, status.available_replicas
        kept = getattr(strategy.rolling_update, "partition", 0) or 0
        is_observed = status.observed_generation >= workload.metadata.generation
        if not is_observed or updated < wanted - kept or total > wanted or available < wanted:
            obstacle = (
                f"of {total} pods, {updated} updated and {available} available; {wanted} wanted"
            )
            yield Unfinished(
                f"the rollout of {workload.kind} {key_of(workload)}", obstacle, (), workload
            )


def pods_to_drain(plane: ControlPlane, node: str) -> tuple[Pod, ...]:
    """Return the pods that a drain of the node waits for."""
    pods = (pod for pod in plane.objects(Pod) if pod.spec.node_name == node)
    return tuple(pod for pod in pods if is_drainable(pod) and not is_terminal(pod))


def describe_blockers(plane: ControlPlane, pods: tuple[Pod, ...]) -> str:
    """Return why each of these pods has not left its node."""
    return "; ".join(f"pod {key_of(pod)} {_why_not_evicted(plane, pod)}" for pod in pods)


def may_fail_to_evict(plane: ControlPlane, pods: Iterable[Pod]) -> bool:
    """Return whether an eviction can get an error that ends it: from two budgets, or a webhook."""
    has_webhook = bool(plane.stored_objects("ValidatingWebhookConfiguration"))
    return has_webhook or any(len(budgets_of(plane, each)) > 1 for each in pods)


def _why_not_evicted(plane: ControlPlane, pod: Pod) -> str:
    if is_deleting(pod):
        finalizers = ", ".join(pod.metadata.finalizers)
        return "is still terminating" + (
            f", with the finalizers {finalizers}" if finalizers else ""
        )
    budgets = budgets_of(plane, pod)
    if len(budgets) > 1:
        return f"has more than one PodDisruptionBudget ({', '.join(map(key_of, budgets))})"
    if not budgets:
        return "has not been evicted"
    status = budgets[0].status
    return (
        f"is protected by PodDisruptionBudget {key_of(budgets[0])} "
        f"({status.current_healthy} healthy, {status.desired_healthy} required)"
    )
