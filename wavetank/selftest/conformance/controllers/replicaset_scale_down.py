"""Recorded ReplicaSet scale-downs of Kubernetes 1.20: the order in which pods are deleted.

One pod ranks before another if at some size only the first is deleted, regardless of their names.
Ties are broken by position in the cache, so each case runs with the names in ascending and in
descending order. ``related`` has the pods of another ReplicaSet of the same Deployment.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from attrs import evolve

from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, key_of
from wavetank.model.api.pod import Pod, pod_template
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.workloads import Deployment, ReplicaSet, ReplicaSetSpec
from wavetank.model.apiserver.requests import Delete
from wavetank.model.controllers.replica_set import REPLICA_SET_CONTROLLER_1_20
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import Uid
from wavetank.selftest.conformance.controllers.decision import DecisionKind
from wavetank.selftest.conformance.controllers.objects import decode_recorded_object
from wavetank.selftest.conformance.controllers.single_reconcile import reconcile_requests


def rank_deletions(given: Any) -> dict[str, Any]:
    """Return, for each pod, the names of the pods that are deleted after it, if there are any."""
    names = [pod["metadata"]["name"] for pod in given["pods"] or ()]
    pairs_by_order = [set(_deletion_pairs(given, order)) for order in (names, names[::-1])]
    common_pairs = pairs_by_order[0] & pairs_by_order[1]
    later = {name: sorted(each for each in names if (name, each) in common_pairs) for name in names}
    return {"deletedBefore": {name: others for name, others in later.items() if others}}


def _deletion_pairs(given: Any, order: list[str]) -> Iterator[tuple[str, str]]:
    """Yield (deleted pod, remaining pod) for each size, with the pods in this order in the
    cache.
    """
    deployment = Deployment(ObjectMeta(name="web", uid=Uid("web")))
    original_names = {f"pod-{index}": name for index, name in enumerate(order)}
    rs, other = (_build_replica_set(name, deployment) for name in ("ours", "other"))
    by_name = {pod["metadata"]["name"]: pod for pod in given["pods"] or ()}
    pods = [
        _build_pod(by_name[name], cache_name, rs) for cache_name, name in original_names.items()
    ]
    related = [
        _build_pod(pod, f"related-{index}", other)
        for index, pod in enumerate(given["related"] or ())
    ]
    for size in range(1, len(pods)):
        smaller = evolve(rs, spec=evolve(rs.spec, replicas=size))
        requests = reconcile_requests(
            REPLICA_SET_CONTROLLER_1_20, (smaller, other, *pods, *related), key_of(rs)
        )
        gone = {
            original_names[request.key.partition("/")[2]]
            for request in requests
            if type(request) is Delete
        }
        yield from (
            (deleted, remaining) for deleted in gone for remaining in order if remaining not in gone
        )


def _build_replica_set(name: str, deployment: Deployment) -> ReplicaSet:
    labels = FrozenMap({"of": name})
    metadata = ObjectMeta(
        name=name, uid=Uid(name), labels=labels, owner_references=(owner_of(deployment),)
    )
    template = pod_template(labels, Pod(ObjectMeta()).spec)
    return ReplicaSet(metadata, ReplicaSetSpec(0, LabelSelector(labels), template))


def _build_pod(data: Any, name: str, rs: ReplicaSet) -> Pod:
    pod = decode_recorded_object(Pod, data)
    metadata = evolve(
        pod.metadata,
        name=name,
        namespace=rs.metadata.namespace,
        uid=Uid(name),
        labels=rs.spec.template.labels,
        owner_references=(owner_of(rs),),
    )
    return evolve(pod, metadata=metadata)


REPLICASET_SCALE_DOWN_DECISION = DecisionKind(
    "replicaset_scale_down", frozenset({"pods", "related"}), rank_deletions
)
