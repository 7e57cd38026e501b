"""Accessors for the parts of the control plane state that invariants read.

The checker evaluates each ``reads``, ``each`` or ``when`` accessor once per step. Invariants that
share one of these objects therefore share the work of finding what the step changed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import cache
from operator import attrgetter
from typing import Any

from wavetank.invariants.kube.oracle.public_facts import has_process
from wavetank.invariants.step_diff import depends_on
from wavetank.model.api.meta import controller_of, is_deleting
from wavetank.model.apiserver.requests import Response, UpdateStatus
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.faults import INDIRECT_FAULT_PREFIX
from wavetank.model.identity_cache import memoize_last_call

stored = attrgetter("store")
"""The state that etcd has applied."""

stored_keys = attrgetter("store.keys")
"""The stored objects, by etcd key."""

machines = attrgetter("machines")
"""The containers that actually run, by node."""


@depends_on("machines")
def sandboxes_by_node(plane: ControlPlane) -> tuple[Any, ...]:
    """Return the pods on each node, for ``when=``. A kube-proxy's sync leaves them unchanged."""
    return tuple(map(attrgetter("pods"), plane.machines.values()))


@depends_on("config")
def read_no_state(plane: ControlPlane) -> None:
    """Read no state, so that an invariant is checked only when its ghost variables change."""


@cache
def runs_controllers(*controllers: str) -> Callable[[ControlPlane], bool]:
    """Return a predicate for ``needs=``: the cluster is configured to run all these controllers."""
    runs = memoize_last_call(lambda plane: all(has_process(plane, name) for name in controllers))
    return depends_on("names")(runs)


@depends_on("config")
def has_leader_election(plane: ControlPlane) -> bool:
    """Return whether the controllers are replicated. This is a predicate for ``needs=``."""
    return plane.config.controller_replicas > 1


@depends_on("config")
def has_real_components(plane: ControlPlane) -> bool:
    """Return whether any component is a real program. This is a predicate for ``needs=``."""
    return bool(plane.config.real_components)


@depends_on("config")
def has_http_requests(plane: ControlPlane) -> bool:
    """Return whether users send configured HTTP requests."""
    return bool(plane.config.requests)


@depends_on("config")
def has_static_pods(plane: ControlPlane) -> bool:
    """Return whether any node has a static pod. This is a predicate for ``needs=``."""
    return bool(plane.config.static_pods)


@depends_on("config")
def has_scripted_containers(plane: ControlPlane) -> bool:
    """Return whether any image has a scripted behaviour. This is a predicate for ``needs=``."""
    return bool(plane.config.behaviours)


@depends_on("config")
def has_rare_operations(plane: ControlPlane) -> bool:
    """Return whether the rare user operations are enabled. This is a predicate for ``needs=``."""
    return plane.config.rare_user_operations


def is_not_a_replica_set_pod_write(seen: object) -> bool:
    """Return False only for a write of a pod that a ReplicaSet controls.

    A write that adopts or releases the pod gives True, like any other observation.
    """
    if not isinstance(seen, ApiEvent) or seen.kind != "Pod":
        return True
    owner = controller_of(seen.obj)
    if owner is None or owner.kind != "ReplicaSet":
        return True
    return seen.before is not None and controller_of(seen.before) != owner


def is_terminating_write(seen: ApiEvent) -> bool:
    """Return whether the object has a deletionTimestamp before or after the write."""
    if seen.obj.metadata.deletion_timestamp is not None:
        return True
    return seen.before is not None and seen.before.metadata.deletion_timestamp is not None


def is_first_deletion(event: ApiEvent) -> bool:
    """Return whether the write removes a live object or begins its deletion."""
    was_live = event.before is not None and not is_deleting(event.before)
    return was_live and (event.verb == "deleted" or is_deleting(event.obj))


def is_status_write(seen: ApiEvent) -> bool:
    """Return whether the write is a PUT or PATCH of the object's status subresource."""
    request = seen.request
    subresource = (
        getattr(request, "subresource", "") or getattr(request, "path", "").rpartition("/")[2]
    )
    return seen.verb == "updated" and (isinstance(request, UpdateStatus) or subresource == "status")


def is_not_a_success(seen: object) -> bool:
    """Return whether an observation is anything but a successful response."""
    return not (isinstance(seen, Answered) and seen.response.ok)


def all_objects(plane: ControlPlane) -> Iterator[Any]:
    """Return every stored API object."""
    return (kv.value for kv in plane.store.keys.values())


def written_objects(observed: tuple[ApiEvent, ...], kind: str) -> Iterator[tuple[Any, Any]]:
    """Yield (before, after) for each write of this kind in a step. None means absent."""
    for event in observed:
        if event.kind == kind:
            yield event.before, None if event.verb == "deleted" else event.obj


ApiEvents = tuple[ApiEvent, ...]


@memoize_last_call
def updated_objects(observed: ApiEvents) -> tuple[tuple[ApiEvent, Any, Any], ...]:
    """Return (event, before, after) for each update in a step. The result is cached."""
    return tuple([(each, each.before, each.obj) for each in observed if each.verb == "updated"])


def was_fault_injected(plane: ControlPlane, *faults: str) -> bool:
    """Return whether any of these faults has been injected in the run so far."""
    return not _injected_faults(plane.config.faults, plane.faults.left).isdisjoint(faults)


def was_request_rejected_by_fault(before: ControlPlane, after: ControlPlane) -> bool:
    """Return whether a fault rejected a request in this step, whatever its status code."""
    return before.faults.position("refuse write") != after.faults.position("refuse write")


def was_response_lost(before: ControlPlane, after: ControlPlane) -> bool:
    """Return whether a fault replaced a response with an error in this step, whatever its code."""
    return before.faults.position("lose answer") != after.faults.position("lose answer")


def is_outcome_unknown(before: ControlPlane, response: Response, after: ControlPlane) -> bool:
    """Return whether an error leaves open whether its request took effect.

    The API server went down (503) or timed out (504), its call to etcd timed out or lost its
    connection (500), or a fault lost the response.
    """
    if response.message.startswith(("etcdserver: request timed out", "rpc error")):
        return True
    return response.code in (503, 504) or (not response.ok and was_response_lost(before, after))


@memoize_last_call
def _injected_faults(limits: Mapping[str, int], remaining: Mapping[str, int]) -> frozenset[str]:
    """Return the faults whose remaining budget differs from the configured limit."""
    changed = (
        each for each in (*limits, *remaining) if remaining.get(each, 0) != limits.get(each, 0)
    )
    return frozenset(each.removeprefix(INDIRECT_FAULT_PREFIX) for each in changed)
