"""The invariants of single writes, each on a valid and an invalid write."""

from collections.abc import Callable, Iterator
from typing import Any

import pytest
from attrs import evolve

from tests.invariants.kube.test_convergence import PLANE
from wavetank.invariants.kube.apiserver.deletion import (
    finalizers_block_object_removal,
    no_finalizer_added_to_terminating_object,
    pod_removed_only_if_terminal_or_zero_grace,
)
from wavetank.invariants.kube.apiserver.pod_binding import (
    pod_with_scheduling_gates_is_never_bound,
    terminating_pod_is_never_bound,
)
from wavetank.invariants.kube.apiserver.resource_versions import (
    object_change_increases_resource_version,
    write_response_matches_stored_object,
)
from wavetank.invariants.kube.apiserver.updates import (
    generation_increments_on_spec_change,
    object_identity_is_immutable,
    spec_and_status_updates_are_isolated,
)
from wavetank.invariants.kube.kubelet.pod_status import container_restart_count_never_decreases
from wavetank.model.api.container_status import ContainerStatus
from wavetank.model.api.json_mapping import UntypedFields
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.requests import Delete, Response, Update, UpdateStatus
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.semantic_types import ProcessName

STEP = PassTime(1)
POD = PLANE.objects("Pod")[0]
WEB = PLANE.object("Deployment", "default/web")
ME = ProcessName("us")
Check = Callable[..., Iterator[str]]


def event(verb: str, before: Any, obj: Any, request: Any) -> ApiEvent:
    meta = obj.metadata
    return ApiEvent(verb, obj.kind, key_of(obj), meta.uid, 99, ME, obj, before, request, 0)


def update_violations(
    check: Check, before: Any, obj: Any, request: type[Any] = Update
) -> list[str]:
    """What is said of an update."""
    return list(check(PLANE, STEP, PLANE, (event("updated", before, obj, request(obj)),)))


def with_meta(obj: Any, **changes: Any) -> Any:
    return evolve(obj, metadata=evolve(obj.metadata, **changes))


def with_spec(obj: Any, **changes: Any) -> Any:
    return evolve(obj, spec=evolve(obj.spec, **changes))


def with_status(obj: Any, **changes: Any) -> Any:
    return evolve(obj, status=evolve(obj.status, **changes))


def pod_with_restarts(times: int) -> Any:
    return with_status(POD, container_statuses=(ContainerStatus("web", restart_count=times),))


GATED = with_spec(POD, rest=UntypedFields({"schedulingGates": ({"name": "example.com/quota"},)}))
GOING = with_meta(POD, deletion_timestamp=40)
MORE = with_meta(WEB, generation=WEB.metadata.generation + 1)
FINE: list[tuple[Check, Any, Any, type[Any]]] = [
    (object_identity_is_immutable, POD, with_meta(POD, labels=WEB.metadata.labels), Update),
    (generation_increments_on_spec_change, WEB, with_spec(MORE, replicas=9), Update),
    (generation_increments_on_spec_change, WEB, WEB, UpdateStatus),
    (spec_and_status_updates_are_isolated, POD, with_status(POD, reason="x"), UpdateStatus),
    (no_finalizer_added_to_terminating_object, POD, with_meta(POD, finalizers=("a",)), Update),
    (terminating_pod_is_never_bound, with_spec(POD, node_name=""), POD, Update),
    (
        container_restart_count_never_decreases,
        pod_with_restarts(1),
        pod_with_restarts(2),
        UpdateStatus,
    ),
]
BROKEN: list[tuple[Check, Any, Any, type[Any]]] = [
    (object_identity_is_immutable, POD, with_meta(POD, creation_timestamp=77), Update),
    (generation_increments_on_spec_change, WEB, with_spec(WEB, replicas=9), Update),
    (generation_increments_on_spec_change, WEB, MORE, Update),
    (spec_and_status_updates_are_isolated, POD, with_status(POD, reason="x"), Update),
    (spec_and_status_updates_are_isolated, WEB, with_spec(WEB, replicas=9), UpdateStatus),
    (
        no_finalizer_added_to_terminating_object,
        GOING,
        with_meta(GOING, finalizers=("a",)),
        Update,
    ),
    (terminating_pod_is_never_bound, with_spec(GOING, node_name=""), GOING, Update),
    (pod_with_scheduling_gates_is_never_bound, with_spec(GATED, node_name=""), GATED, Update),
    (
        container_restart_count_never_decreases,
        pod_with_restarts(2),
        pod_with_restarts(1),
        UpdateStatus,
    ),
]


@pytest.mark.parametrize(("check", "before", "after", "request_type"), FINE)
def test_valid_update_is_accepted(
    check: Check, before: Any, after: Any, request_type: type[Any]
) -> None:
    assert update_violations(check, before, after, request_type) == []


@pytest.mark.parametrize(("check", "before", "after", "request_type"), BROKEN)
def test_invalid_update_is_reported(
    check: Check, before: Any, after: Any, request_type: type[Any]
) -> None:
    assert len(update_violations(check, before, after, request_type)) == 1


def deletion_violations(check: Check, pod: Any, grace: int | None) -> list[str]:
    request = Delete("Pod", key_of(pod), grace_period_seconds=grace)
    return list(check(PLANE, STEP, PLANE, (event("deleted", pod, pod, request),)))


def test_running_pod_is_removed_only_with_zero_grace_period() -> None:
    assert deletion_violations(pod_removed_only_if_terminal_or_zero_grace, POD, 0) == []
    (said,) = deletion_violations(pod_removed_only_if_terminal_or_zero_grace, POD, None)
    assert said.endswith(f"while it was Running on node {POD.spec.node_name}")


def test_removal_despite_a_finalizer_is_reported() -> None:
    assert deletion_violations(finalizers_block_object_removal, POD, 0) == []
    assert deletion_violations(
        finalizers_block_object_removal, with_meta(POD, finalizers=("a",)), 0
    )


def test_two_values_at_one_resource_version_are_reported() -> None:
    check, key = object_change_increases_resource_version, store_key("Pod", key_of(POD))
    was = PLANE.store.keys[key]
    now = PLANE.store.put(key, GOING).keys[key]
    assert list(check(key, was, STEP, now)) == []
    assert list(check(key, was, STEP, evolve(was, value=GOING)))


def test_response_differing_from_the_stored_object_is_reported() -> None:
    plane = evolve(PLANE, store=PLANE.store.put(store_key("Pod", key_of(POD)), GOING))
    version = plane.store.revision

    def said(response: Response) -> list[str]:
        answered = (Answered(ME, Update(GOING), response),)
        return list(write_response_matches_stored_object(PLANE, STEP, plane, answered))

    assert said(Response(obj=GOING, resource_version=version)) == []
    assert said(Response(obj=POD, resource_version=version))
    assert said(Response(obj=GOING, resource_version=version - 1))


def test_finalizer_removal_may_return_the_deleted_object() -> None:
    key = store_key("Pod", key_of(POD))
    held = PLANE.store.put(key, with_meta(GOING, finalizers=("a",)))
    plane = evolve(PLANE, store=held.delete(key))
    response = Response(obj=GOING, resource_version=plane.store.revision)
    answered = (Answered(ME, Update(GOING), response),)
    assert not list(write_response_matches_stored_object(PLANE, STEP, plane, answered))
