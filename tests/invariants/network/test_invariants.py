"""Each invariant of requests says what is wrong when somebody breaks it, and nothing otherwise.

What the bank breaks is in the traces; here is the rest.
"""

from __future__ import annotations

from attrs import evolve

from wavetank.core.variants.network import VARIANTS
from wavetank.invariants.network.kube_proxy import kube_proxy_rules_converge
from wavetank.invariants.network.requests import (
    always_local_policies,
    last_requests,
    pods_ever_selected,
    service_routes_only_to_selected_pods,
    service_session_affinity_keeps_same_pod,
    service_with_ready_pod_eventually_responds,
    serving_pod_keys,
    session_affinity_targets,
)
from wavetank.invariants.reference.network.requests import last_failures
from wavetank.model.assembled.network import NETWORK
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.edits import ObjectPatch
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.traffic import Ask
from wavetank.model.cluster.users import RemoveNode
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.forwarding import NO_RULES
from wavetank.model.semantic_types import Uid
from wavetank.model.services.outcome import ANSWERED, LOST, Requested, RequestOutcome

DOORS: ControlPlane = NETWORK.start(VARIANTS["traffic_policies"])
ASK = Ask("n1", "web.default:80")


def observed_request(nth: int = 0) -> Requested:
    seen = NETWORK.step(DOORS, evolve(ASK, nth=nth)).observed[-1]
    assert isinstance(seen, Requested)
    return seen


def test_response_from_a_never_selected_pod_is_reported() -> None:
    members = pods_ever_selected.start(DOORS)
    seen = observed_request()
    stranger = evolve(seen, outcome=RequestOutcome(ANSWERED, "", "default/db", Uid("uid-9"), "n1"))
    assert not list(service_routes_only_to_selected_pods(DOORS, ASK, DOORS, (seen,), members))
    (said,) = service_routes_only_to_selected_pods(DOORS, ASK, DOORS, (stranger,), members)
    assert said.endswith("Service default/web has never selected pod default/db")


def test_broken_session_affinity_is_reported() -> None:
    first, other = observed_request(0), observed_request(1)
    assert first.outcome.pod != other.outcome.pod
    clients = session_affinity_targets(session_affinity_targets.start(DOORS), DOORS, first, DOORS)
    assert not list(
        service_session_affinity_keeps_same_pod(
            None, session_affinity_targets(clients, DOORS, first, DOORS)
        )
    )
    late = evolve(DOORS, clock=DOORS.clock + 61)
    assert not list(
        service_session_affinity_keeps_same_pod(
            None, session_affinity_targets(clients, late, other, late)
        )
    )
    assert list(
        service_session_affinity_keeps_same_pod(
            None, session_affinity_targets(clients, DOORS, other, DOORS)
        )
    )


def after_update(ghost, obj):
    event = ApiEvent("updated", obj.kind, "", obj.metadata.uid, 1, "user", obj, None, None, 0)
    return ghost(ghost.start(DOORS), DOORS, event, DOORS)


def test_only_a_stored_change_excuses_affinity_and_local_policies() -> None:
    spec = {"sessionAffinity": "None", "externalTrafficPolicy": "Cluster"}
    patch = ObjectPatch("Service", "default/web", {"spec": spec})
    unpatched = evolve(DOORS, config=evolve(DOORS.config, patches=(patch,)))
    assert session_affinity_targets.start(unpatched).timeouts["default/web"]
    web = DOORS.object("Service", "default/web")
    web = evolve(web, spec=evolve(web.spec, rest=FrozenMap(spec)))
    assert not after_update(session_affinity_targets, web).timeouts["default/web"]
    key = next(key for key, local in always_local_policies.start(unpatched).items() if local)
    changed = evolve(DOORS.object("Service", key), spec=web.spec)
    assert not after_update(always_local_policies, changed)[key]


def test_a_service_without_a_selector_may_reach_only_the_addresses_listed_for_it() -> None:
    seen = evolve(observed_request(), service="default/manual")
    web = DOORS.object("Service", "default/web")
    labels = FrozenMap({"kubernetes.io/service-name": "manual"})
    metadata = evolve(web.metadata, name="manual", labels=labels)
    manual = evolve(web, metadata=metadata, spec=evolve(web.spec, selector=FrozenMap()))
    members = after_update(pods_ever_selected, manual)
    assert list(service_routes_only_to_selected_pods(DOORS, ASK, DOORS, (seen,), members))
    listed = evolve(DOORS.objects("EndpointSlice", owner=web)[0], metadata=metadata)
    members = after_update(pods_ever_selected, listed)
    assert not list(service_routes_only_to_selected_pods(DOORS, ASK, DOORS, (seen,), members))


def test_node_without_proxy_rules_is_reported() -> None:
    assert not list(kube_proxy_rules_converge(DOORS))
    bare = evolve(DOORS.machines["n2"], forwarding=NO_RULES)
    plane = evolve(DOORS, machines=DOORS.machines.set("n2", bare))
    said = list(kube_proxy_rules_converge(plane))
    assert said and all(each.startswith("node n2 ") for each in said)


def test_no_response_despite_a_ready_pod_is_reported() -> None:
    seen = evolve(
        observed_request(), outcome=RequestOutcome(LOST, "nobody has the address 10.0.0.9 any more")
    )
    latest = last_requests(FrozenMap(), DOORS, seen, DOORS)
    assert list(service_with_ready_pod_eventually_responds(DOORS, latest))
    latest = last_requests(latest, DOORS, observed_request(), DOORS)
    assert not list(service_with_ready_pod_eventually_responds(DOORS, latest))


def test_a_removed_node_needs_no_rules() -> None:
    def with_machine(**changes: bool) -> ControlPlane:
        machine = evolve(DOORS.machines["n1"], forwarding=NO_RULES, **changes)
        return evolve(DOORS, machines=DOORS.machines.set("n1", machine))

    assert list(kube_proxy_rules_converge(with_machine()))
    assert not list(kube_proxy_rules_converge(with_machine(gone=True)))


def test_a_pod_whose_node_is_missing_needs_no_endpoint() -> None:
    refused = evolve(observed_request(), outcome=RequestOutcome(LOST, "it has no endpoints"))

    def failure_in(plane: ControlPlane) -> str:
        return last_failures(last_failures.start(plane), plane, refused, plane).sent_nowhere

    plane = DOORS
    for node in DOORS.machines:
        assert "is running and ready" in failure_in(plane)
        plane = NETWORK.step(plane, RemoveNode(node)).state
        if not any(plane.object("Node", pod.spec.node_name) for pod in plane.objects("Pod")):
            break
    assert any(serving_pod_keys(plane, plane.object("Service", refused.service)))
    assert not failure_in(plane)
