"""Warnings for a test whose claims held, but which covered less than it appears to.

Causes are collected while the test runs, also in workers, and are shown only if it passes.
"""

from __future__ import annotations

import warnings
from collections.abc import Callable
from inspect import unwrap
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeAlias
from weakref import WeakKeyDictionary

from wavetank.core.errors import WeakPassWarning as WeakPassWarning
from wavetank.core.modules.imported_files import file_of_module
from wavetank.invariants.validation import describe_misleading_truth
from wavetank.stateful.user_code.user_source import class_definition, is_result_used, users_frame

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass, ModelMachine

PLAIN_TEST_ATTRIBUTE = "_wavetank_plain_test"
"""On the class that ``tank_simulation`` makes: the name of the test, and its function."""

Gaps: TypeAlias = dict[str, str]
"""For each thing that a test has declared or called, why it has had no effect, or "" if it has."""

NO_ACCEPTED_REQUEST = "no accepted request"
"""The key of the gap of a test that reads an address. It makes the test undecided."""


class NamedCause(str):
    """The cause of a warning, with a ``name`` by which a warning filter can select it."""

    name: str


_causes: WeakKeyDictionary[type[Any], set[str]] = WeakKeyDictionary()


def warn_if_test_passes(machine: ModelMachine[Any] | MachineClass, cause: str) -> None:
    """Give the test of a machine, or of its class, one warning with this cause if it passes."""
    causes_of(machine if isinstance(machine, type) else type(machine)).add(cause)


def causes_of(machine: MachineClass) -> set[str]:
    """Return the causes of a class that have not been shown."""
    return _causes.setdefault(machine, set())


def restart_causes(machine: MachineClass) -> set[str]:
    """Forget the causes of a class, and return the set that collects the next ones."""
    _causes.pop(machine, None)
    return causes_of(machine)


def is_plain_test(machine: ModelMachine[Any] | MachineClass) -> bool:
    """Return whether a machine, or its class, comes from ``tank_simulation``."""
    return hasattr(machine, PLAIN_TEST_ATTRIBUTE)


def note_gap(gaps: Gaps, key: str, cause: str) -> None:
    """Keep the first cause, until one occurrence has none."""
    gaps[key] = cause and gaps.get(key, cause)


def note_call(gaps: Gaps, problem: str, *, is_returned: bool = True) -> bool:
    """Record the ``problem``, or "", of the call that the user's code is making.

    If the result ``is_returned`` and that code uses it, the test knows of the problem. Return
    whether there is a problem that it does not know of.
    """
    frame = users_frame()
    place = f"{Path(frame.f_code.co_filename).name}:{frame.f_lineno}"
    is_known = not problem or (is_returned and is_result_used(frame))
    note_gap(gaps, f"{place} {is_returned}", "" if is_known else f"{problem} ({place})")
    return not is_known


def holds(machine: ModelMachine[Any], condition: Callable[..., object], *arguments: object) -> bool:
    """Call a condition of the user's. A pass warns if its result was true only by its type."""
    __tracebackhide__ = True
    result = condition(*arguments)
    if cause := describe_misleading_truth(condition, result):
        warn_if_test_passes(machine, cause)
    return bool(result)


def show_pass_warnings(machine: MachineClass) -> None:
    """Warn of each cause, at the user's class or plain test, and forget it."""
    causes = sorted(causes_of(machine))
    causes_of(machine).clear()
    for cause in causes:
        warn_at_test(machine, cause)


def warn_at_test(machine: MachineClass, cause: str) -> None:
    """Warn at once, at the user's class or plain test."""
    name, function = getattr(machine, PLAIN_TEST_ATTRIBUTE, (machine.__name__, None))
    file, line = _place_of(machine, function)
    message = f"{name}: {cause}"
    if isinstance(cause, NamedCause):
        message = _with_name(message, cause.name)
    warnings.warn_explicit(message, WeakPassWarning, file, line, machine.__module__)


def _with_name(message: str, name: str) -> str:
    """Put the name last, because users' filters match the start of the message.

    A filter of ``-W`` can match nothing but the start. So if a filter asks for just this name, as
    ``-W ignore:silent-node`` does, put the name first.
    """
    patterns = filter(None, (each[1] for each in warnings.filters))
    if any(each.fullmatch(name) and not each.match(message) for each in patterns):
        return f"{name}: {message}"
    return f"{message} [{name}]"


def _place_of(machine: MachineClass, function: Any) -> tuple[str, int]:
    if code := getattr(function and unwrap(function), "__code__", None):
        return code.co_filename, code.co_firstlineno
    definition = class_definition(machine)
    return file_of_module(machine.__module__), definition.lineno if definition else 1
