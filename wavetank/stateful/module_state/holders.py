"""Reads and writes the contents of mutable objects, without running the user's code."""

from __future__ import annotations

import ctypes
import gc
import sys
from collections import OrderedDict, deque
from collections.abc import Iterable, Iterator
from operator import is_
from types import FunctionType, GetSetDescriptorType, MemberDescriptorType, ModuleType
from typing import Any, ClassVar, NamedTuple, override

from wavetank.stateful.module_state.bodies import swap_bodies
from wavetank.stateful.module_state.references import module_of_class
from wavetank.stateful.module_state.referents import Referents

type Contents = dict[Any, Any] | tuple[Any, ...]

ABSENT = sentinel("ABSENT")
"""The value of a key that some contents lack."""

_RESERVED_NAMES = (
    *("__", "_abc_", "_value2member_map_"),
    *("_wavetank", "wavetank_", "_hypothesis", "_pytest", "@py"),
)
"""Python and the test's tools keep their own records in modules and classes under such names."""

_MANY_VARIABLES = 50


class Holder:
    """A mutable ``target``, and the ``contents`` that it had when it was last read.

    - ``is_busy``: it has changed before, or the garbage collector cannot list its contents.
    - ``is_writable``: its contents can be restored.
    - ``is_separable``: each client can have its own.
    """

    __slots__ = ("__weakref__", "contents", "is_busy", "target")

    is_writable: ClassVar[bool] = True
    is_separable: ClassVar[bool] = True
    has_plain_values: ClassVar[bool] = False

    def __init__(self, target: Any) -> None:
        self.target = target
        self.contents = self.read()
        self.is_busy = self.has_plain_values

    def read(self) -> Contents:
        """Return the target's present contents."""
        return ()

    def write(self, contents: Any) -> None:
        """Replace the target's contents."""

    def containers(self) -> tuple[object, ...]:
        """Return the objects whose referents change with the target's contents."""
        return (self.target,)

    def members(self) -> Iterable[object]:
        """Return the objects that the target holds."""
        return self.contents.values() if isinstance(self.contents, dict) else self.contents

    def update(self) -> Contents | None:
        """Read the target again. Return the previous contents if they differ."""
        previous = self.contents
        present = self.read()
        if present == previous if self.has_plain_values else _are_same(previous, present):
            return None
        self.contents = present
        self.is_busy = True
        return previous

    def with_change(self, saved: Any, previous: Any) -> Contents:
        """Return ``saved`` contents with the change from the ``previous`` to the present ones."""
        if self.has_plain_values:
            return self.contents
        if isinstance(self.contents, dict):
            merged = saved | changed_items(previous, self.contents)
            return {key: value for key, value in merged.items() if value is not ABSENT}
        before = set(map(id, previous))
        removed = before - set(map(id, self.contents))
        kept = (each for each in saved if id(each) not in removed)
        if _are_same(self.contents[: len(previous)], previous):
            return (*saved, *self.contents[len(previous) :])
        return (*kept, *(each for each in self.contents if id(each) not in before))


def _are_same(first: Any, second: Any) -> bool:
    if len(first) != len(second) or not all(map(is_, first, second, strict=False)):
        return False
    return not isinstance(first, dict) or all(
        map(is_, first.values(), second.values(), strict=False)
    )


def changed_items(before: dict[Any, Any], after: dict[Any, Any]) -> dict[Any, Any]:
    """Return the new value of each key that differs. That of a deleted one is ``ABSENT``."""
    changed = {key: value for key, value in after.items() if before.get(key, ABSENT) is not value}
    return changed | dict.fromkeys(before.keys() - after.keys(), ABSENT)


class IterableHolder(Holder):
    """A collection whose iterators depend on its layout in memory. ``base`` is its C type."""

    __slots__ = ()

    base: ClassVar[type]

    def take_body(self) -> object | None:
        """Empty the target, and return a collection with its former memory, if that is possible."""
        spare = self._new_empty()
        self.put_body(spare)
        return spare

    def _new_empty(self) -> object:
        return self.base()

    def put_body(self, body: object) -> None:
        """Undo :meth:`take_body`."""
        swap_bodies(self.target, body, self.base)


