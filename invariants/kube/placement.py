"""Scheduling held against z3: what is bound is a placement, what is pending has none.

Rules of this file: the solver is asked at rest only, and its answers pass the independent checker.
That pods are stuck one by one although all together could be placed differently is a gap
(fragmentation), not a violation: the scheduler never promised to move what runs.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.feasibility import Feasible, feasible, problem_of
from wavetank.invariants.feasibility.solve import first_fit
from wavetank.invariants.invariant import eventually
from wavetank.invariants.kube.claims import allowed_by_claims
from wavetank.invariants.kube.objects import (
    bound_unawares,
    missed_at_a_restart,
    unlabelled_on_the_way,
)
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import has_ended
from wavetank.invariants.kube.scheduling import is_owed_a_node
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.evolve import evolve


@eventually("kube", source="Kubernetes scheduler; z3 [SCHED-LIVE]", within=rounds_to_rest)
def a_pending_pod_has_no_placement(plane: ControlPlane) -> Iterator[str]:
    """No pod stays pending for which there is a node, next to what runs there."""
    pods = plane.objects("Pod")
    running = [pod for pod in pods if pod.spec.node_name]
    for pod in pods:
        if not is_owed_a_node(plane, pod) or _has_indirect_terms(plane):
            continue
        # It would be bound now, so what is asked at binding alone counts too.
        nodes = plane.objects("Node")
        if len(allowed_by_claims(plane, pod, nodes)) < len(nodes):
            continue  # the solver knows no volumes
        problem = problem_of(nodes, [*running, pod], whole=True)
        answer = first_fit(problem)
        if answer is not None:
            (_, node), *_ = answer.assignment
            yield f"pod {key_of(pod)} is pending, though it fits on {node}"


@eventually(
    "kube",
    source="Kubernetes scheduler filters; z3 [NODE-1, AFF-1, AFF-2]",
    within=rounds_to_rest,
    ghosts=(bound_unawares, missed_at_a_restart, unlabelled_on_the_way),
)
def what_is_bound_is_a_placement(
    plane: ControlPlane,
    unawares: frozenset[str] = frozenset(),
    missed: frozenset[str] = frozenset(),
    unlabelled: frozenset[str] = frozenset(),
) -> Iterator[str]:
    """The pods that the scheduler has bound could be placed together: z3 finds a placement.

    One that has got its labels back may have been placed without them.
    """
    if plane.config.controller_replicas > 1 or len(plane.config.schedulers) > 1:
        return  # each knows only what it has bound itself
    if _has_indirect_terms(plane):
        return
    if any(each.kind == "Node" for each in plane.config.edits):
        return  # pods stay where they are when labels change
    asked = (key for pod in plane.objects("Pod") for key in pod.spec.node_selector)
    if plane.config.rare_wishes and any("kubernetes.io/" not in key for key in asked):
        return  # users give and take such labels
    nodes = plane.objects("Node")
    names = {node.metadata.name for node in nodes}
    there = [
        evolve(pod, spec=evolve(pod.spec, node_name=""))
        for pod in plane.objects("Pod")
        if pod.spec.node_name in names
        and not has_ended(pod)
        and not _is_older_than_its_node(plane, pod)
        and pod.metadata.uid not in unawares | missed
        and not (pod.metadata.uid in unlabelled and pod.metadata.labels)
    ]
    open_nodes = [
        evolve(node, spec=evolve(node.spec, unschedulable=False, taints=())) for node in nodes
    ]
    answer = feasible(problem_of(open_nodes, there))
    if not isinstance(answer, Feasible):
        reasons = getattr(answer, "reasons", (getattr(answer, "why", ""),))
        yield f"the {len(there)} pods that are bound cannot be placed: {'; '.join(reasons)}"


def _has_indirect_terms(plane: ControlPlane) -> bool:
    """Whether a term selects by namespaces' or its pod's own labels: the solver reads neither."""
    said = (pod.spec.affinity for pod in plane.objects("Pod"))
    keys = ("namespaceSelector", "matchLabelKeys", "mismatchLabelKeys")
    return any(k in t.rest for each in said if each for t in each.pod + each.pod_anti for k in keys)


def _is_older_than_its_node(plane: ControlPlane, pod: Pod) -> bool:
    """While the object of its node was gone it was in no zone, and kept nobody away."""
    keys = plane.store.keys
    node = keys[store_key("Node", pod.spec.node_name)]
    return keys[store_key("Pod", key_of(pod))].create_revision < node.create_revision
