"""Finds the mutable objects that the variables of modules lead to."""

from __future__ import annotations

import asyncio
import gc
import sys
import threading
from _thread import LockType, RLock
from collections import OrderedDict, deque
from collections.abc import Callable, Container, Iterable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from io import IOBase
from itertools import count
from queue import SimpleQueue
from random import Random, SystemRandom
from types import (
    BuiltinFunctionType,
    CellType,
    FunctionType,
    MappingProxyType,
    MethodType,
    MethodWrapperType,
    ModuleType,
)
from typing import Any, NamedTuple
from weakref import WeakValueDictionary

from wavetank.core.modules.frames import outer_frames
from wavetank.core.modules.static_values import is_annotation_function
from wavetank.stateful.module_state.holders import (
    AttributeHolder,
    CellHolder,
    ClassHolder,
    DequeHolder,
    DictHolder,
    Holder,
    ListHolder,
    OrderedDictHolder,
    SetHolder,
    VariableHolder,
)
from wavetank.stateful.module_state.native_holders import (
    CACHE_TYPE,
    BytesHolder,
    CacheHolder,
    CountHolder,
    IteratorHolder,
    LocalHolder,
    LockHolder,
    LoopHolder,
    PoolHolder,
    RandomHolder,
    SimpleQueueHolder,
)
from wavetank.stateful.module_state.references import (
    TOOLS,
    by_class,
    module_of_class,
    package_of_class,
)
from wavetank.stateful.user_code.call_sites import is_users_file

_PLAIN_MODULES = frozenset(
    (
        *("abc", "argparse", "asyncio.locks", "asyncio.mixins", "asyncio.queues", "collections"),
        *("collections.abc", "configparser", "contextlib", "queue", "sched", "threading", "types"),
        *("typing", "weakref", "_weakrefset"),
    )
)
"""The modules of the standard library whose instances are only data. A logger or a mock is not."""

_BUILT_IN_HOLDERS: dict[type, type[Holder]] = {
    OrderedDict: OrderedDictHolder,
    dict: DictHolder,
    list: ListHolder,
    set: SetHolder,
    deque: DequeHolder,
    **dict.fromkeys((LockType, RLock), LockHolder),
    bytearray: BytesHolder,
    CellType: CellHolder,
    CACHE_TYPE: CacheHolder,
    SimpleQueue: SimpleQueueHolder,
    ThreadPoolExecutor: PoolHolder,
    asyncio.BaseEventLoop: LoopHolder,
    Random: RandomHolder,
}

_WRAPPERS = (
    *(tuple, frozenset, MappingProxyType, MethodType, BuiltinFunctionType, MethodWrapperType),
    *(frozendict, partial, property, classmethod, staticmethod),
)
"""The classes whose instances never change, but may lead to objects that do."""

_IMMUTABLE_TYPE = 1 << 8

_holders: WeakValueDictionary[tuple[int, type], Holder] = WeakValueDictionary()
"""An object has the same holder in all packages that lead to it."""


class Variable(NamedTuple):
    """The variable of a ``module``, or of a class there, through which an object was found.

    ``unit`` is the outermost object of a library on the way, such as a client. Its parts depend on
    each other.
    """

    module: str
    owner: str
    name: str
    is_users: bool
    unit: Any = None

    def __str__(self) -> str:
        return f"{self.owner}.{self.name}"


type Found = dict[Holder, Variable]


def holder_of(kind: type[Holder], target: object) -> Holder:
    """Return the holder of this kind for an object."""
    if (holder := _holders.get((id(target), kind))) is None:
        holder = _holders[id(target), kind] = kind(target)
    return holder


def known_holder(kind: type[Holder], target: object) -> Holder | None:
    """Like :func:`holder_of`, but return None for an object that no search has found."""
    return _holders.get((id(target), kind))


@by_class
def _holder_kinds(cls: type) -> tuple[type[Holder], ...]:
    """Return what holds the state of an instance. There is nothing for an opaque one."""
    kinds = [kind for base, kind in _BUILT_IN_HOLDERS.items() if issubclass(cls, base)][:1]
    if issubclass(cls, SystemRandom):
        return ()
    if module_of_class(cls) == "multiprocessing.pool" and cls.__name__ == "ThreadPool":
        return (PoolHolder,)
    is_python_class = not cls.__flags__ & _IMMUTABLE_TYPE or cls.__name__ == "SimpleNamespace"
    if is_python_class and all(map(_is_plain, cls.__mro__)):
        return (*kinds, AttributeHolder)
    is_iterator = hasattr(cls, "__next__") and not is_python_class and not issubclass(cls, IOBase)
    return (IteratorHolder,) if is_iterator else tuple(kinds)


def _is_plain(cls: type) -> bool:
    package = package_of_class(cls)
    if package in TOOLS or cls is threading.Thread:
        return False
    if package in sys.stdlib_module_names:
        return module_of_class(cls) in _PLAIN_MODULES or cls in (object, dict, list, set, tuple)
    return not cls.__flags__ & _IMMUTABLE_TYPE


