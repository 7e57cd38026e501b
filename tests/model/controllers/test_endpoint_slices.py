"""Which endpoint is in which slice, and what it takes to get there."""

from attrs import evolve

from wavetank.model.api.meta import ObjectMeta, OwnerReference
from wavetank.model.api.pod import Container, ContainerPort, Pod, PodSpec, PodStatus, with_ready
from wavetank.model.api.service import EndpointSlice, Service, ServicePort, ServiceSpec
from wavetank.model.apiserver.requests import Create, Delete, Update
from wavetank.model.controllers.endpoint_slice_packing import Plan, sliced
from wavetank.model.controllers.endpoint_slices import (
    ENDPOINTS,
    empty_slice,
    endpoints_of,
    ports_of,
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
        with_ready(PodStatus("Running", pod_ip=f"10.0.0.{number}"), ready, 0),
    )


def named(plan: Plan, there: tuple[EndpointSlice, ...] = ()) -> tuple[EndpointSlice, ...]:
    """The slices once the plan is carried out; the new ones get the next names."""
    gone = {each.metadata.name for each in (*plan.updates, *plan.deletes)}
    kept = [each for each in there if each.metadata.name not in gone]
    count = len(there)
    fresh = [
        evolve(each, metadata=evolve(each.metadata, name=f"web-{count + place}"))
        for place, each in enumerate(plan.creates)
    ]
    return (*kept, *plan.updates, *fresh)


def sizes(slices: tuple[EndpointSlice, ...]) -> dict[str, int]:
    return {each.metadata.name: len(each.endpoints) for each in slices}


def plan_for(pods: list[Pod], there: tuple[EndpointSlice, ...] = (), most: int = 3) -> Plan:
    return sliced(there, endpoints_of(WEB, pods), empty_slice(WEB), most)


SEVEN = named(plan_for([pod(n) for n in range(7)]))


def test_slices_are_filled_one_after_the_other() -> None:
    assert sorted(sizes(SEVEN).values()) == [1, 3, 3]


def test_a_service_without_pods_has_one_empty_slice() -> None:
    (empty,) = named(plan_for([]))
    assert empty.endpoints == ()
    assert plan_for([], (empty,)) == Plan()
    plan = plan_for([pod(1)], (empty,))  # filled, instead of a new one beside it
    assert (len(plan.updates), plan.creates, plan.deletes) == (1, (), ())


def test_one_new_pod_changes_one_slice() -> None:
    plan = plan_for([pod(n) for n in range(8)], SEVEN)
    assert not plan.creates and not plan.deletes
    assert [len(each.endpoints) for each in plan.updates] == [2]


def test_a_pod_that_takes_the_place_of_another_joins_the_slice_that_changes_anyway() -> None:
    pods = [pod(n) for n in (1, 2, 3, 4, 5, 6, 7)]
    plan = plan_for(pods, SEVEN)
    assert [len(each.endpoints) for each in plan.updates] == [3]
    assert not plan.creates and not plan.deletes


def test_a_slice_whose_pods_are_gone_goes_too() -> None:
    plan = plan_for([pod(n) for n in range(6)], SEVEN)
    assert [len(each.endpoints) for each in plan.deletes] == [1] and not plan.updates


def test_pods_with_another_number_behind_a_port_s_name_are_in_a_slice_of_their_own() -> None:
    port = ServicePort(80, "http")
    service = evolve(WEB, spec=evolve(WEB.spec, ports=(port,)))
    old, new, none = pod(1, port=8080), pod(2, port=9090), pod(3)
    assert [p.port for p in ports_of(service, old)] == [8080]
    assert ports_of(service, none) == ()
    assert len(endpoints_of(service, (old, new, none))) == 3


def test_the_slices_of_an_earlier_service_of_the_name_are_not_used(driven) -> None:
    endpoints = driven(ENDPOINTS)
    made = empty_slice(WEB)
    owner = OwnerReference("Service", "web", "uid-earlier")
    meta = evolve(made.metadata, name="web-1", uid="uid-slice", owner_references=(owner,))
    endpoints.sees(WEB, pod(1), evolve(made, metadata=meta))
    fresh, gone = endpoints.works()
    assert isinstance(fresh, Create) and len(fresh.obj.endpoints) == 1
    assert gone == Delete("EndpointSlice", "default/web-1", uid="uid-slice")


def test_who_is_on_the_way_out_is_told_to_be_terminating(driven) -> None:
    endpoints = driven(ENDPOINTS)
    endpoints.sees(WEB, pod(1))
    (made,) = endpoints.works()
    assert isinstance(made, Create)
    endpoints.sees(evolve(made.obj, metadata=evolve(made.obj.metadata, name="web-1")))
    going = pod(1)
    endpoints.sees(evolve(going, metadata=evolve(going.metadata, deletion_timestamp=30)))
    (update,) = endpoints.works()
    assert isinstance(update, Update)
    conditions = update.obj.endpoints[0].conditions
    assert (conditions.ready, conditions.serving, conditions.terminating) == (False, True, True)
