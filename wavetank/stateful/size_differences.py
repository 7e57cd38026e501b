"""Finds where a run has depended on a rate limit or a size that differs from Kubernetes."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from wavetank.model.api.meta import condition, controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import Service
from wavetank.model.api.untyped_fields import enumerate_list_field
from wavetank.model.api.workloads import ReplicaSet
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.controllers.replica_set import REPLICA_FAILURE

MAX_PODS_AT_ONCE = 130
"""The pods that a real controller creates or deletes in 5 s: a burst of 30, then 20 a second."""

MAX_REJECTED_AT_ONCE = 15
"""The keys that a real work queue retries ten times in 5 s: a burst of 100, then ten a second."""

MAX_ADDRESSES = 1000
"""``maxCapacity`` in pkg/controller/endpoint/endpoints_controller.go."""

MAX_CLUSTER_IPS = 254
"""The usable addresses of a /24."""


def sizes_met(
    start: ControlPlane, end: ControlPlane, writes: Sequence[tuple[Any, Any]]
) -> Iterator[str]:
    """Yield the warnings for a run. ``writes`` has each written object before and after."""
    yield from _check_rates(writes)
    yield from _check_addresses(end)
    yield from _check_service_range(start, end)
    for quota in end.stored_objects("ResourceQuota"):
        yield from _check_quota_race(quota.metadata.namespace, writes)


def _first_rejected_at(old: Any, new: Any) -> int | None:
    """Return the time of a write in which a ReplicaSet first reports a rejected pod."""
    if new.kind != ReplicaSet.kind or old is None:
        return None
    before, after = (condition(each.status.conditions, REPLICA_FAILURE) for each in (old, new))
    return after.last_transition_time if before is None and after is not None else None


def _check_rates(writes: Iterable[tuple[Any, Any]]) -> Iterator[str]:
    bursts: defaultdict[tuple[object, ...], set[str]] = defaultdict(set)
    rejections: defaultdict[int, set[str]] = defaultdict(set)
    for old, new in writes:
        meta = new.metadata
        if new.kind == Pod.kind and (owner := controller_of(new)):
            if old is None:
                bursts["created", owner.kind, meta.creation_timestamp].add(meta.uid)
            elif is_deleting(new) and not is_deleting(old):
                bursts["deleted", owner.kind, meta.deletion_timestamp].add(meta.uid)
        elif (second := _first_rejected_at(old, new)) is not None:
            rejections[second].add(meta.uid)
    if any(len(each) > MAX_REJECTED_AT_ONCE for each in rejections.values()):
        yield (
            f"the pods of over {MAX_REJECTED_AT_ONCE} ReplicaSets were rejected at once; a real "
            "controller retries only ten a second, so allow for that in deadlines"
        )
    if any(len(each) > MAX_PODS_AT_ONCE for each in bursts.values()):
        yield (
            f"over {MAX_PODS_AT_ONCE} pods were created or deleted at once; a real controller "
            "handles 20 a second, so allow for that in deadlines"
        )


def _check_addresses(plane: ControlPlane) -> Iterator[str]:
    for each in plane.stored_objects("Endpoints"):
        subsets = (subset for _, subset in enumerate_list_field(each.rest, "subsets"))
        lists = (e.get(name) or () for e in subsets for name in ("addresses", "notReadyAddresses"))
        if sum(map(len, lists)) > MAX_ADDRESSES:
            yield (
                f"Endpoints {key_of(each)} has over {MAX_ADDRESSES} addresses; Kubernetes may "
                "leave out the rest, so use EndpointSlices"
            )


def _check_service_range(start: ControlPlane, end: ControlPlane) -> Iterator[str]:
    """The initial Services exist, so the real range is large enough for them."""
    before, after = (len(each.stored_objects(Service.kind)) for each in (start, end))
    if after > max(before, MAX_CLUSTER_IPS):
        yield (
            f"the cluster grew to over {MAX_CLUSTER_IPS} Services; Kubernetes rejects one that "
            "gets no cluster IP, so check that your Service CIDR has room"
        )


def _check_quota_race(namespace: str, writes: Iterable[tuple[Any, Any]]) -> Iterator[str]:
    """One worker serves a whole ReplicaSet before the next. Several can divide a quota."""
    created: defaultdict[int, Counter[str]] = defaultdict(Counter)
    for old, new in writes:
        meta = new.metadata
        if meta.namespace != namespace:
            continue
        owner = controller_of(new)
        if old is None and owner and owner.kind == ReplicaSet.kind:
            created[meta.creation_timestamp][owner.uid] += 1
        elif (second := _first_rejected_at(old, new)) is not None:
            rivals = created[second]
            if any(count > 1 for uid, count in rivals.items() if uid != meta.uid):
                yield (
                    f"ReplicaSets competed for the quota of namespace {namespace}; the workers of "
                    "a real controller run concurrently, and may divide it differently"
                )
