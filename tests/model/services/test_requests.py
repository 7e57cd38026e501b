"""Requests in a cluster, step by step: who answers, and who does not."""

from __future__ import annotations

from typing import Any

import pytest

from wavetank.core.variants.network import VARIANTS, build_service, node_port
from wavetank.model.api.service import ServicePort
from wavetank.model.assembled.network import NETWORK, NetworkConfig
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import web_deployment
from wavetank.model.cluster.containers import StopContainer
from wavetank.model.cluster.failures import Crash, CrashNode
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.traffic import Ask, AskFromOutside, Browse
from wavetank.model.cluster.users import DeletePod
from wavetank.model.interface import Action
from wavetank.model.semantic_types import ProcessName
from wavetank.model.services.outcome import ANSWERED, LOST, REFUSED, Requested, RequestOutcome


class Cluster:
    """A run driven step by step."""

    def __init__(self, config: NetworkConfig) -> None:
        self.state: ControlPlane = NETWORK.start(config)

    def do(self, *actions: Action) -> None:
        for action in actions:
            self.state = NETWORK.step(self.state, action).state

    def catch_up(self, *names: str) -> None:
        self.do(*(CatchUp(ProcessName(name)) for name in names))

    def ask(self, action: Action) -> RequestOutcome:
        moved = NETWORK.step(self.state, action)
        self.state = moved.state
        seen = moved.observed[-1]
        assert isinstance(seen, Requested)
        return seen.outcome

    def nodes_with_pods(self) -> list[str]:
        return [name for name, machine in self.state.machines.items() if machine.pods]


def cluster_with_service(replicas: int = 3, **spec: Any) -> Cluster:
    """One Deployment behind a Service."""
    web = build_service("web", spec.pop("port", ServicePort(80, 8080)), **spec)
    return Cluster(NetworkConfig(objects=(web_deployment(replicas), web)))


def test_service_spreads_requests_over_its_pods() -> None:
    port = cluster_with_service()
    answers = [port.ask(Ask("n1", "web.default:80", nth)) for nth in range(3)]
    assert {each.fate for each in answers} == {ANSWERED}
    assert len({each.pod for each in answers}) == 3


def test_requests_fail_if_a_pod_stops_before_kube_proxy_syncs() -> None:
    """The node goes on sending to an address where nobody listens (issue 47597)."""
    port = cluster_with_service(1)
    pod = port.ask(Ask("n1", "web.default:80")).pod
    port.do(DeletePod(pod))
    port.catch_up("kubectl")
    kubelet = f"kubelet-{port.nodes_with_pods()[0]}"
    port.catch_up(kubelet)
    assert port.ask(Ask("n1", "web.default:80")).fate == ANSWERED  # terminating, and still there
    port.do(StopContainer(pod))
    assert port.ask(Ask("n1", "web.default:80")).fate == REFUSED
    port.catch_up(kubelet)
    assert port.ask(Ask("n1", "web.default:80")).fate == LOST
    port.catch_up("endpointslice-controller", "kube-proxy-n1")
    found = port.ask(Ask("n1", "web.default:80"))
    assert (found.fate, found.address) == (REFUSED, "")  # nobody is better than a wrong address


def test_each_node_has_its_own_proxy_rules() -> None:
    """They stay when the proxy dies, and go when the machine loses power."""
    port = cluster_with_service()
    port.do(Crash(ProcessName("kube-proxy-n1")))
    assert port.ask(Ask("n1", "web.default:80")).fate == ANSWERED
    port.do(CrashNode("n2"))
    assert NETWORK.why_not(port.state, Ask("n2", "web.default:80")) == "the node is powered off"


def test_session_affinity_lasts_until_its_timeout() -> None:
    port = Cluster(VARIANTS["traffic_policies"])
    first = port.ask(Ask("n1", "web.default:80", 0))
    assert port.ask(Ask("n1", "web.default:80", 1)) == first
    port.state = _advance_clock(port.state, 61)
    assert port.ask(Ask("n1", "web.default:80", 1)) != first


def _advance_clock(plane: ControlPlane, seconds: int) -> ControlPlane:
    from attrs import evolve

    return evolve(plane, clock=plane.clock + seconds)


@pytest.mark.parametrize("policy", ["Cluster", "Local"])
def test_a_local_policy_keeps_requests_from_outside_on_their_node(policy: str) -> None:
    port = cluster_with_service(
        1, port=node_port(30080), type="NodePort", externalTrafficPolicy=policy
    )
    (near,) = port.nodes_with_pods()
    far = next(name for name in port.state.nodes if name != near)
    assert port.ask(AskFromOutside(near, "web.default:80")).fate == ANSWERED
    away = port.ask(AskFromOutside(far, "web.default:80"))
    assert away.fate == (LOST if policy == "Local" else ANSWERED)


def test_load_balancers_leave_out_nodes_without_a_pod() -> None:
    port = cluster_with_service(
        1, port=node_port(30080), type="LoadBalancer", externalTrafficPolicy="Local"
    )
    (near,) = port.nodes_with_pods()
    far = next(name for name in port.state.nodes if name != near)
    assert NETWORK.why_not(port.state, AskFromOutside(near, "web.default:80")) is None
    assert NETWORK.why_not(port.state, AskFromOutside(far, "web.default:80")) is not None


def test_stateful_set_pods_are_reachable_by_dns_name() -> None:
    port = Cluster(VARIANTS["statefulset_dns"])
    assert port.ask(Ask("n1", "db-1.db.default:5432")).pod == "default/db-1"
    assert port.ask(Ask("n1", "reads.default:80")).fate == ANSWERED
    port.do(Crash(ProcessName("cluster-dns")))
    assert port.ask(Ask("n1", "reads.default:80")).why == "cluster DNS is down"


def test_an_ingress_leads_to_the_service_of_the_longest_path() -> None:
    port = Cluster(VARIANTS["ingress_routing"])
    assert port.ask(Browse("shop.example/")).pod.startswith("default/web-")
    assert port.ask(Browse("shop.example/api")).pod.startswith("default/api-")
