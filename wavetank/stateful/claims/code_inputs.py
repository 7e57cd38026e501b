"""Watches what a user's function can read besides its arguments.

A value is *admitted* only if it is known to have no hidden state: constants, plain containers, the
model's values, a few pure libraries, and functions that reach nothing else. So a function that uses
a file, the real time, another cluster or an object of any other class is not admitted.
"""

from __future__ import annotations

import builtins
import dis
from collections.abc import Iterator, Mapping
from functools import lru_cache
from inspect import getattr_static
from itertools import chain
from re import Pattern
from types import BuiltinFunctionType, CellType, CodeType, FunctionType, ModuleType, NoneType
from typing import Any

from wavetank.invariants.visibility import with_nested_code
from wavetank.stateful.user_code.static_attributes import are_same_objects

MAX_WATCHED_VALUES = 5_000
"""Most values that are compared after each step."""

_CONSTANTS = (NoneType, bool, int, float, str, bytes, range, Pattern)
_PURE_BUILT_INS = tuple(
    getattr(builtins, name)
    for name in (
        *("abs", "all", "any", "bool", "dict", "divmod", "enumerate", "filter", "float"),
        *("frozenset", "getattr", "hasattr", "int", "isinstance", "iter", "len", "list", "map"),
        *("max", "min", "next", "range", "repr", "reversed", "round", "set", "sorted", "str"),
        *("sum", "tuple", "zip", "AssertionError", "Exception", "KeyError", "ValueError"),
    )
)
_PURE_MODULES = ("collections", "fnmatch", "itertools", "math", "re")
_IMPURE_OPERATIONS = ("IMPORT_NAME", "LOAD_BUILD_CLASS", "STORE_GLOBAL", "DELETE_GLOBAL")


class CodeInputs:
    """The variables and containers that the admitted values lead to."""

    def __init__(self) -> None:
        self._verdicts: dict[int, tuple[object, bool]] = {}
        self._variables: list[tuple[Mapping[str, object], str]] = []
        self._containers: list[object] = []
        self._contents: list[object] = []
        self._has_changed = False

    def admit(self, value: object) -> bool:
        """Watch all that a value leads to. Return False if that is not possible."""
        if id(value) not in self._verdicts:
            self.has_changed()  # the new contents must not hide an earlier change
            self._verdicts[id(value)] = value, self._walk(value)
            self._contents = self._read()
        return self._verdicts[id(value)][1] and len(self._contents) <= MAX_WATCHED_VALUES

    def admit_attribute(self, owner: object, name: str) -> bool:
        """Like :meth:`admit`, for whichever value an attribute of an object has."""
        self.has_changed()
        self._variables += ((vars(each), name) for each in (owner, *type(owner).__mro__))
        self._contents = self._read()
        return self.admit(getattr_static(owner, name, owner))

    def has_changed(self) -> bool:
        """Return whether anything has had another value at any call so far."""
        if not self._has_changed:
            self._has_changed = not are_same_objects(self._read(), self._contents)
        return self._has_changed

    def _read(self) -> list[object]:
        contents = [space.get(name, self) for space, name in self._variables]
        for each in self._containers:
            contents += (*_items_of(each), self)  # the marker shows if an item moves to the next
        return contents

    def _walk(self, root: object) -> bool:
        seen: dict[int, object] = {}
        pending = [root]
        while pending:
            value = pending.pop()
            if id(value) in seen or _is_pure(value):
                continue
            seen[id(value)] = value
            if type(value) is FunctionType:
                pending += self._inputs_of(value)
            elif type(value) in (tuple, frozenset):
                pending += _items_of(value)
            elif type(value) in (dict, list, set, CellType):
                self._containers.append(value)
                pending += _items_of(value)
            else:
                return False
        return True

    def _inputs_of(self, function: FunctionType) -> Iterator[object]:
        """Yield what a function can read. ``self`` stands for something unknown."""
        space = function.__globals__
        operations = _operations_of(function.__code__)
        names = {name for _, name in operations}
        if space.get("__name__", "").partition(".")[0] == "wavetank":
            yield self
        yield from (function.__defaults__, function.__kwdefaults__, *(function.__closure__ or ()))
        self._containers.append(vars(function))
        yield from (
            v for k, v in vars(function).items() if not k.startswith(("hypothesis", "wavetank"))
        )
        for operation, name in operations:
            if operation in _IMPURE_OPERATIONS or name.startswith("__"):
                yield self
            elif operation == "LOAD_GLOBAL" and not name.startswith("@"):  # those are pytest's
                self._variables.append((space, name))
                value = space.get(name, vars(builtins).get(name, self))
                if isinstance(value, ModuleType) and value.__name__ in ("pytest", "wavetank"):
                    yield from (getattr(value, each) for each in names.intersection(dir(value)))
                else:
                    yield value


@lru_cache(maxsize=256)
def _operations_of(code: CodeType) -> frozenset[tuple[str, str]]:
    """Return each kind of operation in some code, with the global or attribute that it names."""
    return frozenset(
        (each.opname, each.argval if each.opcode in dis.hasname else "")
        for nested in with_nested_code(code)
        for each in dis.get_instructions(nested)
    )


def _items_of(container: Any) -> tuple[object, ...]:
    if type(container) is CellType:
        return () if container == CellType() else (container.cell_contents,)
    return tuple(chain(container, container.values()) if type(container) is dict else container)


def _is_pure(value: object) -> bool:
    """Return whether a value can neither change, nor read anything that can."""
    if type(value) in _CONSTANTS or any(value is each for each in _PURE_BUILT_INS):
        return True
    if type(value) is ModuleType:
        return value.__name__ in _PURE_MODULES
    if type(value) is BuiltinFunctionType:
        return type(value.__self__) is ModuleType and _is_pure(value.__self__)
    if type(value) is FunctionType:
        module = value.__globals__.get("__name__", "")
    else:
        module = value.__module__ if isinstance(value, type) else ""
    if "_pytest.outcomes" in (module, type(value).__module__):  # such as pytest.fail
        return True
    return module in _PURE_MODULES or module.startswith("wavetank.model.")
