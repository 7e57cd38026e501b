"""What stored objects say about devices: who claims them, who has them, and which are free.

Source: Kubernetes documentation (Dynamic Resource Allocation).
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from wavetank.invariants.selection import matches_node_affinity
from wavetank.model.api.codec import decode
from wavetank.model.api.json_mapping import Rest, thaw
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import NodeSelectorTerm
from wavetank.model.api.untyped_fields import items_of, text_of, within
from wavetank.model.cluster.cluster import ControlPlane

CLAIM, CLASS, SLICE = "ResourceClaim", "DeviceClass", "ResourceSlice"

_DRIVER_TEST = re.compile(r"""\s*device\.driver\s*==\s*["']([^"']*)["']\s*""")
_NUMBER_TEST = re.compile(r'device\.attributes\["([^"]*)"\]\.(\w+) (<|==|>) (\d+)')
_PLAIN_REQUEST = frozenset({"deviceClassName", "selectors", "allocationMode", "count"})
_PLAIN_DEVICE = frozenset({"name", "attributes", "capacity"})


def allocation_of(claim: Any) -> Rest:
    """Return the claim's allocation, which is empty if it has none."""
    return within(claim.status.rest, "allocation")


def results_of(claim: Any) -> list[Rest]:
    """Return the entries of the claim's allocation, one for each device."""
    return [each for _, each in items_of(within(allocation_of(claim), "devices"), "results")]


def device_id(result: Rest) -> str:
    """Return ``driver/pool/device`` for an entry of an allocation."""
    return "/".join(text_of(result, each) for each in ("driver", "pool", "device"))


def exclusive_devices(claim: Any) -> list[str]:
    """Return the claim's devices, except shares of one and those for administrative access."""
    results = results_of(claim)
    return [device_id(e) for e in results if not (e.get("adminAccess") or e.get("shareID"))]


def reserved_for(claim: Any) -> dict[str, str]:
    """Return the names of the pods for which the claim is reserved, by UID."""
    entries = (each for _, each in items_of(claim.status.rest, "reservedFor"))
    return {text_of(e, "uid"): text_of(e, "name") for e in entries if e.get("resource") == "pods"}


def claims_of(plane: ControlPlane, pod: Pod) -> Iterator[tuple[Rest, Any]]:
    """Yield each entry of the pod's ``resourceClaims``, and its stored claim or None."""
    made = {e.get("name"): e for _, e in items_of(pod.status.rest, "resourceClaimStatuses")}
    for _, entry in items_of(pod.spec.rest, "resourceClaims"):
        name = text_of(made.get(entry.get("name"), entry), "resourceClaimName")
        yield entry, plane.object(CLAIM, f"{pod.metadata.namespace}/{name}") if name else None


def _devices_wanted(claim: Any) -> Rest:
    spec: Rest = claim.spec.rest
    return within(spec if claim.kind == CLAIM else within(spec, "spec"), "devices")


def alternatives(request: Rest) -> list[Rest]:
    """Return the ways to satisfy a request."""
    return [each for _, each in items_of(request, "firstAvailable")] or [within(request, "exactly")]


def requests_of(claim: Any) -> list[Rest]:
    """Return the requests of a claim or template."""
    return [each for _, each in items_of(_devices_wanted(claim), "requests")]


def published(objects: Iterable[Any]) -> Iterator[tuple[str, Rest, Rest]]:
    """Yield the ID, the slice's spec and the fields of each device in the slices among these."""
    for spec in (each.spec.rest for each in objects if each.kind == SLICE):
        pool = f"{text_of(spec, 'driver')}/{text_of(within(spec, 'pool'), 'name')}"
        for _, device in items_of(spec, "devices"):
            yield f"{pool}/{text_of(device, 'name')}", spec, device