class DictHolder(IterableHolder):
    """A ``dict``."""

    __slots__ = ()
    base = dict

    @override
    def read(self) -> Contents:
        return dict(dict.items(self.target))

    @override
    def write(self, contents: Any) -> None:
        dict.clear(self.target)
        dict.update(self.target, contents)

    def take_body(self) -> object | None:
        """Refuse an instance's ``__dict__``, whose last word points to values kept elsewhere."""
        last = id(self.target) + dict.__basicsize__ - ctypes.sizeof(ctypes.c_void_p)
        return None if ctypes.c_void_p.from_address(last).value else super().take_body()


class OrderedDictHolder(IterableHolder):
    """An ``OrderedDict``, which keeps its order apart from the ``dict`` that it extends."""

    __slots__ = ()
    base = OrderedDict

    @override
    def read(self) -> Contents:
        keys = OrderedDict.__iter__(self.target)
        return {key: dict.__getitem__(self.target, key) for key in keys}

    @override
    def write(self, contents: Any) -> None:
        OrderedDict.clear(self.target)
        for key, value in contents.items():
            OrderedDict.__setitem__(self.target, key, value)


class ListHolder(Holder):
    """A ``list``."""

    __slots__ = ()

    @override
    def read(self) -> Contents:
        return tuple(list.__iter__(self.target))

    @override
    def write(self, contents: Any) -> None:
        list.__setitem__(self.target, slice(None), contents)


class DequeHolder(IterableHolder):
    """A ``deque``."""

    __slots__ = ()
    base = deque

    @override
    def read(self) -> Contents:
        return tuple(deque.__iter__(self.target))

    @override
    def write(self, contents: Any) -> None:
        deque.clear(self.target)
        deque.extend(self.target, contents)

    def _new_empty(self) -> object:
        return deque(maxlen=self.target.maxlen)


class SetHolder(IterableHolder):
    """A ``set``. Its order depends on that of the insertions, so its contents keep theirs."""

    __slots__ = ("_written",)
    base = set

    def __init__(self, target: Any) -> None:
        self._written: tuple[Contents, Contents] = (), ()
        super().__init__(target)

    def read(self) -> Contents:
        """Return the set's items, in the order of the last write if they have not changed."""
        items = tuple(set.__iter__(self.target))
        written, resulting = self._written
        return written if _are_same(items, resulting) else items

    @override
    def write(self, contents: Any) -> None:
        set.clear(self.target)
        set.update(self.target, contents)
        self._written = contents, tuple(set.__iter__(self.target))


class AttributeHolder(Holder):
    """The attributes of an instance, in its ``__dict__`` and in its slots."""

    __slots__ = ("_known_layout",)

    def _dict(self) -> dict[str, Any]:
        descriptor = self._layout().of_dict
        attributes: dict[str, Any] = {} if descriptor is None else descriptor.__get__(self.target)
        return attributes

    def _layout(self) -> _Layout:
        # Finding the layout takes longer than reading the attributes.
        layout = getattr(self, "_known_layout", None)
        if layout is None or layout.cls is not type(self.target):
            layout = self._known_layout = _layout_of(type(self.target))
        return layout

    def read(self) -> Contents:
        """Return the instance's attributes by name, and its slots by their descriptors."""
        contents: dict[Any, Any] = dict(self._dict())
        for slot in self._layout().slots:
            try:  # noqa: SIM105  (`suppress` would double the time of a look)
                contents[slot] = slot.__get__(self.target)
            except AttributeError:
                pass
        return contents

    def write(self, contents: Any) -> None:
        """Assign only the attributes that differ, since a real thread may be reading the others."""
        present = self.read()
        assert isinstance(present, dict)
        for name, value in changed_items(present, contents).items():
            self._assign(name, value)

    def _assign(self, name: Any, value: object) -> None:
        if type(name) is MemberDescriptorType and value is ABSENT:
            name.__delete__(self.target)
        elif type(name) is MemberDescriptorType:
            name.__set__(self.target, value)
        elif value is ABSENT:
            del self._dict()[name]
        else:
            self._dict()[name] = value

    def containers(self) -> tuple[object, ...]:
        """Return the instance too, since it holds the values of its ``__dict__`` itself."""
        return self.target, self._dict()


