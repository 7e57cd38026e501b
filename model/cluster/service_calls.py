"""Calls from one pod to a Service, by a name as an application would write it.

Unlike the anonymous client of ``traffic.py``, the caller is a pod. Its DNS policy and search list
decide what the name resolves to, and NetworkPolicies apply to its DNS query and its connection.
"""

from __future__ import annotations

from collections.abc import Callable

from wavetank.model.api.namespace import Namespace
from wavetank.model.api.network_policy import NetworkPolicy
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import Service
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.traffic import CHANCES, Moved, asked_for, delivered, forwarded, peer_in
from wavetank.model.identity_cache import once
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.machines.forwarding import Backend, destination
from wavetank.model.semantic_types import ObjectKey
from wavetank.model.services.cluster_dns import CLUSTER_DNS, looked_up
from wavetank.model.services.network_policy import find_dns_denial
from wavetank.model.services.outcome import ANSWERED, LOST, REFUSED, Called, Outcome
from wavetank.model.services.resolver import search_domains, service_queries, why_not_cluster_dns
from wavetank.model.values import frozen


@frozen
class CallService(Action):
    """A pod sends a request to a Service by name.

    - ``pod``: the key of the calling pod.
    - ``to``: a short or qualified name and a port, such as ``web:80`` or ``dns.infra:53/UDP``.
      Without a port, the name is only resolved.
    - ``nth``: the outcome of the random choice among the Service's pods.
    """

    pod: ObjectKey
    to: str
    nth: int = 0

    def sentence(self) -> str:
        return f"pod {self.pod} {'calls' if ':' in self.to else 'resolves'} {self.to}"


def _why_not_call(plane: ControlPlane, action: CallService) -> str | None:
    port = action.to.partition(":")[2].partition("/")[0]
    if port and not port.isdecimal():
        return "the port is not a number"
    pod = plane.object(Pod.kind, action.pod)
    machine = pod and plane.machines.get(pod.spec.node_name)
    sandbox = machine and machine.pods.get(pod.metadata.uid)
    return None if sandbox and sandbox.state != "stopped" else "the pod is not running"


def _call(plane: ControlPlane, action: CallService) -> Moved:
    after, service, outcome = _routed(plane, action)
    return Transition(after, (Called(action.pod, action.to, service, outcome),))


def _routed(plane: ControlPlane, action: CallService) -> tuple[ControlPlane, ObjectKey, Outcome]:
    """Return the next state, the Service that the name resolves to, and the outcome."""
    pod: Pod = plane.object(Pod.kind, action.pod)
    host, _, rest = action.to.partition(":")
    port, _, protocol = rest.partition("/")
    protocol, source = protocol or "TCP", peer_in(plane, pod)
    if why := why_not_cluster_dns(pod):
        return plane, "", Outcome(REFUSED, f"the DNS name does not resolve: {why}")
    policies, namespaces = plane.objects(NetworkPolicy.kind), plane.objects(Namespace.kind)
    if denial := find_dns_denial(policies, source, namespaces):
        return plane, "", Outcome(LOST, f"the DNS query times out: {denial}", is_denied=True)
    if not plane.processes[CLUSTER_DNS.name].up:
        return plane, "", Outcome(LOST, "cluster DNS is down")
    view = plane.view(CLUSTER_DNS)
    answers = (
        (key, records)
        for query, key in service_queries(host, search_domains(pod))
        if (records := looked_up(view, query, "")) and (records.addresses or records.alias)
    )
    key, records = next(answers, ("", None))
    if records is None:
        return plane, "", Outcome(REFUSED, "the DNS name does not resolve")
    if not port or records.alias:
        return plane, key, Outcome(ANSWERED)
    address = records.addresses[action.nth % len(records.addresses)]
    service = view.get(Service, key)
    assert service is not None
    if records.are_pods:
        outcome = delivered(plane, source, Backend(address, int(port)), protocol)
    elif not any(
        (each.port, each.protocol) == (int(port), protocol) for each in service.spec.ports
    ):
        outcome = Outcome(LOST, f"Service {key} has no port {port}/{protocol}")
    else:
        at = destination(address, int(port), protocol)
        plane, outcome = forwarded(plane, pod.spec.node_name, action.pod, at, action.nth, source)
    return plane, key, outcome


def has_policies(plane: ControlPlane) -> bool:
    """Return whether the configuration has a NetworkPolicy, and a Service to call."""
    return _has_policy(plane.config) and bool(asked_for(plane))


@once
def _has_policy(config: KubeConfig) -> bool:
    return any(each.kind == NetworkPolicy.kind for each in (*config.objects, *config.edits))


def call_rule(allowed: Callable[[ControlPlane], bool] | None = None) -> Rule[ControlPlane]:
    """Return the rule for calls between pods. Drivers call the configured Services."""
    return Rule(
        CallService,
        _call,
        lambda plane: (plane.pods, asked_for(plane), CHANCES),
        _why_not_call,
        weight=10,
        allowed=allowed,
    )
