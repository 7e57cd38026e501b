"""Defaulting and validation of a Service's IP families.

Models ``initIPFamilies`` (pkg/registry/core/service/storage/alloc.go). The cluster is dual-stack
with IPv4 as the primary family. Only ``ipFamilyPolicy`` adds or removes the second family.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.causes import INVALID, Cause
from wavetank.model.api.label_validation import is_supported
from wavetank.model.api.service import Service, ServiceSpec
from wavetank.model.api.service_validation import (
    FAMILIES,
    addresses_are_good,
    addresses_of,
    family_of,
)
from wavetank.model.evolve import evolve

FAMILIES_AT, POLICY, IPS = "ipFamilies", "ipFamilyPolicy", "clusterIPs"
_SINGLE = "SingleStack"


def with_families(spec: ServiceSpec, was: ServiceSpec) -> ServiceSpec | tuple[Cause, ...]:
    """Return the spec with its IP family policy and families set, or the validation errors.

    ``was`` is the stored spec, or an empty spec on create.
    """
    is_selectorless_headless = spec.cluster_ip == "None" and not spec.selector
    policy = spec.rest.get(
        POLICY, was.rest.get(POLICY, "RequireDualStack" if is_selectorless_headless else _SINGLE)
    )
    causes = [*addresses_are_good(spec)]
    causes += is_supported(policy, "core/v1/ServiceSpec", POLICY, f"spec.{POLICY}")
    if causes:
        return tuple(causes)
    for key in (IPS, FAMILIES_AT):
        requested, before = spec.rest.get(key, ()), was.rest.get(key, ())
        if policy != _SINGLE:
            if 0 < len(requested) < len(before):
                causes.append(
                    Cause(
                        f"spec.{POLICY}",
                        INVALID,
                        f"must be {_SINGLE} when removing the second entry of {key}",
                    )
                )
        elif requested == before:
            spec = saying(spec, key, requested[:1])
        elif len(requested) > 1:
            message = f"must be RequireDualStack or PreferDualStack when {key} has two entries"
            causes.append(Cause(f"spec.{POLICY}", INVALID, message))
    named = (*spec.rest.get(FAMILIES_AT, ()), *map(family_of, addresses_of(spec)), *FAMILIES)
    families = tuple(dict.fromkeys(named))[: 1 if policy == _SINGLE else None]
    return tuple(causes) or saying(saying(spec, POLICY, policy), FAMILIES_AT, families)


def with_families_on_read(service: Service) -> Service:
    """Fill in the fields that follow from ``clusterIP``, as ``defaultOnReadService`` does.

    Services that simulated clients create are stored without them, headless ones too.
    """
    spec = service.spec
    if not spec.cluster_ip or all(key in spec.rest for key in (FAMILIES_AT, POLICY, IPS)):
        return service
    settled = with_families(saying(spec, IPS, tuple(addresses_of(spec))), ServiceSpec())
    return service if isinstance(settled, tuple) else evolve(service, spec=settled)


def saying(spec: ServiceSpec, key: str, value: Any) -> ServiceSpec:
    """Return the spec with a field of ``rest`` set, or removed if the value is empty."""
    return evolve(spec, rest=spec.rest.set(key, value) if value else spec.rest.discard(key))
