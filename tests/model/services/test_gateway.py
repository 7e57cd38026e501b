"""Gateway API attachment and references, against a restatement of ``apis/v1`` in terms of sets.

The model compares patterns and returns reasons. The restatement enumerates the requests that a
route would get, and the references that a grant permits. It calls nothing of the model.
"""

from fnmatch import fnmatchcase
from itertools import product

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from wavetank.model.api.selectors import LabelSelector
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.services.gateway import (
    Listener,
    ReferenceGrantEntry,
    RouteParentRef,
    hostnames_intersect,
    is_reference_permitted,
    why_not_accepted,
)

GROUP = "gateway.networking.k8s.io"
PATTERNS = ("", "a.org", "x.a.org", "y.x.a.org", "xa.org", "*.org", "*.a.org", "*.x.a.org")
HOSTS = {*(each.replace("*", "any") for each in PATTERNS if each), "other.net"}
LABELS = {"edge": {"team": "platform"}, "shop": {"team": "sales"}}
PROTOCOLS_OF = {
    "HTTPRoute": {"HTTP", "HTTPS"},
    "GRPCRoute": {"HTTP", "HTTPS"},
    "TLSRoute": {"TLS"},
    "TCPRoute": {"TCP", "TLS"},
    "UDPRoute": {"UDP"},
}
KINDS = st.sampled_from(["HTTPRoute"] * 3 + sorted(PROTOCOLS_OF))
SELECTORS = [LabelSelector(FrozenMap(each)) for each in ({}, *LABELS.values())]

listeners = st.builds(
    Listener,
    namespace=st.just("edge"),
    name=st.sampled_from("ab"),
    port=st.sampled_from([80, 443]),
    protocol=st.sampled_from(["HTTP", "HTTPS", "HTTP", "TLS", "TCP", "UDP"]),
    hostname=st.sampled_from(PATTERNS),
    namespaces=st.sampled_from(["Same", "All", "Selector"]),
    selector=st.sampled_from(SELECTORS),
    kinds=st.lists(KINDS, max_size=1).map(tuple),
)
routes = st.builds(
    RouteParentRef,
    kind=KINDS,
    namespace=st.sampled_from(sorted(LABELS)),
    hostnames=st.lists(st.sampled_from(PATTERNS[1:]), max_size=2).map(tuple),
    section=st.sampled_from(["", "", "a"]),
    port=st.sampled_from([0, 0, 80]),
)


def matching_hosts(*patterns):
    return {host for host in HOSTS for each in patterns or ("",) if fnmatchcase(host, each or "*")}


def is_referenced(listener, route):
    return (route.section or listener.name, route.port or listener.port) == (
        listener.name,
        listener.port,
    )


def admits(listener, route):
    selected = {n for n in LABELS if listener.selector.match_labels.items() <= LABELS[n].items()}
    namespaces = {"Same": {"edge"}, "All": set(LABELS), "Selector": selected}[listener.namespaces]
    kinds = {kind for kind, protocols in PROTOCOLS_OF.items() if listener.protocol in protocols}
    if listener.kinds:
        kinds &= set(listener.kinds)
    return route.namespace in namespaces and route.kind in kinds


def test_hostnames_intersect_if_some_host_matches_both():
    for one, other in product(PATTERNS, repeat=2):
        assert hostnames_intersect(one, other) == bool(matching_hosts(one) & matching_hosts(other))


@pytest.mark.slow
@settings(max_examples=300, derandomize=True, deadline=None)
@given(routes, st.lists(listeners, min_size=1, max_size=3))
def test_a_route_attaches_to_the_listeners_that_would_send_it_requests(route, gateway):
    referenced = [each for each in gateway if is_referenced(each, route)]
    admitting = [each for each in referenced if admits(each, route)]
    sending = [
        each
        for each in admitting
        if matching_hosts(each.hostname) & matching_hosts(*route.hostnames)
    ]
    reason, concerned = why_not_accepted(route, gateway, LABELS[route.namespace])
    assert (reason == "NoMatchingParent") == (not referenced)
    assert (reason == "NotAllowedByListeners") == bool(referenced and not admitting)
    assert (reason == "NoMatchingListenerHostname") == bool(admitting and not sending)
    assert ([] if reason else concerned) == sending
    if sending:  # unknown labels never cause a rejection
        assert why_not_accepted(route, gateway, None)[0] == ""


@pytest.mark.slow
def test_cross_namespace_reference_needs_a_fully_matching_grant():
    sources = list(product(("HTTPRoute", "Gateway"), LABELS))
    targets = list(product(("Service", "Secret"), LABELS, ("web", "api")))
    local = {(source, to) for source, to in product(sources, targets) if source[1] == to[1]}
    permits = {}
    for groups, source, kind, space, name in product(
        ((GROUP, ""), ("", ""), (GROUP, GROUP)), sources, ("Service", "Secret"), LABELS, ("", "web")
    ):
        names = [name] if name else ["web", "api"]
        references = {(source, (kind, space, each)) for each in names}
        grant = ReferenceGrantEntry(groups[0], *source, groups[1], kind, space, name)
        permits[grant] = references if groups == (GROUP, "") else set()
    for grants in ((), *zip(permits), *zip(permits, reversed(permits), strict=True)):
        permitted = {
            each for each in product(sources, targets) if is_reference_permitted(grants, *each)
        }
        assert permitted == local.union(*map(permits.get, grants))
