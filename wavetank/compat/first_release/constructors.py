"""Lets the model's classes accept the arguments of release 07ac9cd9.

:func:`install` runs when a program imports the top-level package ``model``, which only programs
of that release do. Constructors are on the hot path, so other programs must not pay for this.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from functools import cache, wraps
from operator import attrgetter
from types import NoneType, UnionType
from typing import Any, get_args, get_origin

from wavetank.core.support.deprecation import warn_deprecated
from wavetank.core.traces.first_release.objects import (
    LEGACY_CLASS_LAYOUTS,
    OLD_DEFAULTS,
    LegacyClassLayout,
)
from wavetank.model import faults
from wavetank.model.api.service import Endpoint
from wavetank.model.interface import Rule
from wavetank.model.stated_fields import setting_fields

_ENDPOINT_FIELDS: dict[str, tuple[str, Callable[[Any], Any]]] = {
    "address": ("addresses", lambda endpoint: next(iter(endpoint.addresses), "")),
    "pod_uid": ("target_ref.uid", lambda endpoint: getattr(endpoint.target_ref, "uid", "")),
    "serving": ("conditions.serving", attrgetter("conditions.serving")),
    "terminating": ("conditions.terminating", attrgetter("conditions.terminating")),
}
"""Removed fields of ``Endpoint``: the replacement of each, and how to read it."""


@cache
def install() -> None:
    """Add the old arguments and fields to the classes. Calls in the present form are unchanged."""
    for cls in {*LEGACY_CLASS_LAYOUTS, *OLD_DEFAULTS}:
        cls.__init__ = _accepting_old_fields(cls)
    for name, (replacement, read) in _ENDPOINT_FIELDS.items():
        setattr(Endpoint, name, _deprecated_field(f"Endpoint.{name}", replacement, read))
    Rule.__init__ = _ignoring_idle("Rule", Rule.__init__)  # type: ignore[method-assign]
    faults.fault_rule = _ignoring_idle("fault_rule", faults.fault_rule)


def _accepting_old_fields(cls: type[Any]) -> Callable[..., None]:
    init, shape, defaults = cls.__init__, LEGACY_CLASS_LAYOUTS.get(cls), OLD_DEFAULTS.get(cls, {})
    present = [field.name for field in setting_fields(cls)]
    old_types = {} if shape is None else _old_positional_types(shape, present)

    @wraps(init)
    def construct(self: Any, *args: Any, **values: Any) -> None:
        if sys._getframe(1).f_globals.get("__name__", "").startswith("wavetank."):
            init(self, *args, **values)
            return
        is_old = any(isinstance(arg, old_types.get(at, ())) for at, arg in enumerate(args))
        order = shape.order.split() if shape and is_old else present
        if len(args) > len(order) or values.keys() & order[: len(args)]:
            raise TypeError(
                f"{cls.__name__}() got too many arguments, or multiple values for one argument"
            )
        values = dict(zip(order, args, strict=False)) | values
        if shape and (removed := [name for name in values if name in shape.removed]):
            warn_deprecated(f"{cls.__name__}({', '.join(removed)})", shape.replacement)
        if "conditions" not in values:  # which would say whether a node is ready
            values = defaults | values
        init(self, **(shape.converted(values) if shape else values))

    return construct


def _old_positional_types(
    shape: LegacyClassLayout, present: list[str]
) -> dict[int, tuple[type, ...]]:
    """Return, by position, the argument types that only a call in the old order can have."""
    types = {}
    for position, (old, new) in enumerate(zip(shape.order.split(), present, strict=False)):
        if old in shape.removed and new != "rest":
            hint = shape.removed[old]
            options = get_args(hint) if isinstance(hint, UnionType) else (hint,)
            types[position] = tuple(get_origin(o) or o for o in options if o is not NoneType)
    return types


def _deprecated_field(name: str, replacement: str, read: Callable[[Any], Any]) -> property:
    def get(obj: Any) -> Any:
        warn_deprecated(name, replacement)
        return read(obj)

    return property(get)


def _ignoring_idle(name: str, function: Callable[..., Any]) -> Any:
    """Accept ``idle=``. It only skipped actions that ``why_not`` rejects anyway."""

    @wraps(function)
    def call(*args: Any, idle: Any = None, **values: Any) -> Any:
        if idle is not None:
            warn_deprecated(f"{name}(idle)", "candidates")
        return function(*args, **values)

    return call
