"""NetworkPolicy and IngressClass types, with defaulting and validation.

Models ``NetworkPolicy`` and ``IngressClass`` (networking/v1). ``services/network_policy.py`` enforces the
policies.
"""

from __future__ import annotations

from collections.abc import Iterator
from ipaddress import IPv4Network, IPv6Network, ip_network
from typing import ClassVar

from wavetank.model.api.causes import FORBIDDEN, INVALID, NOT_SUPPORTED, REQUIRED, Cause
from wavetank.model.api.codec import decode, filled
from wavetank.model.api.json_mapping import NOTHING, Rest, thaw
from wavetank.model.api.label_validation import among, needed, selector_is_good
from wavetank.model.api.meta import ObjectMeta, Unread
from wavetank.model.api.name_formats import not_a_port_name, not_a_subdomain
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.untyped_fields import items_of, text_of, within
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen

Causes = Iterator[Cause]


@frozen
class NetworkPolicy:
    """A NetworkPolicy, the allowed traffic to and from some pods: ``metadata`` and ``spec``."""

    kind: ClassVar[str] = "NetworkPolicy"

    metadata: ObjectMeta
    spec: Unread = Unread()
    rest: Rest = NOTHING


@frozen
class IngressClass:
    """An IngressClass, which names the controller for its Ingresses: ``metadata`` and ``spec``."""

    kind: ClassVar[str] = "IngressClass"

    metadata: ObjectMeta
    spec: Unread = Unread()
    rest: Rest = NOTHING


_WAYS = (("ingress", "from"), ("egress", "to"))


def with_directions(obj: NetworkPolicy) -> NetworkPolicy:
    """Default a NetworkPolicy. policyTypes is Ingress, plus Egress if there are egress rules."""
    spec = obj.spec.rest
    if not spec.get("policyTypes"):
        types = ("Ingress", "Egress") if spec.get("egress") else ("Ingress",)
        spec = spec.set("policyTypes", types)
    for direction, _ in _WAYS:
        rules = tuple(_with_protocols(each) for _, each in items_of(spec, direction))
        if rules and rules != spec[direction]:
            spec = spec.set(direction, rules)
    if "podSelector" not in spec:
        spec = spec.set("podSelector", FrozenMap())
    done: NetworkPolicy = filled(evolve(obj, spec=evolve(obj.spec, rest=spec)))
    return done


def _with_protocols(rule: Rest) -> Rest:
    ports = tuple(
        each if each.get("protocol") is not None else each.set("protocol", "TCP")
        for _, each in items_of(rule, "ports")
    )
    return rule.set("ports", ports) if ports else rule


def network_policy(obj: NetworkPolicy) -> Causes:
    """Validate a NetworkPolicy."""
    spec = obj.spec.rest
    yield from _selector(spec, "podSelector", "spec")
    for direction, peers in _WAYS:
        for number, rule in items_of(spec, direction):
            at = f"spec.{direction}[{number}]"
            for place, port in items_of(rule, "ports"):
                yield from _port(port, f"{at}.ports[{place}]")
            for place, peer in items_of(rule, peers):
                yield from _peer(peer, f"{at}.{peers}[{place}]")
    types = spec.get("policyTypes") or ()
    if len(types) > len(_WAYS):
        yield Cause("spec.policyTypes", INVALID, "may not specify more than two policyTypes")
        return
    for number, each in enumerate(types):
        if each not in ("Ingress", "Egress"):
            what = f"expected Ingress or Egress, found {each!r}"
            yield Cause(f"spec.policyTypes[{number}]", NOT_SUPPORTED, what)


def _selector(parent: Rest, key: str, path: str) -> Causes:
    yield from selector_is_good(decode(LabelSelector, thaw(within(parent, key))), f"{path}.{key}")


def _port(entry: Rest, path: str) -> Causes:
    port, end_port = entry.get("port"), entry.get("endPort")
    if entry.get("protocol") not in (None, "TCP", "UDP", "SCTP"):
        yield Cause(f"{path}.protocol", NOT_SUPPORTED, "expected TCP, UDP or SCTP")
    if isinstance(port, str) and (why := not_a_port_name(port)) is not None:
        yield Cause(f"{path}.port", INVALID, f"{port!r}: {why}")
    elif isinstance(port, int) and not 1 <= port <= 65535:
        yield Cause(f"{path}.port", INVALID, "must be between 1 and 65535, inclusive")
    if end_port is not None and not isinstance(port, int):
        yield Cause(f"{path}.endPort", INVALID, "may only be specified with a numeric `port`")
    elif end_port is not None:
        if end_port < port:
            yield Cause(f"{path}.endPort", INVALID, "must not be below `port`")
        if not 1 <= end_port <= 65535:
            yield Cause(f"{path}.endPort", INVALID, "must be between 1 and 65535, inclusive")


def _peer(peer: Rest, path: str) -> Causes:
    """Validate a peer: a pod selector, a namespace selector, both, or an IP block."""
    given = [key for key in ("podSelector", "namespaceSelector") if peer.get(key) is not None]
    for key in given:
        yield from _selector(peer, key, path)
    if peer.get("ipBlock") is None:
        if not given:
            yield Cause(path, REQUIRED, "must specify a peer")
        return
    yield from _block(within(peer, "ipBlock"), f"{path}.ipBlock")
    if given:
        yield Cause(path, FORBIDDEN, "may not specify both ipBlock and another peer")


def _block(block: Rest, path: str) -> Causes:
    text = text_of(block, "cidr")
    if not text:
        yield Cause(f"{path}.cidr", REQUIRED, "the field is missing")
        return
    whole = _network(text)
    if whole is None:
        yield Cause(f"{path}.cidr", INVALID, f"{text!r}: expected a CIDR like 10.9.8.0/24")
        return
    for number, each in enumerate(block.get("except") or ()):
        part = _network(str(each))
        if part is None:
            what = f"{each!r}: expected a CIDR like 10.9.8.0/24"
            yield Cause(f"{path}.except[{number}]", INVALID, what)
        elif part.network_address not in whole or part.prefixlen <= whole.prefixlen:
            yield Cause(f"{path}.except[{number}]", INVALID, "must be a strict subset of `cidr`")


def _network(text: str) -> IPv4Network | IPv6Network | None:
    try:
        return ip_network(text, strict=False) if "/" in text else None
    except ValueError:
        return None


def ingress_class(obj: IngressClass) -> Causes:
    """Validate an IngressClass. Its controller must be a domain-prefixed path."""
    controller = text_of(obj.spec.rest, "controller")
    domain, slash, place = controller.partition("/")
    if not controller:
        yield Cause("spec.controller", REQUIRED, "the field is missing")
    elif len(controller) > 250:
        yield Cause("spec.controller", "FieldValueTooLong", "must have at most 250 bytes")
    elif not slash or not place or not_a_subdomain(domain) is not None:
        what = 'must be a domain-prefixed path (such as "acme.io/foo")'
        yield Cause("spec.controller", INVALID, what)

    parameters = obj.spec.rest.get("parameters")
    if parameters is not None:
        for key in ("kind", "name", *["namespace"] * (parameters.get("scope") == "Namespace")):
            yield from needed(text_of(parameters, key), f"spec.parameters.{key}")
        yield from among(parameters.get("scope"), ("Cluster", "Namespace"), "spec.parameters.scope")


def ingress_class_change(old: IngressClass, new: IngressClass) -> Causes:
    """Validate an IngressClass update: the controller is immutable."""
    if old.spec.rest.get("controller") != new.spec.rest.get("controller"):
        yield Cause("spec.controller", INVALID, "field is immutable")
