"""Endpoints type and validation: the legacy list of a Service's addresses in one object.

Models ``Endpoints`` (core/v1) and ``ValidateEndpoints``. The objects are only stored; proxies read
EndpointSlices.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar

from wavetank.model.api.causes import INVALID, REQUIRED, Cause
from wavetank.model.api.json_mapping import NOTHING, Rest
from wavetank.model.api.label_validation import is_supported, named, needed
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.name_formats import (
    not_a_label,
    not_a_qualified_name,
    not_a_subdomain,
    not_an_address,
)
from wavetank.model.api.service_validation import special_use
from wavetank.model.api.untyped_fields import items_of, text_of, with_defaults
from wavetank.model.evolve import evolve
from wavetank.model.values import frozen


@frozen
class Endpoints:
    """An Endpoints object. ``metadata`` has the Service's name; ``subsets`` is in ``rest``."""

    kind: ClassVar[str] = "Endpoints"

    metadata: ObjectMeta
    rest: Rest = NOTHING


def with_protocols(obj: Endpoints) -> Endpoints:
    """Default the protocol of each port to TCP."""
    return evolve(obj, rest=with_defaults(obj.rest, "core/v1/Endpoints"))


def endpoints(obj: Endpoints) -> Iterator[Cause]:
    """Validate an Endpoints object."""
    for number, subset in items_of(obj.rest, "subsets"):
        at, lists = f"subsets[{number}]", ("addresses", "notReadyAddresses")
        if not any(map(subset.get, lists)):
            yield Cause(at, REQUIRED, "expected addresses or notReadyAddresses")
        for key in lists:
            for place, address in items_of(subset, key):
                yield from _address(address, f"{at}.{key}[{place}]")
        for place, port in items_of(subset, "ports"):
            yield from _port(port, f"{at}.ports[{place}]", is_alone=len(subset["ports"]) == 1)


def _address(address: Rest, at: str) -> Iterator[Cause]:
    ip = text_of(address, "ip")
    if why := not_an_address(ip):
        yield Cause(f"{at}.ip", INVALID, f"{ip!r}: {why}")
    if why := why or special_use(ip):
        yield Cause(f"{at}.ip", INVALID, f"{ip!r} is not a valid endpoint address: {why}")
    yield from named(address.get("hostname") or None, not_a_label, f"{at}.hostname")
    yield from named(address.get("nodeName"), not_a_subdomain, f"{at}.nodeName")


def _port(port: Rest, at: str, *, is_alone: bool) -> Iterator[Cause]:
    if port.get("name") or not is_alone:
        yield from needed(text_of(port, "name"), f"{at}.name", not_a_label)
    if not 1 <= port.get("port", 0) <= 65535:
        yield Cause(f"{at}.port", INVALID, "expected 1 to 65535")
    yield from is_supported(
        text_of(port, "protocol"), "core/v1/EndpointPort", "protocol", f"{at}.protocol"
    )
    yield from named(port.get("appProtocol"), not_a_qualified_name, f"{at}.appProtocol")
