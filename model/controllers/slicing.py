"""Which endpoint is in which slice: as few writes as possible, and then as few slices.

Models ``reconcileByPortMapping`` and ``finalize`` (staging/src/k8s.io/endpointslice/reconciler.go).
Rules of this file: plain values in, a plan out. Endpoints stay in the slice that they are in; what
is new goes where something has to be written anyway, the fullest first; then where all of it fits;
then into slices of their own. Slices are never put together again.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Mapping, Sequence

from attrs import frozen

from wavetank.model.api.service import Endpoint, EndpointPort, EndpointSlice
from wavetank.model.evolve import evolve

Ports = tuple[EndpointPort, ...]


@frozen
class Plan:
    """What has to be written.

    ``creates``: slices without a name; ``updates``: slices that are there, as they are to be;
    ``deletes``: as they are.
    """

    creates: tuple[EndpointSlice, ...] = ()
    updates: tuple[EndpointSlice, ...] = ()
    deletes: tuple[EndpointSlice, ...] = ()


def sliced(
    there: Sequence[EndpointSlice],
    wanted: Mapping[Ports, Sequence[Endpoint]],
    empty: EndpointSlice,
    most: int,
) -> Plan:
    """What makes the slices that are ``there`` hold what is ``wanted``, by ports.

    ``empty``: a slice of the Service with nothing in it; one such is kept where there is nothing.
    ``most``: endpoints of one slice.
    """
    creates: list[EndpointSlice] = []
    updates: list[EndpointSlice] = []
    deletes = [each for each in there if each.ports not in wanted]
    for ports, endpoints in wanted.items():
        of_ports = [each for each in there if each.ports == ports]
        plan = _of_ports(of_ports, endpoints, evolve(empty, ports=ports), most)
        creates.extend(plan.creates)
        updates.extend(plan.updates)
        deletes.extend(plan.deletes)
    if len(deletes) == len(there) and not creates:
        if len(deletes) == 1 and _is_like(deletes[0], empty):
            return Plan()
        creates = [empty]
    while creates and deletes:  # one write instead of two
        old, new = deletes.pop(0), creates.pop()
        updates.append(evolve(new, metadata=evolve(old.metadata, labels=new.metadata.labels)))
    return Plan(tuple(creates), tuple(updates), tuple(deletes))


def _is_like(each: EndpointSlice, empty: EndpointSlice) -> bool:
    return not each.endpoints and not each.ports and each.metadata.labels == empty.metadata.labels


def _identity(endpoint: Endpoint) -> Hashable:
    """What stays the same of an endpoint while its conditions change."""
    return endpoint.addresses, endpoint.pod


def _of_ports(
    there: Iterable[EndpointSlice], endpoints: Sequence[Endpoint], empty: EndpointSlice, most: int
) -> Plan:
    """The same for the endpoints of equal ports."""
    left = {_identity(endpoint): endpoint for endpoint in endpoints}
    labels = empty.metadata.labels
    updates: list[EndpointSlice] = []
    unchanged: list[EndpointSlice] = []
    deletes: list[EndpointSlice] = []
    for each in there:
        found = (left.pop(_identity(endpoint), None) for endpoint in each.endpoints)
        kept = tuple(endpoint for endpoint in found if endpoint is not None)
        labelled = evolve(each, metadata=evolve(each.metadata, labels=labels))
        if kept == each.endpoints and labelled == each:
            unchanged.append(each)
        elif kept or kept == each.endpoints:
            updates.append(evolve(labelled, endpoints=kept))
        else:
            deletes.append(each)
    more = list(left.values())
    updates.sort(key=lambda each: -len(each.endpoints))
    for place, each in enumerate(updates):
        updates[place], more = _filled(each, more, most)
    creates: list[EndpointSlice] = []
    while more:
        fitting = [each for each in unchanged if len(each.endpoints) + len(more) <= most]
        if fitting:
            fullest = max(fitting, key=lambda each: len(each.endpoints))
            updates.append(_filled(fullest, more, most)[0])
            break
        fresh, more = _filled(empty, more, most)
        creates.append(fresh)
    return Plan(tuple(creates), tuple(updates), tuple(deletes))


def _filled(
    each: EndpointSlice, more: list[Endpoint], most: int
) -> tuple[EndpointSlice, list[Endpoint]]:
    """The slice with as many of these endpoints as it has room for, and the others."""
    room = max(0, most - len(each.endpoints))
    return evolve(each, endpoints=(*each.endpoints, *more[:room])), more[room:]
