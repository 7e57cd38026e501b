"""The repair loops of addresses and node ports: what no Service has is given back to its range.

Models ``controller/repair.go`` of pkg/registry/core/service ``ipallocator`` and ``portallocator``,
which run beside the API servers. An API server takes a number out of its range *before* it writes
the Service, and may die in between. Rules of this file: a range is read before the Services, so
that whoever has a number by then is found; one that seems lost may be on its way to a Service, and
is given back only when it was missed several times. Runs only where a world's ``controllers`` name
it.
"""

from __future__ import annotations

from wavetank.model.api.service import Service
from wavetank.model.apiserver.addresses import node_ports
from wavetank.model.apiserver.ranges import ADDRESSES, PORTS, RangeAllocation, number_of
from wavetank.model.apiserver.requests import Get, List, Response, Update
from wavetank.model.client.asks import Recall, Reconciled, Reconciling, Remember, again_after
from wavetank.model.client.controller import Controller
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import program
from wavetank.model.sorts import ProcessName

EVERY = 180
"""Seconds between two passes."""

TIMES = 3
"""Passes in a row in which an address has to be missed (``numRepairsBeforeLeakCleanup``)."""


def is_leaked(times: int) -> bool:
    """Whether an address that was missed in so many passes belongs to nobody."""
    return times >= TIMES


def numbers_of(range_name: str, service: Service) -> tuple[int, ...]:
    """What a Service has of a range."""
    if range_name == PORTS:
        return node_ports(service.spec)
    number = number_of(service.spec.cluster_ip, "IPv4")
    return () if number is None else (number,)


@program
def reconcile(view: View, key: str) -> Reconciling:
    """One pass over a range, of this name."""
    found: Response = yield Get(RangeAllocation.kind, key)
    if found.code == 404:
        return Reconciled(EVERY, "nothing was given yet")
    services: Response = yield List(Service.kind)
    for answer in (found, services):
        if not answer.ok:
            return again_after(answer)
    used = {number for kv in services.obj for number in numbers_of(key, kv.value)}
    memory: FrozenMap[str, FrozenMap[int, int]] = yield Recall()
    missed = memory.get(key, FrozenMap())
    times = {number: missed.get(number, 0) + 1 for number in found.obj.given if number not in used}
    lost = [number for number, count in times.items() if is_leaked(count)]
    left = tuple(sorted(used.union(found.obj.given).difference(lost)))
    if set(left) != set(found.obj.given):  # one that a Service has got after all is taken again
        answer = yield Update(evolve(found.obj, given=left), found.resource_version)
        if not answer.ok:
            return again_after(answer)
    memory = yield Recall()
    still = FrozenMap({number: count for number, count in times.items() if number not in lost})
    yield Remember(memory.set(key, still))
    return Reconciled(EVERY, f"given back: {', '.join(map(str, lost)) or 'nothing'}")


ADDRESS_REPAIR = Controller(
    name=ProcessName("address-repair"),
    watches=(),
    reconcile=reconcile,
    keys=lambda view, event: (),
    start=FrozenMap(),
    first_keys=(ADDRESSES["IPv4"], PORTS),
)
