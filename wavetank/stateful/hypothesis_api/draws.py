"""The record of a value that a rule has drawn, from which another run gets its own such value.

A constant, such as a number or an API object, is its own record. Any other value may be changed by
a rule, or belong to one run, so its record is a :class:`Draw`.
"""

from __future__ import annotations

import dataclasses
import re
import sys
from collections import deque
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from copy import deepcopy
from enum import Enum
from typing import Any, NamedTuple

import attrs
from attrs import field, frozen

from wavetank.model.api.meta import key_of

NO_VALUE = ...
"""The ``value`` of a draw that is not plain data, or that belongs to its run."""


class ResultId(NamedTuple):
    """The result at a ``position`` of ``multiple``, from the call of a rule with this number."""

    rule: str
    call_number: int
    position: int


@frozen(eq=False)
class Draw:
    """How a strategy has made a value.

    - ``choices``: Hypothesis's choices. They grow if the value goes on drawing, as a Random does.
    - ``results``: what the strategy has taken from Bundles, in order.
    - ``value``: a copy of the value from before any rule had it, or ``NO_VALUE``.
    - ``text``: the value as reports show it.
    - ``is_saved``: it comes from a trace, so its strategy may have been edited since.
    """

    choices: Sequence[Any] = ()
    results: Sequence[ResultId] = ()
    value: Any = field(default=NO_VALUE, repr=False)
    text: str = field(default="...", repr=False)
    is_saved: bool = field(default=False, repr=False)


class DrawnValues(list[Any]):
    """The records of what a rule drew from its ``st.data()`` argument.

    A run also notes their ``strategies``. Records from a trace have None instead.
    """

    strategies: Sequence[Any] | None = None


def record_of(value: Any, choices: Sequence[Any]) -> Any:
    """Return the record of a value that these choices give in any run."""
    if is_constant(value):
        return value
    return Draw(choices, (), plain_copy(value), describe_argument(value))


def results_in(records: Iterable[Any]) -> Iterator[ResultId]:
    """Yield what these draws have taken from Bundles."""
    for each in records:
        if isinstance(each, DrawnValues):
            yield from results_in(each)
        elif isinstance(each, Draw):
            yield from each.results


def is_constant(value: Any) -> bool:
    """Return whether nothing can change a value, and an equal one would do as well."""
    kind: Any = type(value)
    if value is None or isinstance(value, Enum):
        return True
    if kind in (tuple, frozenset):
        return all(map(is_constant, value))
    if kind is frozendict:
        return all(map(is_constant, value.items()))
    is_standard = kind.__module__.partition(".")[0] in sys.stdlib_module_names
    is_known = is_standard or kind.__module__.startswith("wavetank.model.")
    has_equals = kind.__eq__ is not object.__eq__ and not callable(value)
    return is_known and has_equals and isinstance(value, Hashable)


def plain_copy(value: Any) -> Any:
    """Return a copy of constants in containers and records, and ``NO_VALUE`` for anything else."""
    if is_constant(value):
        return value
    with suppress(RecursionError, AttributeError):  # it contains itself, or a field is not set
        if _is_plain_data(value):
            return deepcopy(value)
    return NO_VALUE


def _is_plain_data(value: Any) -> bool:
    if is_constant(value) or type(value) is bytearray:
        return True
    parts = _parts_of(value)
    return parts is not None and all(map(_is_plain_data, parts))


def _parts_of(value: Any) -> Iterable[Any] | None:
    """Return what a container or a record holds, or None for any other object."""
    kind = type(value)
    attributes = getattr(value, "__dict__", {}).values()
    if isinstance(value, dict | frozendict):
        return *value, *value.values(), *attributes
    if isinstance(value, list | tuple | set | frozenset | deque):
        return *value, *attributes
    if attrs.has(kind):
        return *attrs.astuple(value, recurse=False), *attributes
    if dataclasses.is_dataclass(kind):
        return *(getattr(value, each.name) for each in dataclasses.fields(kind)), *attributes
    return None


def describe_arguments(arguments: Mapping[str, object]) -> str:
    """Return a text such as ``ttl=2, name='a'``."""
    return ", ".join(f"{name}={describe_argument(each)}" for name, each in arguments.items())


def describe_argument(value: Any) -> str:
    """Return a value or its record as it is displayed. An API object gives its kind and key."""
    if isinstance(value, Draw):
        return value.text
    if isinstance(value, DrawnValues):
        return f"[{', '.join(map(describe_argument, value))}]"
    if is_api_object(value):
        return f"{value.kind} {key_of(value)}"
    try:
        return repr(value) if is_constant(value) else without_addresses(repr(value))
    except Exception:  # a faulty __repr__ is no failure of the rule
        return f"<{type(value).__qualname__} object>"


def without_addresses(text: str) -> str:
    """Return a ``repr`` without the parts that differ in each run."""
    return re.sub(r" at 0x\w+", "", text)


def is_api_object(value: object) -> bool:
    """Return whether a value is an object of the Kubernetes API."""
    kind = type(value)
    is_ours = attrs.has(kind) and kind.__module__.startswith("wavetank.model.")
    return is_ours and hasattr(value, "metadata") and hasattr(value, "kind")
