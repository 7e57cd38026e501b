"""The types that marked the defaults of a configuration up to 0.7.0. Its pickles name them."""

from collections.abc import Mapping
from typing import Any

_MARKED_FIELDS = (
    *("opens_after", "stops_in", "members", "api_servers", "controller_replicas", "apply_with"),
    *("election_timeout", "request_timeout", "lease_duration", "renew_deadline", "retry_period"),
)


class UnsetCount(int):
    """The default of a count or a duration."""


class UnsetApplyWith(str):
    """The default of ``apply_with``."""

    __slots__ = ()


def without_markers(state: Mapping[str, Any], defaults: Mapping[str, Any]) -> dict[str, Any]:
    """Return a former pickle's fields as plain values, with the defaults that it has stated."""
    names = [name for name in _MARKED_FIELDS if name in state and state[name] == defaults.get(name)]
    stated = (name for name in names if not isinstance(state[name], UnsetCount | UnsetApplyWith))
    return {**state, **{name: defaults[name] for name in names}, "stated_defaults": tuple(stated)}
