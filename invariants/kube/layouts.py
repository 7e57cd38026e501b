"""Where pods end up in the state of the API, and what people wrongly expect of that.

Sources: ``kubernetes_invariants`` names in brackets. Rules of this file: a binding is validated by
nobody, and a constraint is asked once, by one scheduler, of one pod. So most of what stands here is
false of Kubernetes, and is asked only where its anomaly is hunted.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator, Iterator

from wavetank.invariants.invariant import always, eventually, history, transition
from wavetank.invariants.kube.objects import bound_unawares, missed_at_a_restart
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import NO_ROOM, TOO_MANY, TOO_NEAR, counts, has_ended, why_not_on
from wavetank.invariants.kube.scheduling import wants_a_node
from wavetank.invariants.kube.views import stored
from wavetank.invariants.selection import selects
from wavetank.model.api.meta import controller_of, key_of
from wavetank.model.api.node import Node, NodeSpec
from wavetank.model.api.pod import Pod
from wavetank.model.client.observed import Asked, MakesRoom
from wavetank.model.cluster.cluster import CLIENTS, ControlPlane
from wavetank.model.cluster.leadership import leaders
from wavetank.model.cluster.observed import Bound
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Action

AGAIN_AND_AGAIN = 3
"""Times after which the same thing for the same reason is taken to go on for ever."""


def _against(plane: ControlPlane, pod: Pod, name: str) -> str | None:
    """What the other pods of the API have against the pod on this node; taints come and go."""
    nodes = {each.metadata.name: each for each in plane.objects(Node.kind)}
    others = (each for each in plane.objects(Pod.kind) if each is not pod and not has_ended(each))
    placed = [(each, each.spec.node_name) for each in others if each.spec.node_name]
    if name not in nodes:
        return None
    return why_not_on(pod, evolve(nodes[name], spec=NodeSpec()), nodes, placed)


def _bound_though(plane: ControlPlane, observed: tuple[Bound, ...], reason: str) -> Iterator[str]:
    for seen in observed:
        pod = plane.object(Pod.kind, seen.pod)
        if pod is None or (reason == TOO_NEAR and pod.spec.affinity is None):
            continue
        if _against(plane, pod, seen.node) == reason:
            yield f"{seen.sentence()}, though {reason}"


@transition(
    "kube",
    source="Assigning Pods to Nodes [SCHED-2, AFF-2]",
    sees=(Bound,),
    ghosts=(missed_at_a_restart, bound_unawares),
)
def one_scheduler_keeps_pods_apart(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[Bound, ...],
    missed: frozenset[str],
    unawares: frozenset[str],
) -> Iterator[str]:
    """Required anti-affinity holds in the API too, while one process places all pods and nobody
    changes labels; and it knows of all its bindings."""
    config = after.config
    if missed or unawares:
        return
    if config.controller_replicas > 1 or len(config.schedulers) > 1 or config.rare_wishes:
        return
    by_hand = config.static_pods or any(each.kind in ("Pod", "Node") for each in config.edits)
    if not by_hand and CLIENTS not in after.processes:
        yield from _bound_though(after, observed, TOO_NEAR)


@transition(
    "kube", source="kubernetes/kubernetes issue 65257 [SCHED-2]", sees=(Bound,), anomaly="G1"
)
def whoever_leads_keeps_pods_apart(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Bound, ...]
) -> Iterator[str]:
    """Required anti-affinity holds in the API, also where a leader binds beside its successor."""
    both = [each for each in leaders(after) if each.component == "scheduler"]
    if len(both) > 1:
        old, *_, new = sorted(both, key=lambda each: each.record.lease_transitions)
        late = tuple(each for each in observed if each.by == old.name)
        for wrong in _bound_though(after, late, TOO_NEAR):
            yield wrong
            yield f"{old.name} and {new.name} both lead; the lease is that of {new.name}"


@transition(
    "kube", source="kubernetes/kubernetes issue 60469 [NODE-1]", sees=(Bound,), anomaly="G9"
)
def schedulers_do_not_give_room_twice(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Bound, ...]
) -> Iterator[str]:
    """A pod is bound only to a node that has room for it, whoever has bound the others."""
    yield from _bound_though(after, observed, NO_ROOM)


def _skewed(plane: ControlPlane, *, is_rolled_out: bool) -> Iterator[str]:
    """Once a Deployment has just its pods, and no node is cordoned: nothing will move them."""
    if (len(plane.objects("ReplicaSet")) > 1) != is_rolled_out:
        return
    pods = [pod for pod in plane.objects(Pod.kind) if counts(pod)]
    nodes = plane.objects(Node.kind)
    if any(node.spec.unschedulable for node in nodes) or not all(p.spec.node_name for p in pods):
        return
    if len({node.metadata.creation_timestamp for node in nodes}) > 1:
        return  # that nobody moves pods to a new node is another story
    wanted = sum(each.spec.replicas for each in plane.objects("Deployment"))
    if len(pods) != wanted or len(set(map(controller_of, pods))) > 1:
        return
    for spread in dict.fromkeys(c for pod in pods for c in pod.spec.topology_spread_constraints):
        domain = {n.metadata.name: n.metadata.labels.get(spread.topology_key) for n in nodes}
        its = (pod for pod in pods if selects(spread.label_selector, pod.metadata.labels))
        there = Counter(domain.get(pod.spec.node_name) for pod in its)
        layout = {each: there[each] for each in domain.values() if each is not None}
        if layout and max(layout.values()) - min(layout.values()) > spread.max_skew:
            words = ", ".join(f"{number} in {name}" for name, number in layout.items())
            yield f"maxSkew is {spread.max_skew}, and the pods stay {words}"


@always(
    "kube",
    source="kubernetes/kubernetes issue 98215 [SPREAD-2]",
    when=stored,
    anomaly="G6",
)
def pods_are_spread_after_a_rollout(plane: ControlPlane) -> Iterator[str]:
    """When the old pods are gone, the new ones are within their ``maxSkew``."""
    yield from _skewed(plane, is_rolled_out=True)


@always(
    "kube",
    source="kubernetes/kubernetes issue 122909 [SPREAD-2]",
    when=stored,
    anomaly="G10",
)
def pods_are_spread_after_evictions(plane: ControlPlane) -> Iterator[str]:
    """When pods that had to go are replaced, all are within their ``maxSkew`` again."""
    yield from _skewed(plane, is_rolled_out=False)


@eventually(
    "kube",
    source="Pod Topology Spread Constraints: conflicting constraints",
    within=rounds_to_rest,
    anomaly="G7",
)
def spreading_leaves_a_node(plane: ControlPlane) -> Iterator[str]:
    """No pod stays pending for its spread constraints alone, while every node has room."""
    names = [node.metadata.name for node in plane.objects(Node.kind)]
    for pod in filter(wants_a_node, plane.objects(Pod.kind)):
        if {_against(plane, pod, name) for name in names} == {TOO_MANY}:
            yield f"pod {key_of(pod)} is pending: each node breaks one of its spread constraints"


@history(
    "kube",
    source="kubernetes/kubernetes issue 130429 [OSC-2, PRE-3]",
    start=FrozenMap(),
    sees=(MakesRoom,),
    anomaly="F9",
)
def preempting_comes_to_an_end(
    victims: FrozenMap[str, frozenset[str]], seen: MakesRoom
) -> Generator[str, None, FrozenMap[str, frozenset[str]]]:
    """Room is not made for the same pod again and again, each time with a new victim."""
    so_far = victims.get(seen.pod, frozenset()) | set(seen.victims[:1])
    if len(so_far) >= AGAIN_AND_AGAIN:
        yield f"{seen.sentence()}; for it have gone by now {', '.join(sorted(so_far))}"
    return victims.set(seen.pod, so_far)


@history(
    "kube",
    source="kubernetes-sigs/descheduler issues 566 and 921 [OSC-2]",
    start=FrozenMap(),
    sees=(Asked,),
    by=("descheduler",),
    anomaly="G8",
)
def descheduling_comes_to_an_end(
    evicted: FrozenMap[str, frozenset[str]], seen: Asked
) -> Generator[str, None, FrozenMap[str, frozenset[str]]]:
    """The descheduler does not take pod after pod off a node to which the scheduler sends them."""
    pod = seen.view.get(Pod, getattr(seen.request, "key", ""))
    if pod is None:
        return evicted
    node = pod.spec.node_name
    so_far = evicted.get(node, frozenset()) | {key_of(pod)}
    if len(so_far) >= AGAIN_AND_AGAIN:
        yield f"{seen.sentence()}; off {node} it has taken by now {', '.join(sorted(so_far))}"
    return evicted.set(node, so_far)
