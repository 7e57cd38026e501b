"""The types that marked the defaults of a configuration up to 0.7.0.

Its pickles name them, and the result of ``attrs.asdict`` held them.
"""

import sys
import warnings
from collections.abc import Mapping
from functools import wraps
from typing import Any

from wavetank.model.stated_fields import STATED_DEFAULTS, is_stated, setting_fields

_MARKED_FIELDS = (
    *("opens_after", "stops_in", "members", "api_servers", "controller_replicas", "apply_with"),
    *("election_timeout", "request_timeout", "lease_duration", "renew_deadline", "retry_period"),
)


class UnsetCount(int):
    """The default of a count or a duration."""

    is_default = True
    is_in_use = False
    """Constructors look for such values only after a program has made one."""

    def __init__(self, _value: int = 0) -> None:
        UnsetCount.is_in_use = True


def unless_stated(default: int) -> int:
    """Return the default of a count that the manifests may replace."""
    return UnsetCount(default)


class UnsetApplyWith(str):
    """The default of ``apply_with``."""

    __slots__ = ()


def without_markers(state: Mapping[str, Any], defaults: Mapping[str, Any]) -> dict[str, Any]:
    """Return a former pickle's fields as plain values, with the defaults that it has stated."""
    names = [name for name in _MARKED_FIELDS if name in state and state[name] == defaults.get(name)]
    stated = (name for name in names if not isinstance(state[name], UnsetCount | UnsetApplyWith))
    return {**state, **{name: defaults[name] for name in names}, "stated_defaults": tuple(stated)}


def _initialize_with_markers(
    initialize: Any, config: Any, arguments: tuple[Any, ...], keywords: dict[str, Any]
) -> None:
    """Store each :class:`UnsetCount` as unstated, and the field's own default as a plain number."""

    def plain(value: Any) -> Any:
        return int(value) if isinstance(value, UnsetCount) else value

    initialize(config, *map(plain, arguments), **{k: plain(v) for k, v in keywords.items()})
    positional = (each.name for each in setting_fields(type(config)) if not each.kw_only)
    given = dict(zip(positional, arguments, strict=False)) | keywords
    stated = (e for e in config.stated_defaults if not isinstance(given.get(e), UnsetCount))
    object.__setattr__(config, STATED_DEFAULTS, tuple(stated))
    for name in _MARKED_FIELDS:
        if isinstance(given.get(name), UnsetCount) and is_stated(config, name):
            object.__setattr__(config, name, given[name])


def warn_of_rebuilt_defaults(cls: Any) -> None:
    """Make a configuration warn if a program rebuilds it from ``attrs.asdict`` with a default.

    The program may have copied that default, or have put it there. Both give the same value.
    The configuration also accepts an :class:`UnsetCount`.
    """
    initialize = cls.__init__

    @wraps(initialize)
    def construct(self: Any, *arguments: Any, **keywords: Any) -> None:
        if UnsetCount.is_in_use:
            _initialize_with_markers(initialize, self, arguments, keywords)
        else:
            initialize(self, *arguments, **keywords)
        if STATED_DEFAULTS not in keywords or type(self) is not cls:
            return
        if sys._getframe(1).f_globals.get("__name__", "").partition(".")[0] in ("attr", "wavetank"):
            return
        omitted = (e for e in _MARKED_FIELDS if e in keywords and not is_stated(self, e))
        if defaults := ", ".join(f"{name}={keywords[name]!r}" for name in omitted):
            warnings.warn(
                f"this {cls.__name__} is rebuilt from attrs.asdict, so its defaults count as "
                f"omitted ({defaults}); copy it with evolve, which keeps a default that you state",
                stacklevel=2,
            )

    cls.__init__ = construct
