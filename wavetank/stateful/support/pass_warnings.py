"""Warnings for a test whose claims held, but which covered less than it appears to.

Causes are collected while the test runs, also in workers, and are shown only if it passes.
"""

from __future__ import annotations

import warnings
from inspect import unwrap
from typing import Any
from weakref import WeakKeyDictionary

from wavetank.stateful.support.user_source import class_definition, file_of_module

PLAIN_TEST_ATTRIBUTE = "_wavetank_plain_test"
"""On the class that ``tank_simulation`` makes: the name of the test, and its function."""


class WeakPassWarning(UserWarning):
    """A test has passed, but a part of it had no effect or was not checked. The text says which."""


_causes: WeakKeyDictionary[type[Any], set[str]] = WeakKeyDictionary()


def warn_if_test_passes(machine: Any, cause: str) -> None:
    """Give the test of a machine, or of its class, one warning with this cause if it passes."""
    causes_of(machine if isinstance(machine, type) else type(machine)).add(cause)


def causes_of(machine: type[Any]) -> set[str]:
    """Return the causes of a class that have not been shown. The set is always the same object."""
    return _causes.setdefault(machine, set())


def show_pass_warnings(machine: type[Any]) -> None:
    """Warn of each cause, at the user's class or plain test, and forget it."""
    name, function = getattr(machine, PLAIN_TEST_ATTRIBUTE, (machine.__name__, None))
    causes = sorted(causes_of(machine))
    causes_of(machine).clear()
    for cause in causes:
        file, line = _place_of(machine, function)
        warnings.warn_explicit(f"{name}: {cause}", WeakPassWarning, file, line, machine.__module__)


def _place_of(machine: type[Any], function: Any) -> tuple[str, int]:
    if code := getattr(function and unwrap(function), "__code__", None):
        return code.co_filename, code.co_firstlineno
    definition = class_definition(machine)
    return file_of_module(machine.__module__), definition.lineno if definition else 1