@by_class
def is_users_class(cls: type) -> bool:
    """Return whether a class is defined in the user's files."""
    module = sys.modules.get(module_of_class(cls))
    file = vars(module).get("__file__") if type(module) is ModuleType else None
    return isinstance(file, str) and is_users_file(file)


@by_class
def _may_lead_to_state(cls: type) -> bool:
    leading = (*_WRAPPERS, threading.local, threading.Thread)
    return bool(_holder_kinds(cls)) or issubclass(cls, leading)


class Discovery:
    """One search, which adds to ``found``. It leaves out the objects with ``foreign`` identities.

    ``owns_module`` says whose classes it looks into. ``enters`` is asked about each unit. It ends
    at the ``known`` holders.
    """

    def __init__(
        self,
        found: Found,
        foreign: Container[int],
        owns_module: Callable[[str], bool],
        enters: Callable[[object, Variable], bool] = lambda unit, variable: True,
        known: Container[Holder] = (),
    ) -> None:
        self._known = known
        self._found = found
        self._foreign = foreign
        self._owns_module = owns_module
        self._enters = enters
        self._seen: dict[int, object] = {}
        self._pending: list[tuple[Any, Variable]] = []
        frames = outer_frames(sys._getframe())
        self._running = {(each.f_code.co_filename, each.f_code.co_qualname) for each in frames}

    def search_module(self, module: ModuleType, name: str, *, is_users: bool) -> None:
        """Add a module, and what it leads to."""
        self._add(VariableHolder, module, Variable(name, name.rpartition(".")[2], "", is_users))
        self._search()

    def search_members(self, holder: Holder, variable: Variable) -> None:
        """Add what a known holder leads to by now."""
        self._add_members(holder, variable)
        self._search()

    def _search(self) -> None:
        while self._pending:
            value, variable = self._pending.pop()
            if id(value) not in self._seen and id(value) not in self._foreign:
                self._seen[id(value)] = value
                self._visit(value, variable)

    def _visit(self, value: Any, variable: Variable) -> None:
        cls = type(value)
        if issubclass(cls, type):
            in_class = variable._replace(owner=value.__name__, name="", unit=None)
            self._add(ClassHolder, value, in_class)
        elif cls is FunctionType:
            self._visit_function(value, variable)
        elif issubclass(cls, _WRAPPERS):
            self._follow(gc.get_referents(value), variable)
        elif issubclass(cls, threading.local):
            self._add(LocalHolder, value, variable)
        elif cls is count and CountHolder.fits(value):
            self._add(CountHolder, value, variable)
        else:
            self._visit_instance(value, variable)

    def _visit_instance(self, value: object, variable: Variable) -> None:
        kinds = _holder_kinds(type(value))
        is_unit = not kinds or (AttributeHolder in kinds and not is_users_class(type(value)))
        if is_unit and variable.unit is None:
            if not self._enters(value, variable):
                return
            variable = variable._replace(unit=value)
        for kind in kinds:
            self._add(kind, value, variable)
        if CacheHolder in kinds:
            self._follow([vars(value).get("__wrapped__")], variable)

    def _visit_function(self, function: FunctionType, variable: Variable) -> None:
        self._add(VariableHolder, function, variable._replace(owner=function.__name__, name=""))
        followed = [vars(function).get("__wrapped__")]
        package = str(function.__globals__.get("__name__")).partition(".")[0]
        code = function.__code__
        outer = code.co_filename, code.co_qualname.partition(".<locals>")[0]
        # The closure of a function that the running test has defined has that test's variables.
        if package not in TOOLS and outer not in self._running:
            followed += function.__defaults__, function.__kwdefaults__, function.__closure__
        self._follow(followed, variable)

    def _add(self, kind: type[Holder], target: object, variable: Variable) -> None:
        holder = holder_of(kind, target)
        if holder not in self._found and holder not in self._known:
            self._found[holder] = variable
            self._add_members(holder, variable)

    def _add_members(self, holder: Holder, variable: Variable) -> None:
        if not isinstance(holder, VariableHolder):
            self._follow(holder.members(), variable)
            return
        for name, value in holder.variables():
            if self._is_followed(value, variable):
                self._pending.append((value, variable._replace(name=name, unit=None)))

    def _follow(self, values: Iterable[object], variable: Variable) -> None:
        self._pending += ((each, variable) for each in values if self._is_followed(each, variable))

    def _is_followed(self, value: Any, variable: Variable) -> bool:
        cls = type(value)
        if cls is FunctionType:
            return variable.is_users and not is_annotation_function(value)
        if issubclass(cls, type):
            is_mutable = not value.__flags__ & _IMMUTABLE_TYPE
            return is_mutable and self._owns_module(module_of_class(value))
        return _may_lead_to_state(cls)
