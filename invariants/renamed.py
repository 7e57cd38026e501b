"""Former names of invariants, coverage targets, triggers and variants, from ``renamed.txt``.

The *present* name is the one in the source and in reports. The *released* name is the one that
programs and files already depend on: it stays the value of existing JSON keys, of finding ids and
of a trace file's ``invariant``, and it orders the invariants, so that a seed makes the same run.
Every former name is accepted wherever a name is read.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache, lru_cache
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from wavetank.invariants.invariant import Invariant

FIRST_RELEASE = "07ac9cd9"
"""Its names were replaced in the next release's JSON too, so they are not released names."""

_names_reserved_by_users: set[str] = set()
"""Present names that users have given to invariants of their own."""


class AliasedName(str):
    """A present name that also equals its ``former`` names, for programs that compare with one.

    It hashes as the present name, so a set or a dict does not find it by a former one. They compare
    hashes before values, and one object cannot have the hashes of two different strings.
    """

    former: tuple[str, ...] = ()

    def __eq__(self, other: object) -> bool:
        return str.__eq__(self, other) is True or (type(other) is str and other in self.former)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = str.__hash__


def with_former_names(name: str, former: Iterable[str]) -> AliasedName:
    """Return ``name`` as a string that also equals each of ``former``."""
    result = AliasedName(name)
    result.former = tuple(former)
    return result


@cache
def load_rename_table() -> dict[str, dict[str, str]]:
    """Return the table: by release, oldest first, each former name and the name that followed."""
    table: dict[str, dict[str, str]] = {}
    for line in Path(__file__).with_suffix(".txt").read_text(encoding="utf-8").splitlines():
        if line.startswith("["):
            section = table[line.strip("[]")] = {}
        elif line and not line.startswith("#"):
            former, section[former] = line.split()
    return table


@cache
def _present_names_table() -> dict[str, AliasedName]:
    """Return the present name for each former and present name. Its ``former`` are oldest first."""
    former: dict[str, list[str]] = {}
    for section in load_rename_table().values():
        for old, new in section.items():
            former[new] = [*former.pop(old, ()), old]
    names = (with_former_names(new, olds) for new, olds in former.items())
    return {each: name for name in names for each in (str(name), *name.former)}


@cache
def _released_name_of(name: AliasedName) -> str:
    """Return the oldest former name that is not of the first release, else the present one."""
    return next(
        (old for old in name.former if old not in load_rename_table()[FIRST_RELEASE]), str(name)
    )


def present_name(name: str) -> str:
    """Return the present name for a former one, and any other name as it is."""
    found = _present_names_table().get(name)
    return name if found is None or name in _names_reserved_by_users else builtin_name(found)


def present_names(names: Iterable[str]) -> tuple[str, ...]:
    """Return :func:`present_name` of each name."""
    return tuple(map(present_name, names))


def former_names(name: str) -> tuple[str, ...]:
    """Return the former names of an invariant, oldest first."""
    found = _present_names_table().get(name)
    return () if found is None else found.former


def released_name(name: str) -> str:
    """Return the name by which files and JSON keys of earlier releases know an invariant."""
    found = _present_names_table().get(name)
    return name if found is None or name in _names_reserved_by_users else _released_name_of(found)


@lru_cache(maxsize=8)
def in_released_order(invariants: tuple[Invariant, ...]) -> tuple[Invariant, ...]:
    """Return the invariants, sorted by component and by released name."""
    return tuple(sorted(invariants, key=lambda inv: (inv.component, released_name(inv.name))))


def builtin_name(function_name: str) -> str:
    """Return the name of the built-in invariant that a function of this name declares."""
    found = _present_names_table().get(function_name)
    if found is None:
        return function_name
    return _released_name_of(found) if found in _names_reserved_by_users else found


def reserve_name_for_user(name: str) -> bool:
    """Leave a present name to a user's invariant, which may have had it before the built-in one.

    The built-in one goes by its released name from then on. Returns whether there is such a one.
    """
    if (
        name in _names_reserved_by_users
        or released_name(name) == name
        or str(present_name(name)) != name
    ):
        return False
    _names_reserved_by_users.add(name)
    in_released_order.cache_clear()
    return True


def invariant_json_keys(name: str) -> dict[str, str]:
    """Return the JSON keys that name one invariant."""
    return {"invariant": released_name(name), "invariant_name": name}


def name_list_json_keys(key: str, new_key: str, names: Iterable[str]) -> dict[str, list[str]]:
    """Return the released names under an existing JSON key, and the present ones under another."""
    present = list(names)
    return {key: list(map(released_name, present)), new_key: present}
