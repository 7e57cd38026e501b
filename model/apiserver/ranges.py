"""Ranges of which the API server gives one number after the other: addresses, and ports of nodes.

Models the allocators of pkg/registry/core/service: a range is one object in etcd, written when
something of it is given out or back, before the Service itself is written; so an API server that
dies in between leaves an address that nobody has. Current releases keep an IPAddress for each
address that is given; it is written together with its range, for API servers that are not upgraded
yet look at the range alone. Rules of this file: a range is gone through in order, so that what was
given back is not given again soon (the real one draws).
"""

from __future__ import annotations

from collections.abc import Iterator
from ipaddress import ip_address, ip_network
from itertools import chain, islice
from typing import Any, ClassVar

from attrs import frozen

from wavetank.model.api.address import IPAddress
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import ObjectMeta, Unread, key_of
from wavetank.model.api.wire import NOTHING, Rest
from wavetank.model.apiserver.asks import Handler, NewUid, Part, read
from wavetank.model.apiserver.errors import conflict
from wavetank.model.apiserver.requests import Response, Update
from wavetank.model.etcd.requests import Compare, DeleteRange, KeyValue, Put, Range, Txn, TxnReply
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

ADDRESSES: dict[str, str] = {"IPv4": "serviceips", "IPv6": "secondaryserviceips"}
"""By family: the name of the range of its addresses."""
PORTS = "servicenodeports"
"""30000 to 32767."""
NETWORKS: dict[str, str] = {"IPv4": "10.0.0.0/24", "IPv6": "fd00:10:96::/112"}
"""By family: the network of which Services have their addresses."""

NODE_PORTS = range(30000, 32768)
_CHOSEN = {
    ADDRESSES["IPv4"]: range(17, 255),
    ADDRESSES["IPv6"]: range(257, 65536),
    PORTS: NODE_PORTS[86:],
}
"""What is chosen from; numbers below are left to those who ask for one (KEP-3070, KEP-3668)."""


@frozen
class RangeAllocation:
    """What was given of a range (core/v1 ``RangeAllocation``).

    ``metadata``: its name says which range. ``given``: numbers, ascending. ``last``: the one that
    was chosen last, 0 for none. ``rest``: nothing yet.
    """

    kind: ClassVar[str] = "RangeAllocation"

    metadata: ObjectMeta
    given: tuple[int, ...] = ()
    last: int = 0
    rest: Rest = NOTHING


def number_of(address: str, family: str) -> int | None:
    """Which address of its network it is; None for one that is not given out there."""
    network = ip_network(NETWORKS[family])
    try:
        number = int(ip_address(address)) - int(network.network_address)
    except ValueError:
        return None
    return number if 0 < number < network.num_addresses - (family == "IPv4") else None


def address_at(number: int, family: str) -> str:
    """That address of its network."""
    return str(ip_network(NETWORKS[family]).network_address + number)


@frozen
class Holder:
    """For whom addresses are given out.

    ``family``: of the addresses. ``namespace``, ``name``: of the Service. ``since``: when, in
    seconds. ``is_kept``: whether an IPAddress is kept for each.
    """

    family: str = "IPv4"
    namespace: str = ""
    name: str = ""
    since: int = 0
    is_kept: bool = False

    def key(self, number: int) -> str:
        """The key of the IPAddress of this number."""
        return store_key(IPAddress.kind, address_at(number, self.family))


def is_mirrored() -> bool:
    """Whether an address that has an IPAddress is taken from its range as well.

    ``DisableAllocatorDualWrite`` turns it off (KEP-1880).
    """
    return True


def _has_objects_alone(holder: Holder | None) -> bool:
    return holder is not None and holder.is_kept and not is_mirrored()


