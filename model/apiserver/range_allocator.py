"""Allocators for Service cluster IPs and node ports.

Models the allocators of pkg/registry/core/service. Each range is one object in etcd, written on
every allocation and release, before the Service itself is written. An API server that crashes
between the two writes leaks the address. Current releases also keep an IPAddress object for each
allocated address. It is written together with the range, because API servers that are not yet
upgraded read only the range. The model allocates sequentially, so a released value is not reused
soon; the real allocator picks at random.
"""

from __future__ import annotations

from collections.abc import Iterator
from ipaddress import ip_address, ip_network
from itertools import chain
from typing import Any, ClassVar

from wavetank.model.api.address import IPAddress
from wavetank.model.api.json_mapping import NOTHING, Rest
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import ObjectMeta, Unread, key_of
from wavetank.model.apiserver.effects import Handler, NewUid, Part, read
from wavetank.model.apiserver.errors import conflict
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.requests import Response, Update
from wavetank.model.apiserver.transaction import Prepared, put_over
from wavetank.model.etcd.requests import Compare, DeleteRange, KeyValue, Put, Range, Txn, TxnReply
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen

ADDRESSES: dict[str, str] = {"IPv4": "serviceips", "IPv6": "secondaryserviceips"}
"""The name of the cluster IP range of each IP family."""
PORTS = "servicenodeports"
"""The name of the node port range, 30000 to 32767."""
NETWORKS: dict[str, str] = {"IPv4": "10.0.0.0/24", "IPv6": "fd00:10:96::/112"}
"""The Service CIDR of each IP family."""

NODE_PORTS = range(30000, 32768)
_BANDS = {
    ADDRESSES["IPv4"]: (range(2, 255), 17),
    ADDRESSES["IPv6"]: (range(2, 65536), 257),
    PORTS: (NODE_PORTS, 30086),
}
"""For each range, the values to allocate from and the start of the upper band.

The lower band is kept for explicit requests until the upper band is exhausted (KEP-3070, KEP-3668).
"""


@frozen
class RangeAllocation:
    """The allocation state of a range (core/v1 ``RangeAllocation``).

    - ``metadata``: its name identifies the range.
    - ``given``: the allocated numbers, ascending.
    - ``last``: the number most recently chosen by the allocator, or 0.
    - ``rest``: unused.
    """

    kind: ClassVar[str] = "RangeAllocation"

    metadata: ObjectMeta
    given: tuple[int, ...] = ()
    last: int = 0
    rest: Rest = NOTHING


def number_of(address: str, family: str) -> int | None:
    """Return the address's offset in the Service CIDR, or None if it is not allocatable there."""
    network = ip_network(NETWORKS[family])
    try:
        number = int(ip_address(address)) - int(network.network_address)
    except ValueError:
        return None
    return number if 0 < number < network.num_addresses - (family == "IPv4") else None


def address_at(number: int, family: str) -> str:
    """Return the address at this offset in the Service CIDR."""
    return str(ip_network(NETWORKS[family]).network_address + number)


@frozen
class Holder:
    """The Service that an IPAddress object refers to.

    - ``family``: the IP family of the address.
    - ``namespace``, ``name``: the Service's namespace and name.
    - ``since``: the creation time, in seconds.
    """

    family: str
    namespace: str
    name: str
    since: int

    def key(self, number: int) -> str:
        """Return the etcd key of the IPAddress at this offset."""
        return store_key(IPAddress.kind, address_at(number, self.family))


def is_mirrored() -> bool:
    """Return whether an address with an IPAddress object is also allocated in the range.

    ``DisableAllocatorDualWrite`` turns this off (KEP-1880).
    """
    return True


def _has_objects_alone(holder: Holder | None) -> bool:
    return holder is not None and not is_mirrored()


def take(range_: str, wanted: int | None, holder: Holder | None = None) -> Part:
    """Allocate the number ``wanted`` from a range, or any free number if it is None.

    Return the number, or None if it is already allocated or the range is full.
    """
    objects_only = _has_objects_alone(holder)
    while True:
        found = None if objects_only else (yield from read(store_key(RangeAllocation.kind, range_)))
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
        after = evolve(before, given=tuple(sorted((*before.given, number))), last=last)
        if (yield from (_made(writes) if objects_only else _keep(range_, found, after, writes))):
            return number


def _in_order(before: RangeAllocation) -> Iterator[int]:
    """Return the candidates: the upper band, cyclically after ``last``, then the lower band."""
    numbers, upper = _BANDS[before.metadata.name]
    start = max(before.last + 1, upper)
    return chain(range(start, numbers.stop), range(upper, start), numbers)


def is_taken(range_: str, number: int) -> Part:
    """Return whether the number is allocated."""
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
    """Release a number of a range, if it is allocated."""
    deletes = () if holder is None else (DeleteRange(holder.key(number)),)
    if _has_objects_alone(holder):
        yield Txn((), deletes)
        return None
    while True:
        found = yield from read(store_key(RangeAllocation.kind, range_))
        if found is None or number not in found.value.given:
            return None
        remaining = tuple(each for each in found.value.given if each != number)
        if (yield from _keep(range_, found, evolve(found.value, given=remaining), deletes)):
            return None


def _made(writes: tuple[Put, ...]) -> Part:
    """Create the objects in one transaction; return False if any of them already exists."""
    result: TxnReply = yield Txn(tuple(Compare(w.key, "mod_revision", 0) for w in writes), writes)
    return result.succeeded


def _keep(range_: str, found: KeyValue | None, allocation: RangeAllocation, writes: Any) -> Part:
    """Write the range's new state; return False if another writer changed the range first."""
    key = store_key(RangeAllocation.kind, range_)
    unchanged = Compare(key, "mod_revision", 0 if found is None else found.mod_revision)
    result: TxnReply = yield Txn((unchanged,), (Put(key, allocation), *writes), (Range(key),))
    return result.succeeded


def rewritten(request: Update) -> Handler:
    """Update a range for a repair loop, which is part of the API server and skips validation."""
    allocation, version = request.obj, request.resource_version

    def decide(found: KeyValue) -> Prepared | Response:
        if version not in (None, found.mod_revision):
            return conflict(allocation.kind, key_of(allocation), "it has changed")
        return put_over(found, allocation)

    return guaranteed_update(allocation.kind, key_of(allocation), decide)
