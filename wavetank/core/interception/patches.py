"""Changes attributes, built-in types and built-in functions, and undoes the changes.

Python has no API for the last two. As in time-machine, the change is made to CPython's own
structures.
"""

from __future__ import annotations

import ctypes
import gc
import sys
from collections import defaultdict
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from traceback import walk_stack
from types import BuiltinFunctionType, FrameType, ModuleType
from typing import Any, TypeAlias

_ABSENT = object()

_IMMUTABLE_TYPE = 1 << 8
"""``Py_TPFLAGS_IMMUTABLETYPE``."""

_TRAMPOLINES = {0x1: "PyObject_CallObject", 0x4: "PyObject_CallObject", 0x8: "PyObject_CallOneArg"}
"""For ``METH_VARARGS``, ``METH_NOARGS`` and ``METH_O``, a C function of that signature which calls
its ``self`` with the arguments.
"""

_type_modified = ctypes.PYFUNCTYPE(None, ctypes.py_object)(("PyType_Modified", ctypes.pythonapi))
_keep_forever = ctypes.PYFUNCTYPE(None, ctypes.py_object)(("Py_IncRef", ctypes.pythonapi))
_new_function = ctypes.PYFUNCTYPE(ctypes.py_object, *[ctypes.c_void_p] * 3)(
    ("PyCFunction_NewEx", ctypes.pythonapi)
)


class _MethodDefinition(ctypes.Structure):
    """``PyMethodDef``."""

    _fields_ = (
        ("name", ctypes.c_void_p),
        ("code", ctypes.c_void_p),
        ("flags", ctypes.c_int),
        ("doc", ctypes.c_void_p),
    )


class _Binding(ctypes.Structure):
    """The first two fields of a ``PyCFunctionObject``."""

    _fields_ = (("definition", ctypes.c_void_p), ("receiver", ctypes.c_void_p))


class _Type(ctypes.Structure):
    """``PyTypeObject``, with two of its slots. Every field before them takes one word."""

    _fields_ = (
        ("_before_init", ctypes.c_void_p * 37),
        ("init", ctypes.c_void_p),
        ("_before_vectorcall", ctypes.c_void_p * 12),
        ("vectorcall", ctypes.c_void_p),
    )


class _Initialized:
    """Its slot ``init`` has the C function that looks up ``__init__``, and calls it."""

    def __init__(self) -> None:
        pass


class _Receiver(ModuleType):
    """The ``self`` of a redirected function. As a module, it keeps the function's name."""


class BuiltInFunction:
    """A function of a module that is written in C. ``real`` is a copy, which no patch changes."""

    def __init__(self, function: Callable[..., Any]) -> None:
        self._slot = (_Binding * 1).from_address(id(function) + object.__basicsize__)
        self._original = _Binding.from_buffer_copy(self._slot)
        self.real = _new_function(self._original.definition, self._original.receiver, None)
        original = _MethodDefinition.from_address(self._original.definition)
        self._definition = _MethodDefinition.from_buffer_copy(original)
        trampoline = getattr(ctypes.pythonapi, _TRAMPOLINES[original.flags])
        self._definition.code = ctypes.cast(trampoline, ctypes.c_void_p)
        self._receiver_class: Any = type("Receiver", (_Receiver,), {})
        receiver = self._receiver_class(function.__module__)
        _keep_forever(receiver)
        self._redirected = _Binding(ctypes.addressof(self._definition), id(receiver))

    def redirect(self, replacement: Callable[..., Any]) -> None:
        """Make the function call the replacement. No other thread sees half of the change."""
        self._receiver_class.__call__ = staticmethod(replacement)
        self._slot[0] = self._redirected

    def restore(self) -> None:
        """Make it do its own work again."""
        self._slot[0] = self._original


_Replacements: TypeAlias = dict[str, Callable[..., Any]]

_replacements: defaultdict[object, list[_Replacements]] = defaultdict(list)
"""The present replacements of each owner's functions. The newest are last."""


def _stand_in(real: Any, name: str, own: _Replacements, present: list[_Replacements]) -> Any:
    def stand_in(*arguments: Any, **options: Any) -> Any:
        __tracebackhide__ = True
        if name in own:
            return own[name](real, *arguments, **options)
        return _with_replacements(real, name, present)(*arguments, **options)

    stand_in.__name__ = name
    vars(stand_in)["__wrapped__"] = real
    is_unbound = isinstance(real, BuiltinFunctionType)  # also as the attribute of a class
    return staticmethod(stand_in) if is_unbound else stand_in