def take(
    range_: str, wanted: tuple[int, ...], count: int = 0, holder: Holder | None = None
) -> Part:
    """Take these numbers of a range, and ``count`` more that are free.

    The numbers taken; None, and nothing is taken, when one that is wanted is taken already, or when
    the range has nothing left.
    """
    held: set[int] = set()  # addresses for which somebody else has made an IPAddress
    while True:
        alone = _has_objects_alone(holder)
        found = None if alone else (yield from read(store_key(RangeAllocation.kind, range_)))
        before = RangeAllocation(ObjectMeta(range_, "")) if found is None else found.value
        if not held.union(before.given).isdisjoint(wanted) or len(set(wanted)) < len(wanted):
            return None
        chosen = tuple(islice(_free(before, _CHOSEN[range_], {*wanted, *held}), count))
        if len(chosen) < count:
            return None
        taken = (*wanted, *chosen)
        writes = yield from _kept(taken, holder, held)
        if not held.isdisjoint(taken):
            continue
        if alone:
            if (yield from _made(writes)):
                return taken
            continue
        last = chosen[-1] if chosen else before.last
        given = tuple(sorted({*before.given, *taken}))
        now = evolve(before, given=given, last=last)
        if not taken or (yield from _keep(range_, found, now, writes)):
            return taken


def _free(before: RangeAllocation, of: range, but: set[int]) -> Iterator[int]:
    """The free numbers after the one that was chosen last; from the start after the end."""
    taken = but.union(before.given)
    start = max(before.last + 1, of.start)
    in_order = chain(range(start, of.stop), range(of.start, min(start, of.stop)))
    return (number for number in in_order if number not in taken)


def _kept(taken: tuple[int, ...], holder: Holder | None, held: set[int]) -> Part:
    """The writes of the IPAddresses of these numbers; ``held``: gets those that are there."""
    writes: list[Put] = []
    for number in taken if holder is not None and holder.is_kept else ():
        assert holder is not None
        if (yield from read(holder.key(number))) is not None:
            held.add(number)
            continue
        uid = yield NewUid()
        writes.append(Put(holder.key(number), _ip_address(number, holder, uid)))
    return tuple(writes)


def _ip_address(number: int, holder: Holder, uid: Any) -> IPAddress:
    labels = {
        "ipaddress.kubernetes.io/ip-family": holder.family,
        "ipaddress.kubernetes.io/managed-by": "ipallocator.k8s.io",
    }
    parent = {"resource": "services", "namespace": holder.namespace, "name": holder.name}
    metadata = ObjectMeta(
        address_at(number, holder.family),
        "",
        uid,
        1,
        FrozenMap(labels),
        creation_timestamp=holder.since,
    )
    return IPAddress(metadata, Unread(FrozenMap({"parentRef": FrozenMap(parent)})))


def put_back(range_: str, numbers: tuple[int, ...], holder: Holder | None = None) -> Part:
    """Give numbers of a range back; those that nobody has are passed over."""
    if holder is not None and _has_objects_alone(holder):
        yield Txn((), tuple(DeleteRange(holder.key(number)) for number in numbers))
        return None
    while True:
        found = yield from read(store_key(RangeAllocation.kind, range_))
        if found is None or set(found.value.given).isdisjoint(numbers):
            return None
        left = tuple(number for number in found.value.given if number not in numbers)
        is_kept = holder is not None and holder.is_kept
        gone = tuple(DeleteRange(holder.key(n)) for n in numbers) if is_kept and holder else ()
        if (yield from _keep(range_, found, evolve(found.value, given=left), gone)):
            return None


def _made(writes: tuple[Put, ...]) -> Part:
    """Write objects that are new; False when one of them is there by now."""
    result: TxnReply = yield Txn(tuple(Compare(w.key, "mod_revision", 0) for w in writes), writes)
    return result.succeeded


def _keep(range_: str, found: KeyValue | None, now: RangeAllocation, writes: Any) -> Part:
    """Write what is given of the range now; False when somebody else was faster."""
    key = store_key(RangeAllocation.kind, range_)
    still = Compare(key, "mod_revision", 0 if found is None else found.mod_revision)
    result: TxnReply = yield Txn((still,), (Put(key, now), *writes), (Range(key),))
    return result.succeeded


def rewritten(request: Update) -> Handler:
    """A range as a repair loop wants it, which is part of the API server: taken as it is."""
    now, version = request.obj, request.resource_version
    found = yield from read(store_key(now.kind, key_of(now)))
    if found is None or version not in (None, found.mod_revision):
        return conflict(now.kind, key_of(now), "it has changed")
    if (yield from _keep(now.metadata.name, found, now, ())):
        return Response(obj=now)
    return conflict(now.kind, key_of(now), "it has changed")
