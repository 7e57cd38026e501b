"""Whether a configuration from a file is one that a run can be made of, and in reasonable time.

A file may say anything; numbers below 0 or beyond all reason, and budgets of faults that there
are none of, are refused before a world is built.
"""

from __future__ import annotations

from typing import Any

import attrs

from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Layer
from wavetank.support.errors import BadInput, nearest

MOST = 10_000
"""Of anything in a configuration that is counted: members, clients, requests, rounds."""


def check_config(layer: Layer[Any], config: Any, where: str) -> None:
    """Raises ``BadInput`` naming the file and the path of the first value that is out of bounds."""
    names = {row.fault for row in layer.rules if row.fault is not None}
    _check(config, layer.config(), names, where, "$.config")


def _check(config: Any, usual: Any, faults: set[str], where: str, path: str) -> None:
    """The numbers of a configuration, and of those within it; objects of the API are not looked at.

    A number that is the usual one is always right.
    """
    for field in attrs.fields(type(config)):
        value = getattr(config, field.name)
        normal = getattr(usual, field.name, None)
        here = f"{path}.{field.name}"
        if value == normal:
            continue
        if isinstance(value, int) and not isinstance(value, bool):
            _check_number(value, where, here)
        elif field.name == "faults" and isinstance(value, FrozenMap):
            for name, number in value.items():
                if name not in faults and name not in (normal or ()):
                    known = ", ".join(sorted(faults))
                    raise BadInput(
                        f"{where}: {here}: unknown fault {name!r}{nearest(name, faults)}; "
                        f"there are: {known}"
                    )
                _check_number(number, where, f"{here}.{name}")
        elif attrs.has(type(value)) and attrs.has(type(normal)):
            _check(value, normal, faults, where, here)


def _check_number(value: int, where: str, path: str) -> None:
    if not 0 <= value <= MOST:
        raise BadInput(f"{where}: {path}: expected a number from 0 to {MOST:,}, found {value}")
