"""Tells an option from a user's own attribute of the same name.

Users may name their attributes freely, so a class can have one that is named like a later option.
It is the user's if its value is unlike the option's, and it is a method, a strategy or something
that the user's code reads. Any other value is the option's, and is reported if it is wrong.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from inspect import getattr_static
from typing import Any

from hypothesis.strategies import SearchStrategy

from wavetank.model.machines.behaviour import Behaviour
from wavetank.search.assumptions.assumptions import VARIABLE
from wavetank.search.assumptions.durations import OPTION_ENTRIES
from wavetank.stateful.options.mistakes import is_read_by_user, option_names


def _has_entry(is_like: Callable[[Any, Any], bool]) -> Callable[[Any], bool]:
    """Return a test for a mapping that is empty, or has at least one such key and value."""
    return lambda value: (
        isinstance(value, Mapping) and (not value or any(map(is_like, value, value.values())))
    )


def _is_like_duration(key: Any, value: Any) -> bool:
    names = value if isinstance(value, Mapping) else (key,)
    return any(name in OPTION_ENTRIES for name in names)


def _is_like_vary(value: Any) -> bool:
    names = (value,) if isinstance(value, str) else value
    return isinstance(names, Collection) and (not names or any(e in VARIABLE for e in names))


_IS_LIKE_OPTION: dict[str, Callable[[Any], bool]] = {
    "behaviours": _has_entry(lambda _, value: isinstance(value, Behaviour)),
    "check_model": lambda value: value is None or type(value) is bool,
    "durations": _has_entry(_is_like_duration),
    "fix_seconds": lambda value: value is None or type(value) in (int, float),
    "margins": lambda value: type(value) is bool,
    "quorums": _has_entry(lambda key, value: type(key) is str and type(value) is int),
    "reduce": lambda value: type(value) is bool,
    "timeline_jobs": lambda value: value is None or type(value) is int,
    "vary": _is_like_vary,
}
"""The options whose names were free in earlier releases."""


def is_shadowed(machine: type[Any], name: str) -> bool:
    """Return whether a class has an attribute of its own in place of this option."""
    if _IS_LIKE_OPTION[name](value := getattr_static(machine, name, None)):
        return False
    is_code = callable(value) or hasattr(value, "__get__") or isinstance(value, SearchStrategy)
    return is_code or (hasattr(machine, name) and is_read_by_user(name, machine))


def read_option(machine: type[Any], name: str, absent: Any = None) -> Any:
    """Return a class's option, or its default if it is shadowed; ``absent`` if there is none."""
    built_in = (each for each in machine.__mro__ if each.__module__.startswith("wavetank."))
    owner = next((each for each in built_in if name in each.__annotations__), None)
    if owner is None:
        return absent
    return getattr(owner if is_shadowed(machine, name) else machine, name)


def describe_shadowed(machine: type[Any]) -> Iterator[str]:
    """Yield a note for each option that is shadowed."""
    for name in _IS_LIKE_OPTION:
        if name in option_names(machine) and is_shadowed(machine, name):
            yield f"{machine.__name__}.{name} is taken as your own attribute, not as the option"
