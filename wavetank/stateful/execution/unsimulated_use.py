"""Notes that a test reads or writes something that nothing simulates.

A pass then warns of it, and a failure names it, because it may be the cause.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.manifests.inventory.further_parts import CONTROLLERS_BY_NAME
from wavetank.manifests.inventory.initial_objects import BLANK_SECRET_VALUE, gated_workloads
from wavetank.manifests.unsimulated import (
    STORED_ONLY_KINDS,
    UNCREATED_KINDS,
    describe_unsimulated_write,
    named_unwritten_fields,
)
from wavetank.model.api.object_codec import encode_object
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.stateful.pass_warnings import Gaps, note_gap

_KEY_PREFIX = "unsimulated: "

_SECRET_VALUES = "a value of a Secret that is encrypted, or is set at run time, reads as {}"
"""A cause that only a failure shows: a test that passes has probably read just the keys."""


def note_write(gaps: Gaps, old: Any, new: Any) -> None:
    """Record a call that has changed the stored object ``old``, or None, to ``new``."""
    for cause in describe_unsimulated_write(old, new):
        note_gap(gaps, _KEY_PREFIX + cause, cause)


def note_lifted_gates(gaps: Gaps, read_objects: tuple[Any, ...]) -> None:
    """Record the scheduling gates that the start has removed from the manifests' objects."""
    if gated := ", ".join(gated_workloads(read_objects)):
        cause = (
            f"the scheduling gates of {gated} are assumed to be lifted at once; to test a gate, "
            "leave it out of the initial manifests and add it with kubectl.apply"
        )
        note_gap(gaps, _KEY_PREFIX + cause, cause)


def note_read(
    gaps: Gaps, plane: ControlPlane, kind: str, found: tuple[Any, ...], names: frozenset[str]
) -> None:
    """Record a query that has ``found`` these objects, in code that uses these ``names``."""
    if cause := _why_not_created(plane, kind):
        is_given = any(each.kind == kind for each in (*plane.config.objects, *plane.config.edits))
        note_gap(gaps, _KEY_PREFIX + kind, "" if found or is_given else cause)
    if kind == "Secret" and "data" in names and any(map(_has_unknown_value, found)):
        note_gap(gaps, _SECRET_VALUES, "")
    if found:
        for field in named_unwritten_fields(kind, names):
            cause = f"the field {field} of a {kind} is not simulated, so it stays empty"
            is_set = any(_has_value(encode_object(each), field) for each in found)
            note_gap(gaps, _KEY_PREFIX + cause, "" if is_set else cause)


def _has_unknown_value(secret: Any) -> bool:
    return BLANK_SECRET_VALUE in secret.data.values()


def unsimulated_causes(gaps: Gaps) -> Iterator[str]:
    """Yield what a run has used although nothing simulates it."""
    if _SECRET_VALUES in gaps:
        yield _SECRET_VALUES
    yield from (cause for key, cause in gaps.items() if cause and key.startswith(_KEY_PREFIX))


def _why_not_created(plane: ControlPlane, kind: str) -> str:
    if kind in STORED_ONLY_KINDS or kind in UNCREATED_KINDS:
        return f"the components that create {kind} objects are not simulated, so there are none"
    if kind in ("Endpoints", "ServiceAccount") and not plane.config.real_components:
        name = CONTROLLERS_BY_NAME[kind].name
        if name not in plane.processes and name not in plane.config.disabled_controllers:
            return f"nothing creates {kind} objects here; add {name!r} to extra_controllers"
    return ""


def _has_value(data: Any, field: str) -> bool:
    """Return whether JSON data has a value for this field, at any depth."""
    if isinstance(data, dict):
        return bool(data.get(field)) or _has_value(list(data.values()), field)
    return isinstance(data, list) and any(_has_value(each, field) for each in data)
