"""The pods that a workload asks for and that are not there, as the API server would let them in."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import count, islice

from wavetank.invariants.feasibility import PodGroup
from wavetank.invariants.feasibility.problem import node_terms_of
from wavetank.inventory.assumptions import asks_for_more, is_replaced_by_another
from wavetank.inventory.pod_index import Facts, Owner
from wavetank.model.api import defaults
from wavetank.model.api.meta import ObjectMeta, OwnerReference, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.controllers.daemon_set.nodes import should_run, stood_by
from wavetank.model.controllers.stateful_set import claims, members
from wavetank.model.evolve import evolve
from wavetank.model.sorts import Uid
from wavetank.support.errors import BadInput

PODS_MOST = 150_000
"""Of one workload: as many as Kubernetes supports in a cluster."""


def admitted(facts: Facts, pod: Pod) -> PodSpec:
    """The spec of a new pod with default requests, priority and overhead."""
    meta = pod.metadata
    group = PodGroup("", 1, meta.namespace, meta.labels, defaults.pod(pod).spec)
    return evolve(facts.admission.admit(group, is_new=True).spec, affinity=pod.spec.affinity)


def _template(facts: Facts, owner: Owner) -> PodSpec:
    return admitted(facts, Pod(_metadata(facts, owner), facts.workloads[owner].spec.template.spec))


def more_pods(facts: Facts, owner: Owner, number: int) -> list[Pod]:
    """So many further pods of the owner, enrolled; copies of one that runs, where there is one.

    Raises ``BadInput`` for too many, and for a StatefulSet of which only pods are known.
    """
    if number <= 0:
        return []
    if number > PODS_MOST:
        raise BadInput(f"{owner}: {number:,} more pods; expected at most {PODS_MOST:,}")
    made = _members(facts, owner) if owner.kind == "StatefulSet" else _replicas(facts, owner)
    pods = list(islice(made, number))
    for pod in pods:
        facts.enrol(pod, owner)
    return pods


def _replicas(facts: Facts, owner: Owner) -> Iterator[Pod]:
    there = [facts.pods[key] for key in facts.members.get(owner, ())]
    template = _template(facts, owner) if owner in facts.workloads else PodSpec(())
    if there := [pod for pod in there if not asks_for_more(template, pod.spec)]:
        newest = max(there, key=lambda pod: pod.metadata.creation_timestamp)
        meta, spec = newest.metadata, evolve(newest.spec, node_name=template.node_name)
    else:
        meta, spec = _metadata(facts, owner), template
    for number in count(1):
        pod = Pod(evolve(meta, name=f"{owner.name}-{number}"), spec)
        if key_of(pod) not in facts.pods:
            yield pod


def _metadata(facts: Facts, owner: Owner) -> ObjectMeta:
    return ObjectMeta(
        namespace=owner.namespace,
        labels=facts.workloads[owner].spec.template.labels,
        owner_references=(OwnerReference(owner.kind, owner.name, Uid("")),),
    )


def _members(facts: Facts, owner: Owner) -> Iterator[Pod]:
    if owner not in facts.workloads:
        raise BadInput(f"{owner}: only its pods are known; add statefulsets to the dump")
    workload = facts.workloads[owner]
    template = evolve(workload.spec.template, spec=_template(facts, owner))
    for ordinal in count(workload.spec.start):
        pod = members.new_pod(workload, template, owner.name, ordinal)
        if key_of(pod) not in facts.pods:
            facts.objects["PersistentVolumeClaim"][:0] = claims.claims_of(workload, ordinal)
            yield pod


def daemon_pods(facts: Facts, owner: Owner, nodes: Sequence[Node]) -> list[Pod]:
    """Those of a DaemonSet, enrolled, each with the name of its node."""
    meta, spec = _metadata(facts, owner), _template(facts, owner)
    spec = evolve(spec, tolerations=stood_by(spec))
    names = (node.metadata.name for node in nodes if should_run(facts.workloads[owner], node)[0])
    pods = [Pod(evolve(meta, name=f"{owner.name}-{n}"), evolve(spec, node_name=n)) for n in names]
    for pod in pods:
        facts.enrol(pod, owner)
    return pods


def successor(facts: Facts, pod: Pod, *, is_made: bool = True) -> PodSpec:
    """Of the pod that is made in its place, or would be: the same, unless its template is new."""
    key = key_of(pod)
    owner = facts.owners[key]
    if facts.stays(key):
        return pod.spec
    if owner not in facts.workloads or not is_replaced_by_another(facts.workloads[owner], pod):
        return evolve(pod.spec, node_name="")
    if is_made:
        facts.assume("pods are made anew from their template, which is not as they are", str(owner))
    return evolve(_template(facts, owner), rest=pod.spec.rest)


def node_of_daemon(pod: Pod) -> str:
    """The node that it runs on or waits for."""
    terms = node_terms_of(pod.spec) or ()
    names = (name for term in terms for each in term.match_fields for name in each.values)
    return pod.spec.node_name or next(names, "")
