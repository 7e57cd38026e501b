"""Bit flips in stored objects: memory, disk or network faults that no checksum detects.

Models the faults that Mutiny injects into etcd (Barletta et al., "Mutiny! How does Kubernetes fail,
and what can we do about it?", DSN 2024). Only the fields that link objects (labels, selectors,
owners, node names) and replica counts are corrupted; these caused half of the cluster-wide failures
in the paper. Watchers receive the corrupted object. The fault limit is 0 unless a configuration
raises it.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import attrs

from wavetank.model.api.causes import join_field_path
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import Corrupted
from wavetank.model.domains import UnboundedDomain
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.fault_impact import Impact
from wavetank.model.faults import fault_rule
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.values import frozen

CORRUPTIBLE_FIELDS = (
    "labels",
    "match_labels",
    "selector",
    "owner_references",
    "node_name",
    "replicas",
)
"""The fields that can be corrupted, including everything nested in them."""

NEVER_CORRUPTED_FIELDS = ("status", "rest")
"""Fields that are never corrupted: ``status``, which is rewritten constantly, and ``rest``, which
holds the untyped remainder of an object.
"""


@frozen
class FlipBit(Action):
    """One bit flips in a field of a stored object.

    ``obj``: the object's kind and key. ``field``: the field's path, for example ``spec.replicas``.
    For either, "" selects the first available.
    """

    affects = Impact("etcd", is_opt_in=True, is_tolerated=False)

    obj: str = ""
    field: str = ""

    def sentence(self) -> str:
        return f"a bit flips in etcd: {self.field or 'a field'} of {self.obj or 'an object'}"


def bit_flip_variants(value: Any, path: str = "", tied: bool = False) -> Iterator[tuple[str, Any]]:
    """Yield (path, ``value`` with one bit flipped at that path) for each corruptible field.

    ``tied`` is true if ``value`` is within one of :data:`CORRUPTIBLE_FIELDS`.
    """
    if attrs.has(type(value)):
        for field in attrs.fields(type(value)):
            if field.name not in NEVER_CORRUPTED_FIELDS:
                is_corruptible = tied or field.name in CORRUPTIBLE_FIELDS
                for subpath, corrupted in bit_flip_variants(
                    getattr(value, field.name), field.name, is_corruptible
                ):
                    yield join_field_path(path, subpath), evolve(value, **{field.alias: corrupted})
    elif isinstance(value, FrozenMap):
        for key, each in value.items():
            for subpath, corrupted in bit_flip_variants(each, str(key), tied):
                yield join_field_path(path, subpath), value.set(key, corrupted)
    elif isinstance(value, tuple):
        for index, each in enumerate(value):
            for subpath, corrupted in bit_flip_variants(each, str(index), tied):
                yield (
                    join_field_path(path, subpath),
                    (*value[:index], corrupted, *value[index + 1 :]),
                )
    elif tied and type(value) is int:
        yield path, value ^ 1
    elif tied and isinstance(value, str) and value:
        yield path, value[:-1] + chr(ord(value[-1]) ^ 1)


def _object_display_name(kv: KeyValue) -> str:
    return f"{kv.value.kind} {key_of(kv.value)}"


def _find_flip_target(plane: ControlPlane, action: FlipBit) -> tuple[KeyValue, Any] | None:
    """Return the targeted key and its corrupted object, or None if the action matches nothing."""
    for kv in plane.store.keys.values():
        if action.obj in ("", _object_display_name(kv)):
            for path, corrupted in bit_flip_variants(kv.value):
                if action.field in ("", path):
                    return kv, corrupted
    return None


def _flip_bit(plane: ControlPlane, action: FlipBit) -> Transition[ControlPlane]:
    target = _find_flip_target(plane, action)
    assert target is not None
    kv, corrupted = target
    store = plane.store.put(kv.key, corrupted)
    observation = Corrupted(kv.value.kind, key_of(kv.value), store.revision)
    return Transition(evolve(plane, store=store), (observation,))


def _why_not_flip_bit(plane: ControlPlane, action: FlipBit) -> str | None:
    if plane.etcd is not None:
        return "bit flips are not modelled in a replicated etcd"
    return (
        None
        if _find_flip_target(plane, action) is not None
        else "the object or field does not exist"
    )


def _flip_bit_choices(plane: ControlPlane) -> tuple[UnboundedDomain, UnboundedDomain]:
    """Return the objects that can be corrupted, and the fields of a given one."""

    def objects() -> tuple[str, ...]:
        return (
            "",
            *(
                _object_display_name(kv)
                for kv in plane.store.keys.values()
                if any(bit_flip_variants(kv.value))
            ),
        )

    def fields(obj: str) -> tuple[str, ...]:
        found = (
            kv.value for kv in plane.store.keys.values() if obj in ("", _object_display_name(kv))
        )
        return ("", *(path for path, _ in bit_flip_variants(next(found, None))))

    return UnboundedDomain(objects), UnboundedDomain(fields)


def _flip_bit_candidates(plane: ControlPlane) -> Iterator[Action]:
    objects, fields = _flip_bit_choices(plane)
    return (FlipBit(obj, path) for obj in objects.there() for path in fields.there(obj))


def corruption_rules() -> tuple[Rule[ControlPlane], ...]:
    """Return the rule for the bit flip fault."""
    return (
        fault_rule(
            "flip bit",
            FlipBit,
            _flip_bit,
            _flip_bit_choices,
            _why_not_flip_bit,
            candidates=_flip_bit_candidates,
        ),
    )
