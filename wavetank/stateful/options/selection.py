"""Selects the declared invariants that one machine checks."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from wavetank.core.support.errors import BadInput, did_you_mean
from wavetank.invariants.invariant import Invariant, is_user_declared


def select_user_invariants(machine: Any, available: Sequence[Invariant]) -> list[Invariant]:
    """Apply ``user_invariants``. The built-in invariants are all kept."""
    listed = machine.user_invariants
    if listed is None:
        return list(available)
    listed = [listed] if isinstance(listed, str) or callable(listed) else listed
    chosen = {str(getattr(each, "__name__", each)) for each in listed}
    known = {each.name for each in available if is_user_declared(each)}
    for name in sorted(chosen - known):
        raise BadInput(
            f"user_invariants: {name!r} is not declared for the {machine.model} model with @always "
            f"or a related decorator{did_you_mean(name, known)}"
        )
    return [each for each in available if each.name in chosen or not is_user_declared(each)]