def _with_replacements(function: Any, name: str, present: list[_Replacements]) -> Any:
    for each in tuple(present):
        if replacement := each.get(name):
            function = partial(replacement, function)
    return function


def _withdraw(own: _Replacements, present: list[_Replacements]) -> None:
    own.clear()
    present[:] = filter(None, present)


def _restore(owner: Any, stand_ins: dict[str, Any], earlier: dict[str, Any]) -> None:
    """Someone who has changed a function since, as a plugin of pytest may, is in charge of it."""
    present = vars(owner)
    _assign_all(owner, {e: earlier[e] for e in stand_ins if present.get(e) is stand_ins[e]})


def _is_mock(value: object) -> bool:
    return hasattr(value, "assert_called")


class Patches(ExitStack):
    """Undoes its changes when it is closed."""

    def set(self, owner: Any, **values: Any) -> None:
        """Set attributes of a module, a class, a built-in type or another object.

        For a function that a program could keep, use :meth:`replace`.
        """
        present = vars(owner)
        self.callback(_assign_all, owner, {name: present.get(name, _ABSENT) for name in values})
        _assign_all(owner, values)

    def replace(self, owner: Any, **replacements: Callable[..., Any]) -> None:
        """Replace functions of a module or methods of a class, if it has them.

        A replacement gets the function that it has replaced, and then the caller's arguments.

        A program can keep what it finds under the name, as with ``from select import select`` or a
        bound method. Once this patch is undone, that calls the replacements which are present at
        the time of the call, and the replaced function if there is none. A mock is left as it is.
        """
        if _is_mock(owner):
            return
        present = _replacements[owner]
        attributes = vars(owner)
        own: _Replacements = {}
        stand_ins = {}
        earlier = {}
        for name, replacement in replacements.items():
            real = getattr(owner, name, None)
            if real and not _is_mock(real):
                own[name] = replacement
                stand_ins[name] = _stand_in(real, name, own, present)
                earlier[name] = attributes.get(name, _ABSENT)
        self.callback(_withdraw, own, present)
        self.callback(_restore, owner, stand_ins, earlier)
        present.append(own)
        _assign_all(owner, stand_ins)

    def call_before(self, owner: Any, name: str, notice: Callable[..., object]) -> None:
        """Call ``notice`` before each call of a function, with its caller's frame and arguments."""

        def call(real: Any, /, *arguments: Any, **options: Any) -> Any:
            __tracebackhide__ = True
            notice(calling_frame(), *arguments, **options)
            return real(*arguments, **options)

        self.replace(owner, **{name: call})

    def set_initializer(self, owner: type, initialize: Callable[..., None]) -> None:
        """Replace the ``__init__`` of a built-in type."""
        self.set(owner, __init__=initialize)
        slots = _Type.from_address(id(owner))
        self.callback(setattr, slots, "init", slots.init)
        self.callback(setattr, slots, "vectorcall", slots.vectorcall)
        slots.init = _Type.from_address(id(_Initialized)).init
        slots.vectorcall = None

    def redirect(self, function: BuiltInFunction, replacement: Callable[..., Any]) -> None:
        """Replace a built-in function under all its names."""
        self.callback(function.restore)
        function.redirect(replacement)


def calling_frame() -> FrameType:
    """In a replacement, return the frame that has called the function, past other replacements."""
    frame = sys._getframe(1)
    for outer, _ in walk_stack(frame.f_back or frame):
        if outer.f_globals.get("__package__") != __package__:
            return outer
    return frame


def _assign_all(owner: Any, values: dict[str, Any]) -> None:
    if isinstance(owner, type) and owner.__flags__ & _IMMUTABLE_TYPE:
        (attributes,) = gc.get_referents(vars(owner))
        previous = dict(attributes)  # the type's caches refer to these without keeping them alive
        for name, value in values.items():
            if value is _ABSENT:
                attributes.pop(name, None)
            else:
                attributes[name] = value
        _type_modified(owner)
        del previous
        return
    for name, value in values.items():
        if value is not _ABSENT:
            setattr(owner, name, value)
        elif name in vars(owner):
            delattr(owner, name)
