"""The pods that a workload asks for and that are not there, as the API server would let them in."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import count, islice
from typing import Any

from attrs import evolve

from wavetank.bad_input import BadInput
from wavetank.invariants.feasibility import PodGroup
from wavetank.model.api import defaults
from wavetank.model.api.carried import within
from wavetank.model.api.kinds import kind_named
from wavetank.model.api.meta import ObjectMeta, OwnerReference, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.api.quantity import format_amount
from wavetank.model.apiserver.admission import usage
from wavetank.model.controllers.daemon_set.nodes import should_run, stood_by
from wavetank.model.controllers.stateful_set import claims, members
from wavetank.model.sorts import Uid
from wavetank.whatif.facts import Facts, Owner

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
    if there:
        newest = max(there, key=lambda pod: pod.metadata.creation_timestamp)
        meta, spec = newest.metadata, evolve(newest.spec, node_name="")
    else:
        meta, spec = _metadata(facts, owner), _template(facts, owner)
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


def over_quota(facts: Facts, new: Sequence[Pod]) -> Iterator[tuple[Any, int, str]]:
    """(quota, how many of these equal pods it lets in, why no more) of those that refuse some."""
    row, space, keys = kind_named(Pod.kind), new[0].metadata.namespace, set(map(key_of, new))
    for quota in facts.objects["ResourceQuota"]:
        if quota.metadata.namespace != space or not usage.is_about(quota, new[0]):
            continue
        used: Counter[str] = Counter()
        for key, pod in facts.pods.items():
            if pod.metadata.namespace == space and key not in keys and usage.is_about(quota, pod):
                used.update(usage.usage_of(pod, row))
        hard, each = (
            usage.amounts_in_quota(within(quota.spec.rest, "hard")),
            usage.usage_of(new[0], row),
        )
        room = [(max(0, hard[n] - used[n]) // each[n], n) for n in hard if each.get(n)]
        if room and min(room)[0] < len(new):
            fit, name = min(room)
            amounts = (format_amount(usage.resource_of(name), e[name]) for e in (hard, used, each))
            yield (
                quota,
                fit,
                "{} is limited to {}; {} is used, a pod takes {}".format(name, *amounts),
            )
