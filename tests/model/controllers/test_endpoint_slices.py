"""Which endpoint is in which slice, and what it takes to get there."""

from attrs import evolve

from wavetank.model.api.meta import ObjectMeta, OwnerReference
from wavetank.model.api.pod import (
    Container,
    ContainerPort,
    Pod,
    PodSpec,
    PodStatus,
    with_ready_condition,
)
from wavetank.model.api.service import EndpointSlice, Service, ServicePort, ServiceSpec
from wavetank.model.apiserver.requests import Create, Delete, Update
from wavetank.model.cluster.config import example_node
from wavetank.model.controllers.endpoint_slice_packing import SliceWritePlan, plan_slice_writes
from wavetank.model.controllers.endpoint_slices import (
    ENDPOINT_SLICE_CONTROLLER,
    empty_slice,
    endpoints_by_ports,
    resolve_endpoint_ports,
)
from wavetank.model.frozen_map import FrozenMap

LABELS = FrozenMap({"app": "web"})
WEB = Service(ObjectMeta("web", uid="uid-web"), ServiceSpec(LABELS, (ServicePort(80, 8080),)))


def pod(number: int, *, ready: bool = True, port: int = 0) -> Pod:
    """A pod behind the Service; ``port``: one that it names http."""
    ports = (ContainerPort(port, name="http"),) if port else ()
    return Pod(
        ObjectMeta(f"web-{number}", uid=f"uid-{number}", labels=LABELS),
        PodSpec((Container("web", ports=ports),), node_name="n1"),
        with_ready_condition(PodStatus("Running", pod_ip=f"10.0.0.{number}"), ready, 0),
    )


def slices_after_plan(
    plan: SliceWritePlan, there: tuple[EndpointSlice, ...] = ()
) -> tuple[EndpointSlice, ...]:
    """The slices once the plan is carried out; the new ones get the next names."""
    gone = {each.metadata.name for each in (*plan.updates, *plan.deletes)}
    kept = [each for each in there if each.metadata.name not in gone]
    count = len(there)
    fresh = [
        evolve(each, metadata=evolve(each.metadata, name=f"web-{count + place}"))
        for place, each in enumerate(plan.creates)
    ]
    return (*kept, *plan.updates, *fresh)


def slice_sizes(slices: tuple[EndpointSlice, ...]) -> dict[str, int]:
    return {each.metadata.name: len(each.endpoints) for each in slices}


def plan_for(
    pods: list[Pod], there: tuple[EndpointSlice, ...] = (), most: int = 3
) -> SliceWritePlan:
    return plan_slice_writes(there, endpoints_by_ports(WEB, pods), empty_slice(WEB), most)


SEVEN = slices_after_plan(plan_for([pod(n) for n in range(7)]))


def test_slices_are_filled_one_after_the_other() -> None:
    assert sorted(slice_sizes(SEVEN).values()) == [1, 3, 3]


def test_a_service_without_pods_has_one_empty_slice() -> None:
    (empty,) = slices_after_plan(plan_for([]))
    assert empty.endpoints == ()
    assert plan_for([], (empty,)) == SliceWritePlan()
    plan = plan_for([pod(1)], (empty,))  # filled, instead of a new one beside it
    assert (len(plan.updates), plan.creates, plan.deletes) == (1, (), ())


def test_one_new_pod_changes_one_slice() -> None:
    plan = plan_for([pod(n) for n in range(8)], SEVEN)
    assert not plan.creates and not plan.deletes
    assert [len(each.endpoints) for each in plan.updates] == [2]


def test_replacement_pod_joins_the_slice_that_is_already_changing() -> None:
    pods = [pod(n) for n in (1, 2, 3, 4, 5, 6, 7)]
    plan = plan_for(pods, SEVEN)
    assert [len(each.endpoints) for each in plan.updates] == [3]
    assert not plan.creates and not plan.deletes


def test_slice_is_deleted_when_its_pods_are_gone() -> None:
    plan = plan_for([pod(n) for n in range(6)], SEVEN)
    assert [len(each.endpoints) for each in plan.deletes] == [1] and not plan.updates


def test_pods_with_different_named_port_numbers_get_separate_slices() -> None:
    port = ServicePort(80, "http")
    service = evolve(WEB, spec=evolve(WEB.spec, ports=(port,)))
    old, new, none = pod(1, port=8080), pod(2, port=9090), pod(3)
    assert [p.port for p in resolve_endpoint_ports(service, old)] == [8080]
    assert resolve_endpoint_ports(service, none) == ()
    assert len(endpoints_by_ports(service, (old, new, none))) == 3


def test_slices_of_an_earlier_service_of_the_same_name_are_deleted(driven) -> None:
    endpoints = driven(ENDPOINT_SLICE_CONTROLLER)
    made = empty_slice(WEB)
    owner = OwnerReference("Service", "web", "uid-earlier")
    meta = evolve(made.metadata, name="web-1", uid="uid-slice", owner_references=(owner,))
    endpoints.sees(example_node("n1", "a"), WEB, pod(1), evolve(made, metadata=meta))
    fresh, gone = endpoints.works()
    assert isinstance(fresh, Create) and len(fresh.obj.endpoints) == 1
    assert gone == Delete("EndpointSlice", "default/web-1", uid="uid-slice")


def test_terminating_pod_endpoint_is_marked_terminating(driven) -> None:
    endpoints = driven(ENDPOINT_SLICE_CONTROLLER)
    endpoints.sees(example_node("n1", "a"), WEB, pod(1))
    (made,) = endpoints.works()
    assert isinstance(made, Create)
    endpoints.sees(evolve(made.obj, metadata=evolve(made.obj.metadata, name="web-1")))
    going = pod(1)
    endpoints.sees(evolve(going, metadata=evolve(going.metadata, deletion_timestamp=30)))
    (update,) = endpoints.works()
    assert isinstance(update, Update)
    conditions = update.obj.endpoints[0].conditions
    assert (conditions.ready, conditions.serving, conditions.terminating) == (False, True, True)
