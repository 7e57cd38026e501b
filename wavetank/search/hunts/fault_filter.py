"""Disables selected faults in a hunt, for when their consequences are already known."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import attrs
from attrs import evolve


def _nested_configs(config: Any) -> Iterator[tuple[str, Any]]:
    """Yield the nested configurations by field name. A model built on another has both."""
    for each in attrs.fields(type(config)):
        part = getattr(config, each.name)
        if attrs.has(type(part)) and hasattr(part, "faults"):
            yield each.name, part


def fault_names(config: Any) -> tuple[str, ...]:
    """Return the names of all faults that have a limit in this configuration."""
    own = tuple(getattr(config, "faults", ()))
    return tuple(
        dict.fromkeys(
            (*own, *(n for _, part in _nested_configs(config) for n in fault_names(part)))
        )
    )


def enabled_faults(config: Any) -> set[str]:
    """Return the names of the faults whose limit is above 0."""
    own = {name for name, budget in dict(getattr(config, "faults", ())).items() if budget}
    return own.union(*(enabled_faults(part) for _, part in _nested_configs(config)))


def disable_faults(config: Any, names: Sequence[str]) -> Any:
    """Return the configuration with these faults disabled. Unknown names are ignored."""
    if not names:
        return config
    changed = {name: disable_faults(part, names) for name, part in _nested_configs(config)}
    if hasattr(config, "faults"):
        changed["faults"] = config.faults.update({n: 0 for n in names if n in config.faults})
    return evolve(config, **changed)