class _Layout(NamedTuple):
    """The descriptors of the ``__dict__`` and of the ``slots`` that a class gives its instances."""

    cls: type
    of_dict: Any
    slots: list[Any]


def _layout_of(cls: type) -> _Layout:
    # A proxy may define `__dict__` as a property, which is skipped here.
    namespaces = [vars(each) for each in cls.__mro__]
    descriptors = (each.get("__dict__") for each in namespaces)
    native = (e for e in descriptors if type(e) in (GetSetDescriptorType, MemberDescriptorType))
    slotted = (each for each in namespaces if "__slots__" in each)
    slots = [e for each in slotted for e in each.values() if type(e) is MemberDescriptorType]
    return _Layout(cls, next(native, None), slots)


class VariableHolder(AttributeHolder):
    """The variables of a module or a function."""

    __slots__ = ("_values",)

    def __init__(self, target: Any) -> None:
        super().__init__(target)
        self._values = Referents()

    def update(self) -> Contents | None:
        """Compare many variables in bulk first. A library's module may have a thousand."""
        is_large = self.is_busy and len(self.contents) >= _MANY_VARIABLES
        if not is_large:
            self._values.clear()
        elif not self._values.update(self.containers()):
            return None
        was_busy = self.is_busy
        previous = super().update()
        if isinstance(previous, dict) and not was_busy:
            assert isinstance(self.contents, dict)
            changes = changed_items(previous, self.contents).items()
            self.is_busy = any(n in previous or not self._is_set_once(n, e) for n, e in changes)
        return previous

    def _is_set_once(self, name: object, value: object) -> bool:
        """Return whether an import sets a new variable, or ``copy`` does, as a cache.

        A module with ``__getattr__`` imports the classes that it exports on demand.
        """
        if type(value) is ModuleType or name == "__slotnames__":
            return True
        is_lazy = type(self.target) is ModuleType and "__getattr__" in vars(self.target)
        return is_lazy and _is_imported_class(name, value, self.target)

    @override
    def read(self) -> Contents:
        return dict(self._dict())

    def variables(self) -> Iterator[tuple[str, object]]:
        """Yield the variables that belong to the program."""
        assert isinstance(self.contents, dict)
        items = self.contents.items()
        return (
            each for each in items if type(each[1]) is FunctionType or not _is_reserved(each[0])
        )

    @override
    def members(self) -> Iterable[object]:
        return (value for _, value in self.variables())

    def _assign(self, name: Any, value: object) -> None:
        # A module that has been imported stays so, and Python binds its name only once.
        is_import = value is ABSENT and self._is_set_once(name, self._dict()[name])
        if not (is_import or _is_reserved(name)):
            super()._assign(name, value)


class ClassHolder(VariableHolder):
    """The attributes of a class."""

    __slots__ = ()

    def _dict(self) -> dict[str, Any]:
        proxy = vars(type)["__dict__"].__get__(self.target)
        attributes: dict[str, Any] = gc.get_referents(proxy)[0]
        return attributes

    def _assign(self, name: Any, value: object) -> None:
        if _is_reserved(name):
            return
        if value is ABSENT:
            type.__delattr__(self.target, name)
        else:
            type.__setattr__(self.target, name, value)

    @override
    def containers(self) -> tuple[object, ...]:
        return (self._dict(),)


def _is_imported_class(name: object, value: Any, importer: ModuleType) -> bool:
    """Return whether a value is a class that another module defines under this name."""
    if not issubclass(type(value), type):
        return False
    home = sys.modules.get(module_of_class(value))
    return home is not importer and type(home) is ModuleType and vars(home).get(str(name)) is value


def _is_reserved(name: object) -> bool:
    # A private name such as `__count` is the program's.
    if not isinstance(name, str) or not name.startswith(_RESERVED_NAMES):
        return False
    return name.endswith("__") or not name.startswith("__")


class CellHolder(Holder):
    """A variable of a closure, as in a decorator."""

    __slots__ = ()

    @override
    def read(self) -> Contents:
        return tuple(gc.get_referents(self.target))

    @override
    def write(self, contents: Any) -> None:
        if contents:
            self.target.cell_contents = contents[0]
        else:
            del self.target.cell_contents
