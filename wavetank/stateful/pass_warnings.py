"""What becomes of a test whose claims held, but which covered less than it appears to.

Causes are collected while the test runs, also in workers, and count only if it finds no violation.
An ``Undecided`` cause then fails the test. Any other cause is a warning.
"""

from __future__ import annotations

import warnings
from inspect import unwrap
from pathlib import Path
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary

from wavetank.core.errors import BadInput
from wavetank.core.errors import WeakPassWarning as WeakPassWarning
from wavetank.core.modules.imported_files import file_of_module
from wavetank.stateful.user_code.user_source import class_definition, is_result_used, users_frame

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass, ModelMachine

PLAIN_TEST_ATTRIBUTE = "_wavetank_plain_test"
"""On the class that ``tank_simulation`` makes: the name of the test, and its function."""

FUNCTION_ATTRIBUTE = "_wavetank_is_function"
"""On the class that stands for a test function that takes ``tank``."""

type Gaps = dict[str, str]
"""For each thing that a test has declared or called, why it has had no effect, or "" if it has."""

NO_ACCEPTED_REQUEST = "no accepted request"
"""The key of the gap of a test that reads an address. It makes the test undecided."""


class Undecided(str):
    """A cause that keeps a test from passing. It says what was not checked, and how to fix that.

    It can stand wherever a cause does, also in ``Gaps``.
    """


class Unreached(Undecided):
    """A cause that says what no run did. More runs could remove it, so only repeatable ones count.

    Those are the timelines, the random runs with a fixed seed, and the run of a plain test.
    """


class NamedCause(Undecided):
    """A cause that the warning filter ``ignore:NAME`` accepts, by its ``name``.

    ``problem`` is its text without the advice on that filter.
    """

    name: str
    problem: str


class NothingTested(BadInput, AssertionError):
    """The failure of an undecided test: its runs could not have found some violation."""


_causes: WeakKeyDictionary[type[Any], set[str]] = WeakKeyDictionary()


def warn_if_test_passes(machine: ModelMachine[Any] | MachineClass, cause: str) -> None:
    """Give the test of a machine, or of its class, one warning with this cause if it passes."""
    causes_of(machine if isinstance(machine, type) else type(machine)).add(cause)


def leave_undecided(machine: ModelMachine[Any] | MachineClass, cause: str) -> None:
    """Fail the test of a machine, or of its class, with this cause if it finds no violation."""
    warn_if_test_passes(machine, Undecided(cause))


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


def is_test_function(machine: ModelMachine[Any] | MachineClass) -> bool:
    """Return whether a machine, or its class, stands for a test function that takes ``tank``."""
    return hasattr(machine, FUNCTION_ATTRIBUTE)


def note_gap(gaps: Gaps, key: str, cause: str) -> None:
    """Keep the first cause, until one occurrence has none."""
    gaps[key] = cause and gaps.get(key, cause)


def note_call(gaps: Gaps, problem: str, *, is_returned: bool = True) -> bool:
    """Record the ``problem``, or "", of the call that the user's code is making.

    If the result ``is_returned`` and that code uses it, the test knows of the problem. Return
    whether there is a problem that it does not know of.
    """
    frame = users_frame()
    source = f"{Path(frame.f_code.co_filename).name}:{frame.f_lineno}"
    is_known = not problem or (is_returned and is_result_used(frame))
    note_gap(gaps, f"{source} {is_returned}", "" if is_known else f"{problem} ({source})")
    return not is_known


def show_pass_warnings(machine: MachineClass) -> None:
    """Raise ``NothingTested`` for the ``Undecided`` causes, or else warn of each. Forget them."""
    __tracebackhide__ = True
    causes = sorted(each for each in causes_of(machine) if not is_accepted(each))
    causes_of(machine).clear()
    if undecided := [each for each in causes if isinstance(each, Undecided)]:
        name, file, line = _test_of(machine)
        title = f"{name} is undecided ({Path(file).name}:{line}):"
        raise NothingTested("\n  ".join((title, *undecided)))
    for cause in causes:
        warn_at_test(machine, cause)


def warn_at_test(machine: MachineClass, cause: str) -> None:
    """Warn at once, at the user's class or plain test."""
    name, file, line = _test_of(machine)
    warnings.warn_explicit(f"{name}: {cause}", WeakPassWarning, file, line, machine.__module__)


def is_accepted(cause: str) -> bool:
    """Return whether the filter that wins among those for the cause's name ignores it.

    A filter for every warning, or for a whole category, accepts nothing.
    """
    if isinstance(cause, NamedCause):
        for action, pattern, *_ in warnings.filters:
            if pattern and pattern.fullmatch(cause.name) and not pattern.match(""):
                return action == "ignore"
    return False


def _test_of(machine: MachineClass) -> tuple[str, str, int]:
    """Return the name, the file and the line of the user's class or plain test."""
    name, function = getattr(machine, PLAIN_TEST_ATTRIBUTE, (machine.__name__, None))
    if code := getattr(function and unwrap(function), "__code__", None):
        return name, code.co_filename, code.co_firstlineno
    definition = class_definition(machine)
    line = definition.lineno if definition else vars(machine).get("__firstlineno__", 1)
    return name, file_of_module(machine.__module__), line
