"""Gives the conditions that are kept as JSON the same type of status as a ``Condition``."""

from __future__ import annotations

from typing import Any

from wavetank.model.api.condition_status import ConditionStatus
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap


def with_condition_statuses(obj: Any) -> Any:
    """Return an equal object whose conditions all have a ``ConditionStatus``."""
    status: Any = getattr(obj, "status", None)
    fields: Any = getattr(status, "rest", status)
    found = fields.get("conditions") if isinstance(fields, FrozenMap) else None
    if not isinstance(found, tuple) or not any(map(_has_plain_status, found)):
        return obj
    conditions = tuple(
        each.set("status", ConditionStatus(each["status"])) if _has_plain_status(each) else each
        for each in found
    )
    typed = fields.set("conditions", conditions)
    return evolve(obj, status=typed if fields is status else evolve(status, rest=typed))


def _has_plain_status(condition: Any) -> bool:
    return isinstance(condition, FrozenMap) and type(condition.get("status")) is str
