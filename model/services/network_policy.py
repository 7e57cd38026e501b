"""NetworkPolicy enforcement: whether a connection between two peers is allowed.

Models the semantics of ``NetworkPolicySpec`` (networking/v1). A pod is isolated in a direction if a
policy of that type selects it, and then needs a rule that allows the connection. Both the egress of
the source and the ingress of the target must allow it. Policies apply after Service addresses are
translated, so they see the pod's port.

A peer can be partly unknown. A connection is then denied only if it is denied whatever the unknown
parts are. Network plugins differ on pods with ``hostNetwork``, so these are unknown peers. A policy
takes effect as soon as it is stored, and does not cut open connections. A pod can always reach
itself; ``cluster/traffic.py`` applies that exception.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from ipaddress import collapse_addresses, ip_address, ip_network
from typing import Any

from wavetank.model.api.codec import decode
from wavetank.model.api.json_mapping import Rest, thaw
from wavetank.model.api.meta import key_of
from wavetank.model.api.network_policy import NetworkPolicy
from wavetank.model.api.pod import ContainerPort, Pod
from wavetank.model.api.selectors import LabelSelector, matches, satisfies
from wavetank.model.api.untyped_fields import items_of, text_of, within
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen

INGRESS, EGRESS = "Ingress", "Egress"
RULE_FIELDS = {INGRESS: ("ingress", "from"), EGRESS: ("egress", "to")}
"""The field with the rules of each direction, and the field of a rule with its peers."""

NAME_LABEL = "kubernetes.io/metadata.name"

ANY_NAMESPACE, OTHER_NAMESPACE, NO_NAMESPACE = "*", "!", ""
"""Stand-ins for a peer's namespace: any or none, any but the policy's, and outside the cluster."""


@frozen
class Peer:
    """One end of a connection. None means that a part is unknown.

    - ``namespace``: the pod's namespace, or one of the stand-ins above.
    - ``labels``, ``namespace_labels``: the labels of the pod and of its namespace.
    - ``address``: its IP address.
    - ``ports``: the ports of its containers, which give port names their meaning.
    """

    namespace: str = ANY_NAMESPACE
    labels: FrozenMap[str, str] | None = None
    namespace_labels: FrozenMap[str, str] | None = None
    address: str | None = None
    ports: tuple[ContainerPort, ...] | None = None


ANYONE = Peer()
EXTERNAL_CLIENT = Peer(NO_NAMESPACE)
INGRESS_PROXY = Peer(OTHER_NAMESPACE)
"""An Ingress controller, which runs in a namespace of its own."""

DNS_SERVERS = (("kube-system", 53), ("openshift-dns", 5353))
"""The namespace and the container port of cluster DNS, in Kubernetes and in OpenShift."""


@frozen
class Denial:
    """Why a connection is dropped.

    - ``direction``: Ingress or Egress.
    - ``policies``: the keys of the policies that isolate the pod in that direction.
    - ``port``: the port that none of their rules allows for the peer, such as ``8080/TCP``.
    """

    direction: str
    policies: tuple[str, ...]
    port: str

    def __str__(self) -> str:
        side = "from this client" if self.direction == INGRESS else "to this destination"
        return (
            f"no {self.direction.lower()} rule of NetworkPolicy {', '.join(self.policies)} allows "
            f"port {self.port} {side}"
        )


def peer_of(
    pod: Pod, namespace_labels: FrozenMap[str, str] | None, address: str | None = None
) -> Peer:
    """Return a pod as a peer."""
    if pod.spec.rest.get("hostNetwork"):
        return ANYONE
    containers = (*pod.spec.containers, *pod.spec.init_containers)
    ports = tuple(port for each in containers for port in each.ports)
    return Peer(pod.metadata.namespace, pod.metadata.labels, namespace_labels, address, ports)


def find_denial(
    policies: Sequence[NetworkPolicy], source: Peer, target: Peer, port: int, protocol: str = "TCP"
) -> Denial | None:
    """Return why a connection to this port of the target is dropped, or None if it is allowed."""
    for direction, own, other in ((EGRESS, source, target), (INGRESS, target, source)):
        applying = isolating(policies, own, direction)
        if applying and not any(
            allows_port(rule, target, port, protocol) and allows_peer(each, rule, direction, other)
            for each in applying
            for rule in rules_of(each, direction)
        ):
            return Denial(direction, tuple(map(key_of, applying)), f"{port}/{protocol}")
    return None


def find_dns_denial(
    policies: Sequence[NetworkPolicy], source: Peer, namespaces: Iterable[Any] = ()
) -> Denial | None:
    """Return why the source's DNS queries are dropped, or None. ``namespaces`` are those known."""
    labels = {each.metadata.name: each.metadata.labels for each in namespaces}
    denials = [
        find_denial(policies, source, Peer(name, None, labels.get(name)), port, "UDP")
        for name, port in DNS_SERVERS
    ]
    return denials[0] if all(denials) else None


