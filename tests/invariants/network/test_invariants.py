"""Each invariant of requests says what is wrong when somebody breaks it, and nothing otherwise.

What the bank breaks is in the traces; here is the rest.
"""

from __future__ import annotations

from attrs import evolve

from wavetank.core.variants.network import VARIANTS
from wavetank.invariants.network.kube_proxy import kube_proxy_rules_converge
from wavetank.invariants.network.requests import (
    last_requests,
    pods_ever_selected,
    service_routes_only_to_selected_pods,
    service_session_affinity_keeps_same_pod,
    service_with_ready_pod_eventually_responds,
    session_affinity_targets,
)
from wavetank.model.assembled.network import NETWORK
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.traffic import Ask
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.forwarding import NO_RULES
from wavetank.model.semantic_types import Uid
from wavetank.model.services.outcome import ANSWERED, LOST, Outcome, Requested

DOORS: ControlPlane = NETWORK.start(VARIANTS["traffic_policies"])
ASK = Ask("n1", "web.default:80")


def answer(nth: int = 0) -> Requested:
    seen = NETWORK.step(DOORS, evolve(ASK, nth=nth)).observed[-1]
    assert isinstance(seen, Requested)
    return seen


def test_a_pod_that_was_never_selected_answers() -> None:
    members = pods_ever_selected.start(DOORS)
    seen = answer()
    stranger = evolve(seen, outcome=Outcome(ANSWERED, "", "default/db", Uid("uid-9"), "n1"))
    assert not list(service_routes_only_to_selected_pods(DOORS, ASK, DOORS, (seen,), members))
    (said,) = service_routes_only_to_selected_pods(DOORS, ASK, DOORS, (stranger,), members)
    assert said.endswith("Service default/web has never selected pod default/db")


def test_a_client_is_sent_to_another_pod() -> None:
    first, other = answer(0), answer(1)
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


def test_a_node_without_rules() -> None:
    assert not list(kube_proxy_rules_converge(DOORS))
    bare = evolve(DOORS.machines["n2"], forwarding=NO_RULES)
    plane = evolve(DOORS, machines=DOORS.machines.set("n2", bare))
    said = list(kube_proxy_rules_converge(plane))
    assert said and all(each.startswith("node n2 ") for each in said)


def test_somebody_is_not_answered_though_a_pod_is_ready() -> None:
    seen = evolve(answer(), outcome=Outcome(LOST, "nobody has the address 10.0.0.9 any more"))
    latest = last_requests(FrozenMap(), DOORS, seen, DOORS)
    assert list(service_with_ready_pod_eventually_responds(DOORS, latest))
    latest = last_requests(latest, DOORS, answer(), DOORS)
    assert not list(service_with_ready_pod_eventually_responds(DOORS, latest))
