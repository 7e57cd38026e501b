"""What must hold of the scheduler: where it binds, how often, and that nobody is forgotten.

Sources: Kubernetes documentation (Kubernetes Scheduler, Assigning Pods to Nodes), and
``kubernetes_invariants`` names in brackets. Rules of this file: where a pod fits is told by
``pods.py``; a decision is held against what the scheduler knew.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator, Mapping
from typing import Any

from wavetank.invariants.invariant import always, eventually, history
from wavetank.invariants.kube.claims import allowed_by_claims
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import Placed, has_ended, why_not_on
from wavetank.invariants.kube.views import processes
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Bind
from wavetank.model.client.observed import Asked, Reserves
from wavetank.model.client.process import Process
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane

SCHEDULER = "scheduler"


def is_scheduler(process: str) -> bool:
    """Whether it is a scheduler, or one that stands by to be it."""
    return process.partition("#")[0] in (SCHEDULER, f"{SCHEDULER}-2", f"{SCHEDULER}-3")


def chosen(seen: Asked | Reserves) -> tuple[str, str] | None:
    """(key of a pod, node) where a scheduler is seen at the moment of that choice."""
    if isinstance(seen, Reserves):
        return seen.pod, seen.node
    if not isinstance(seen.request, Bind) or not is_scheduler(seen.process):
        return None
    assumed = seen.memory.assumed.get(seen.request.key)
    was_before = bool(seen.memory.plugins) or (assumed is not None and assumed.is_slow)
    return None if was_before else (seen.request.key, seen.request.node_name)


def names_of(configs: Iterable[Any]) -> list[str]:
    """The values of ``schedulerName`` that schedulers with these configurations answer to."""
    said = [each.scheduler_name for config in configs if config for each in config.profiles]
    return said or ["default-scheduler"]


def wants_a_node(pod: Pod) -> bool:
    """Whether it has none, is still to run, and no gate holds it back."""
    is_over = is_deleting(pod) or has_ended(pod)
    return not (pod.spec.node_name or is_over or pod.spec.rest.get("schedulingGates"))


def is_owed_a_node(plane: ControlPlane, pod: Pod) -> bool:
    """Whether a scheduler has to bind the pod if the rules of Kubernetes let it.

    Of what a user's plugin or a profile's own rules hold back nothing is known here.
    """
    configs, name, key = plane.config.schedulers, pod.spec.scheduler_name, key_of(pod)
    if not wants_a_node(pod) or name not in names_of(configs):
        return False
    if not any(map(is_scheduler, plane.processes)):
        return False
    if any(
        p.added_affinity.required or p.default_constraints
        for c in configs
        for p in c.profiles
        if p.scheduler_name == name
    ):
        return False
    for memory in (each.memory for who, each in plane.processes.items() if is_scheduler(who)):
        against = memory.failed[key].plugins if key in memory.failed else ()
        for own in memory.plugins:
            waits = any(each.waits_for == own.name for each in memory.assumed.values())
            if waits or own.name in against or (own.pre_enqueue and own.pre_enqueue(pod)):
                return False
    return True


@history(
    "kube",
    source="Kubernetes scheduler: filters in its own snapshot [SCHED-1, SPREAD-1, AFF-1]",
    sees=(Asked, Reserves),
    by=(SCHEDULER,),
)
def the_scheduler_binds_where_the_pod_fits(
    nothing: None, seen: Asked | Reserves
) -> Generator[str, None, None]:
    """A pod is bound only where all rules let it run, as far as the scheduler knows.

    What it knows is what its cache shows, and the pods that it has assumed on nodes meanwhile.
    """
    choice = chosen(seen)
    if choice is None:
        return
    view, (key, name) = seen.view, choice
    node, pod = view.get(Node, name), view.get(Pod, key)
    if node is None or pod is None:
        yield f"{seen.sentence()}: it knows no {'node' if node is None else 'pod'} like that"
        return
    nodes = {each.metadata.name: each for each in view.list(Node)}
    why = why_not_on(pod, node, nodes, tuple(placed_as_known(view, seen.memory.assumed, key)))
    if why is not None:
        yield f"{seen.sentence()}, but {why}, in its own snapshot"


def placed_as_known(view: View, assumed: Mapping[str, Any], but: str) -> Iterator[tuple[Pod, str]]:
    """The pods that take room, each with its node: shown there, or assumed there."""
    for pod in view.list(Pod):
        key = key_of(pod)
        if has_ended(pod) or key == but:
            continue
        if pod.spec.node_name:
            yield pod, pod.spec.node_name
        elif key in assumed and assumed[key].uid == pod.metadata.uid:
            yield pod, assumed[key].node_name


@always(
    "kube",
    source="schedule_one.go: an assumed pod is not scheduled again [SCHED-4]",
    each=processes,
)
def one_binding_a_pod_is_under_way(name: str, process: Process) -> Iterator[str]:
    """The scheduler does not ask for a second binding of a pod before the first is answered."""
    if not is_scheduler(name) or len(process.running) < 2:
        return
    asked = [each.waiting.asked for each in process.running.values()]
    binds = [each for each in asked if isinstance(each, Bind)]
    pods = [(each.key, each.uid) for each in binds]
    for place, each in enumerate(binds):
        if pods[place] in pods[:place]:
            yield f"{name} binds {each.key} to {each.node_name} while it is already binding it"


def nodes_for(plane: ControlPlane, pod: Pod) -> list[str]:
    """The nodes on which every rule lets the pod run, in the state of the API."""
    if not pod.spec.node_name and not is_deleting(pod) and not is_owed_a_node(plane, pod):
        return []
    nodes = {each.metadata.name: each for each in plane.objects("Node")}
    placed: Placed = [
        (each, each.spec.node_name)
        for each in plane.objects("Pod")
        if each.spec.node_name and not has_ended(each)
    ]
    allowed = {each.metadata.name for each in allowed_by_claims(plane, pod, nodes.values())}
    return [
        name
        for name, node in nodes.items()
        if name in allowed and why_not_on(pod, node, nodes, placed) is None
    ]


@eventually("kube", source="Kubernetes scheduler [SCHED-LIVE]", within=rounds_to_rest)
def pods_are_bound_where_they_fit(plane: ControlPlane) -> Iterator[str]:
    """No pod is left pending while a node could take it."""
    for pod in plane.objects("Pod"):
        if pod.spec.node_name or is_deleting(pod) or has_ended(pod):
            continue
        fitting = nodes_for(plane, pod)
        if fitting:
            yield f"pod {key_of(pod)} is pending, though {', '.join(fitting)} could take it"
