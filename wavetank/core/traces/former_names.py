"""The former names of invariants and coverage targets, for the readers of stored files.

Traces up to format 15, corpora of version 1 and checkpoints up to format 2 may hold them, and
accepted findings have ids that derive from them. Nothing else translates a name.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path

from wavetank.invariants.invariant import QUALIFIER, built_in_name, is_users_name


@cache
def _rows() -> tuple[list[str], ...]:
    """Return the names that each renamed invariant has had, the present one first."""
    lines = Path(__file__).with_suffix(".txt").read_text(encoding="utf-8").splitlines()
    return tuple(line.split() for line in lines if not line.startswith("#"))


@cache
def present_by_former_name() -> dict[str, str]:
    """Return the present name for each former one."""
    return {former: present for present, *formers in _rows() for former in formers}


def present_name(stored: str) -> str:
    """Return the name of the built-in invariant that had the name ``stored``, or else that name."""
    present = present_by_former_name().get(stored)
    return stored if present is None else built_in_name(present)


def name_in_finding_id(name: str) -> str:
    """Return the name from which the id of a finding about this invariant derives."""
    if is_users_name(name):
        return name
    plain = name.removeprefix(QUALIFIER)
    return next((formers[0] for present, *formers in _rows() if present == plain), name)