def reaches(node: Node, selection: Rest) -> bool:
    """Return whether the node passes the node selection of a slice, a device or an allocation."""
    name = node.metadata.name
    found = items_of(within(selection, "nodeSelector"), "nodeSelectorTerms")
    terms = tuple(decode(NodeSelectorTerm, thaw(each)) for _, each in found)
    is_selected = matches_node_affinity({}, terms or None, node.metadata.labels, name)
    return is_selected and text_of(selection, "nodeName") in ("", name)


def verdicts(request: Rest, device_class: Any, spec: Rest, device: Rest) -> set[bool | None]:
    """Return what the selectors of a request and its class say of a device. None is unknown."""
    return {
        _selects(text_of(within(each, "cel"), "expression"), text_of(spec, "driver"), device)
        for owner in (request, device_class.spec.rest)
        for _, each in items_of(owner, "selectors")
    }


def _selects(expression: str, driver: str, device: Rest) -> bool | None:
    """Evaluate a test of the driver or of a whole number. Return None for other expressions."""
    if found := _DRIVER_TEST.fullmatch(expression):
        return found[1] == driver
    if found := _NUMBER_TEST.fullmatch(expression):
        name = found[2] if found[1] == driver else f"{found[1]}/{found[2]}"
        value, bound = within(device, "attributes", name).get("int"), int(found[4])
        if isinstance(value, int):
            return {"<": value < bound, "==": value == bound, ">": value > bound}[found[3]]
    return None


def has_devices_for(plane: ControlPlane, pod: Pod, node: Node) -> bool:
    """Return whether the pod's claims can certainly all be satisfied on the node.

    It is false if that depends on constraints, taints, shared counters or incomplete pools.
    """
    requests: list[Rest] = []
    for entry, stored in claims_of(plane, pod):
        template = f"{pod.metadata.namespace}/{text_of(entry, 'resourceClaimTemplateName')}"
        claim = stored or plane.object("ResourceClaimTemplate", template)
        if claim is None or is_deleting(claim):
            return False
        if stored and allocation_of(stored):
            if not reaches(node, allocation_of(stored)):
                return False
        elif _devices_wanted(claim).get("constraints"):
            return False
        else:
            requests += (alternatives(each)[-1] for each in requests_of(claim))
    free, options = _free_devices(plane, node), list[set[str]]()
    for request in requests:
        wanted = plane.object(CLASS, text_of(request, "deviceClassName"))
        if not wanted or request.get("allocationMode") == "All" or {*request} - _PLAIN_REQUEST:
            return False
        said = {name: verdicts(request, wanted, spec, device) for name, spec, device in free}
        if any(None in each and False not in each for each in said.values()):
            return False
        options += [{name for name in said if False not in said[name]}] * count_of(request)
    return has_distinct_choices(options)


def count_of(request: Rest) -> int:
    """Return the number of devices that a request with ``ExactCount`` asks for."""
    count = request.get("count")
    return count if isinstance(count, int) and count else 1


def _free_devices(plane: ControlPlane, node: Node) -> list[tuple[str, Rest, Rest]]:
    """Return the node's plain, unallocated devices, or none if any of its pools is in flux."""
    slices = [each for each in plane.objects(SLICE) if reaches(node, each.spec.rest)]
    pools = [(e.spec.rest.get("driver"), within(e.spec.rest, "pool")) for e in slices]
    if any(pools.count(each) != each[1].get("resourceSliceCount") for each in pools):
        return []
    devices = list(published(slices))
    if len({name for name, _, _ in devices}) < len(devices):
        return []
    taken = {name for claim in plane.objects(CLAIM) for name in exclusive_devices(claim)}
    return [each for each in devices if each[0] not in taken and _PLAIN_DEVICE.issuperset(each[2])]


def has_distinct_choices(options: Sequence[set[str]]) -> bool:
    """Return whether each set can be given an element of its own (bipartite matching)."""
    owners: dict[str, int] = {}

    def assign(number: int, tried: set[str]) -> bool:
        for name in sorted(options[number]):
            if name not in tried:
                tried.add(name)
                if name not in owners or assign(owners[name], tried):
                    owners[name] = number
                    return True
        return False

    return all(assign(number, set()) for number in range(len(options)))
