"""The list of faults in earlier releases, and their validation of fault names."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from wavetank.checks.hunt_options import NO_FAULTS
from wavetank.core.models import built_in_faults
from wavetank.core.support.errors import BadInput, did_you_mean
from wavetank.model.frozen_map import FrozenMap
from wavetank.search.hunts.fault_filter import fault_names

BUILT_IN_FAULTS = tuple(sorted(built_in_faults()))


def parse_faults(text: str) -> FrozenMap[str, int]:
    """Parse ``none`` or a list such as ``crash node=2, cut node``. Unlisted faults are disabled.

    Raises ``BadInput``.
    """
    faults = NO_FAULTS
    for part in () if text.strip() == "none" else text.split(","):
        name, _, number = (each.strip() for each in part.partition("="))
        if name not in NO_FAULTS:
            known = ", ".join(NO_FAULTS)
            raise BadInput(
                f"--faults: unknown fault {name!r}{did_you_mean(name, NO_FAULTS)}; "
                f"choose from: {known}, or none"
            )
        if number and not (number.isascii() and number.isdigit() and len(number) < 4):
            raise BadInput(f"--faults: {name}={number}: expected a number from 0 to 999")
        faults = faults.set(name, int(number or 1))
    return faults


def check_faults(config: Any, names: Sequence[str]) -> None:
    """Raise ``BadInput`` unless every name is a fault of this configuration."""
    known = fault_names(config)
    for name in names:
        if name not in known:
            raise BadInput(
                f"unknown fault {name!r}{did_you_mean(name, known)}; "
                f"choose from: {', '.join(sorted(known)) or 'none'}"
            )
