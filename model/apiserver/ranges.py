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
from itertools import chain
from typing import Any, ClassVar

from attrs import frozen

from wavetank.model.api.address import IPAddress
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import ObjectMeta, Unread, key_of
from wavetank.model.api.wire import NOTHING, Rest
from wavetank.model.apiserver.asks import Handler, NewUid, Part, read
from wavetank.model.apiserver.errors import conflict
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.requests import Response, Update
from wavetank.model.apiserver.transaction import Prepared, put_over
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
_BANDS = {
    ADDRESSES["IPv4"]: (range(2, 255), 17),
    ADDRESSES["IPv6"]: (range(2, 65536), 257),
    PORTS: (NODE_PORTS, 30086),
}
"""What is chosen from, and where its upper band begins: the lower one is left to those who ask for
a number, as long as there are others (KEP-3070, KEP-3668)."""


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
    """The Service for whose address an IPAddress is kept.

    ``family``: of the address. ``namespace``, ``name``: of the Service. ``since``: in seconds.
    """

    family: str
    namespace: str
    name: str
    since: int

    def key(self, number: int) -> str:
        """The key of the IPAddress of this number."""
        return store_key(IPAddress.kind, address_at(number, self.family))


def is_mirrored() -> bool:
    """Whether an address that has an IPAddress is taken from its range as well.

    ``DisableAllocatorDualWrite`` turns it off (KEP-1880).
    """
    return True


def _has_objects_alone(holder: Holder | None) -> bool:
    return holder is not None and not is_mirrored()


def take(range_: str, wanted: int | None, holder: Holder | None = None) -> Part:
    """Take this number of a range, or for None one that is free.

    Gives the number; None when it is taken already, or when the range has nothing left.
    """
    alone = _has_objects_alone(holder)
    while True:
        found = None if alone else (yield from read(store_key(RangeAllocation.kind, range_)))
        before = RangeAllocation(ObjectMeta(range_, "")) if found is None else found.value
        for number in _in_order(before) if wanted is None else (wanted,):
            if number not in before.given and not (
                holder and (yield from read(holder.key(number)))
            ):
                break
        else:
            return None
        writes: tuple[Put, ...] = ()
        if holder is not None:
            writes = (Put(holder.key(number), _ip_address(number, holder, (yield NewUid()))),)
        last = number if wanted is None else before.last
        now = evolve(before, given=tuple(sorted((*before.given, number))), last=last)
        if (yield from (_made(writes) if alone else _keep(range_, found, now, writes))):
            return number


def _in_order(before: RangeAllocation) -> Iterator[int]:
    """The upper band, round from the number that was chosen last; then the lower one."""
    every, upper = _BANDS[before.metadata.name]
    start = max(before.last + 1, upper)
    return chain(range(start, every.stop), range(upper, start), every)


def is_taken(range_: str, number: int) -> Part:
    """Whether somebody has this number."""
    found = yield from read(store_key(RangeAllocation.kind, range_))
    return found is not None and number in found.value.given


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
        labels=FrozenMap(labels),
        creation_timestamp=holder.since,
    )
    return IPAddress(metadata, Unread(FrozenMap({"parentRef": FrozenMap(parent)})))


def put_back(range_: str, number: int, holder: Holder | None = None) -> Part:
    """Give a number of a range back, if somebody has it."""
    gone = () if holder is None else (DeleteRange(holder.key(number)),)
    if _has_objects_alone(holder):
        yield Txn((), gone)
        return None
    while True:
        found = yield from read(store_key(RangeAllocation.kind, range_))
        if found is None or number not in found.value.given:
            return None
        left = tuple(each for each in found.value.given if each != number)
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

    def decide(found: KeyValue) -> Prepared | Response:
        if version not in (None, found.mod_revision):
            return conflict(now.kind, key_of(now), "it has changed")
        return put_over(found, now)

    return guaranteed_update(now.kind, key_of(now), decide)
