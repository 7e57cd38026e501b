"""A small cluster once more, in the ``operations`` world: with API server, controllers, kubelets.

Rules of this file: the pods begin where they are, and are taken in by one workload for each kind
of them. Of a pod only what places and guards it is kept. What the user does to nodes is taken from
the answer's schedule; all else happens by itself, in an order of its own.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

from attrs import evolve

from wavetank.extensions import invariant_named
from wavetank.invariants.checker import Checker
from wavetank.model.api.attachment import claims_of
from wavetank.model.api.meta import ObjectMeta, key_of
from wavetank.model.api.node import IS_READY, Node, NodeStatus
from wavetank.model.api.objects import as_stored
from wavetank.model.api.pod import Container, Pod, PodSpec, ResourceRequirements, pod_template
from wavetank.model.api.quota import PriorityClass
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.wire import Rest
from wavetank.model.api.workloads import Deployment, DeploymentSpec
from wavetank.model.cluster.cluster import KUBECTL
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.rare_wishes import SwitchOff
from wavetank.model.cluster.users import AddNode, Cordon, Drain, Uncordon
from wavetank.model.controllers.new_replica_set import HASH_LABEL, template_hash
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.snapshot import host_ports, only_with, pod_requests
from wavetank.runs.record import trace_of
from wavetank.runs.run import Run
from wavetank.whatif.answer import Answer, Step
from wavetank.whatif.cluster import Cluster
from wavetank.whatif.events import new_node
from wavetank.worlds import ORDINARY_DAYS, layer_named

NODES_MOST, PODS_MOST = 8, 40
ROUNDS_MOST = 12
"""Fair rounds that a drain is waited for before it is asked whether it ever ends."""

DONE = {"cordon": Cordon, "drain": Drain, "add": AddNode, "uncordon": Uncordon, "remove": SwitchOff}
GROUP = "wavetank.example/workload"


def confirm(base: Cluster, answer: Answer) -> bool | None:
    """Whether the run comes to the same end; None where there is none. The answer tells which."""
    steps = [each for each in answer.schedule if each.verb in DONE]
    if all(each.verb != "drain" for each in steps):
        return None
    run = _started(base, steps)
    if isinstance(run, str):
        answer.remarks.append(f"not run with all controllers: {run}")
        return None
    for step in steps:
        if step.verb in ("uncordon", "remove") and not _is_drained(run, step.node):
            break
        run.try_step(DONE[step.verb](step.node))
        for _ in range(0 if step.verb in ("cordon", "drain") else 2):
            run.follow(run.layer.calm(run.world))
    run.settle()
    agrees = bool(run.findings) == any(each.kind != "unmanaged" for each in answer.problems)
    how = "; ".join(run.findings[0].evidence) if run.findings else "every pod is replaced"
    if agrees:
        answer.remarks.append(f"the same in a run with all controllers and kubelets: {how}")
    else:
        answer.warnings.append(
            f"a run with all controllers, in another order, ends otherwise: {how}"
        )
    if run.findings:
        answer.trace = trace_of(run, None, "whatif", None)
    return agrees


def _is_drained(run: Run[Any], node: str) -> bool:
    for _ in range(ROUNDS_MOST):
        run.follow(run.layer.calm(run.world))
        if node not in (run.world.processes[KUBECTL].memory or ()):
            return True
    return False


def _started(base: Cluster, steps: Sequence[Step]) -> Run[Any] | str:
    """The world at rest, or why there is none."""
    facts, infos = base.facts, base.snapshot.nodes
    if len(infos) > NODES_MOST or len(facts.pods) > PODS_MOST:
        return f"that is for up to {NODES_MOST} nodes and {PODS_MOST} pods"
    pods = [pod for info in infos for pod in info.pods]
    if base.pending or facts.uncountable or any(not pod.status.ready for pod in pods):
        return "it takes pods that are all ready, and budgets that can be counted"
    if any(any(claims_of(pod)) for pod in pods):
        return "it takes pods without claims"
    if any(facts.excess.values()):
        return "it takes quotas that are not overdrawn"
    likes = {each.node: base.node(each.why).node for each in steps if each.verb == "add"}
    layer = layer_named(ORDINARY_DAYS)
    config = KubeConfig(
        nodes=tuple(_node(base, info.node, info.name) for info in infos),
        spare_nodes=tuple(
            _node(base, new_node(n, name), n.metadata.name) for name, n in likes.items()
        ),
        objects=tuple(_objects(base, [pod for pod in pods if not facts.stays(key_of(pod))])),
        wishes=len(steps),
        faults=FrozenMap(),
        warm_up=2,
        rare_wishes=True,
        schedulers=(facts.config,),
    )
    asked = [invariant_named(layer, name) for name in ("a_drain_ends", "a_workload_has_its_pods")]
    try:
        run = Run(layer, config, Checker.of(layer, asked))
    except ValueError as error:
        return str(error)
    there = {key_of(pod) for pod in run.world.objects(Pod.kind) if pod.status.ready}
    is_same = there == {key_of(obj) for obj in config.objects if obj.kind == Pod.kind}
    return run if is_same else "its kubelets do not keep the pods where the input has them"


def _node(base: Cluster, node: Node, like: str) -> Node:
    """With the room that the pods which stay on the node ``like`` leave."""
    info = base.node(like)
    taken = only_with(info, (pod for pod in info.pods if base.facts.stays(key_of(pod)))).requested
    room = {name: max(0, has - taken.get(name, 0)) for name, has in node.status.allocatable.items()}
    meta = ObjectMeta(node.metadata.name, "", labels=node.metadata.labels)
    return Node(meta, node.spec, NodeStatus(FrozenMap(room), (IS_READY,)))


def _objects(base: Cluster, pods: Sequence[Pod]) -> Iterator[Any]:
    for priority in sorted({pod.spec.priority for pod in pods} - {0}):
        yield PriorityClass(ObjectMeta(f"priority{priority}", ""), min(priority, 10**9))
    for budget in base.facts.budgets.values():
        yield evolve(budget, metadata=ObjectMeta(budget.metadata.name, budget.metadata.namespace))
    groups = defaultdict(list)
    for pod in pods:
        groups[base.facts.owners[key_of(pod)]].append(pod)
    for number, (owner, members) in enumerate(groups.items()):
        own = FrozenMap({GROUP: str(number)})
        labels, spec = (
            members[0].metadata.labels.discard(HASH_LABEL).update(own),
            _spec(base, members[0]),
        )
        if owner.kind != Pod.kind:
            wanted = DeploymentSpec(len(members), LabelSelector(own), pod_template(labels, spec))
            workload = as_stored(Deployment(ObjectMeta(owner.name, owner.namespace), wanted))
            labels = labels.set(HASH_LABEL, template_hash(workload.spec.template, 0))
            yield workload
        for pod in members:
            meta = ObjectMeta(pod.metadata.name, owner.namespace, labels=labels)
            yield Pod(meta, evolve(spec, node_name=pod.spec.node_name))


def _spec(base: Cluster, pod: Pod) -> PodSpec:
    """One container that asks for all that the pod does."""
    spec, wanted = pod.spec, pod_requests(pod).discard("pods")
    room, ports = ResourceRequirements(wanted, wanted), tuple(host_ports(pod))
    return PodSpec(
        (Container("app", "app:1", room, ports),),
        node_selector=spec.node_selector,
        tolerations=spec.tolerations,
        affinity=spec.affinity,
        topology_spread_constraints=spec.topology_spread_constraints,
        scheduler_name=base.facts.profile_of(pod).config.scheduler_name,
        rest=Rest({"priorityClassName": f"priority{spec.priority}"} if spec.priority else {}),
    )