def isolating(policies: Iterable[NetworkPolicy], pod: Peer, direction: str) -> list[NetworkPolicy]:
    """Return the policies that isolate a pod in this direction."""
    return [
        each
        for each in policies
        if pod.labels is not None
        and each.metadata.namespace == pod.namespace
        and direction in _directions(each.spec.rest)
        and matches(selector_of(within(each.spec.rest, "podSelector")), pod.labels)
    ]


def _directions(spec: Rest) -> Any:
    return spec.get("policyTypes") or ((INGRESS, EGRESS) if spec.get("egress") else (INGRESS,))


def rules_of(policy: NetworkPolicy, direction: str) -> Iterator[Rest]:
    """Yield a policy's rules for one direction."""
    return (rule for _, rule in items_of(policy.spec.rest, RULE_FIELDS[direction][0]))


@lru_cache(maxsize=512)
def selector_of(fields: Rest) -> LabelSelector:
    """Decode a selector of a policy."""
    selector: LabelSelector = decode(LabelSelector, thaw(fields))
    return selector


def allows_port(rule: Rest, target: Peer, port: int, protocol: str) -> bool:
    """Return whether a rule covers this port of the target. A rule without ports covers all."""
    entries = [each for _, each in items_of(rule, "ports")]
    return not entries or any(_covers(each, target, port, protocol) for each in entries)


def _covers(entry: Any, target: Peer, port: int, protocol: str) -> bool:
    first = entry.get("port")
    if (entry.get("protocol") or "TCP") != protocol:
        return False
    if isinstance(first, str):
        return target.ports is None or any(
            (each.name, each.container_port, each.protocol) == (first, port, protocol)
            for each in target.ports
        )
    return first is None or bool(first <= port <= (entry.get("endPort") or first))


def allows_peer(policy: NetworkPolicy, rule: Rest, direction: str, peer: Peer) -> bool:
    """Return whether a rule covers the peer. A rule without peers covers all."""
    entries = [each for _, each in items_of(rule, RULE_FIELDS[direction][1])]
    return not entries or any(_selects(each, policy.metadata.namespace, peer) for each in entries)


def _selects(entry: Rest, namespace: str, peer: Peer) -> bool:
    if entry.get("ipBlock") is not None:
        return _contains(within(entry, "ipBlock"), peer)
    if peer.namespace == NO_NAMESPACE:
        return False
    if entry.get("namespaceSelector") is None:
        is_there = peer.namespace in (namespace, ANY_NAMESPACE)
    else:
        is_there = _selects_namespace(selector_of(within(entry, "namespaceSelector")), peer)
    pods = selector_of(within(entry, "podSelector"))
    return is_there and (peer.labels is None or matches(pods, peer.labels))


def _selects_namespace(selector: LabelSelector, peer: Peer) -> bool:
    """Match a namespace. If its labels are unknown, only the one with its name is certain."""
    if peer.namespace in (ANY_NAMESPACE, OTHER_NAMESPACE):
        return True
    name = {NAME_LABEL: peer.namespace}
    if peer.namespace_labels is not None:
        return matches(selector, peer.namespace_labels.update(name))
    return selector.match_labels.get(NAME_LABEL, peer.namespace) == peer.namespace and all(
        satisfies(each, name) for each in selector.match_expressions if each.key == NAME_LABEL
    )


POD_RANGES = ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7")
"""The private ranges, from which clusters usually assign addresses."""

SPECIAL_RANGES = ("100.64.0.0/10", "169.254.0.0/16", "34.118.224.0/20", "240.0.0.0/4")
"""Other ranges that some clusters use, as for a node-local DNS cache or for Services in GKE."""


def _contains(block: Rest, peer: Peer) -> bool:
    """Return whether an ipBlock contains the peer or, if its address is unknown, can contain it."""
    whole: Any = ip_network(text_of(block, "cidr"), strict=False)
    texts: Any = block.get("except") or ()
    holes: list[Any] = [ip_network(each, strict=False) for each in texts]
    if peer.address is not None:
        address = ip_address(peer.address)
        return address in whole and not any(address in each for each in holes)
    if peer.namespace in (ANY_NAMESPACE, NO_NAMESPACE):
        return True
    if any(_is_within(whole, ip_network(each)) for each in SPECIAL_RANGES):
        return True
    holes = list(collapse_addresses(each for each in holes if each.version == whole.version))
    shared = (
        max(whole, private, key=lambda network: network.prefixlen)
        for private in map(ip_network, POD_RANGES)
        if private.version == whole.version and private.overlaps(whole)
    )
    return any(not any(_is_within(part, each) for each in holes) for part in shared)


def _is_within(part: Any, whole: Any) -> bool:
    return part.version == whole.version and bool(part.subnet_of(whole))
