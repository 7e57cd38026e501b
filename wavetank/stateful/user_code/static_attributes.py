"""Reads attributes of the user's objects without running any of their code.

``getattr``, ``isinstance``, ``vars`` and even ``in`` can run ``__getattr__``, a property or a
method of a metaclass. A proxy then raises an error, connects, or imports a module.
``inspect.getattr_static`` hashes the class, and returns built-in descriptors unread.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from operator import is_
from types import BuiltinFunctionType, GetSetDescriptorType, MemberDescriptorType, MethodType
from typing import Any

_ABSENT = sentinel("_ABSENT")

_IMMUTABLE_TYPE_FLAG = 1 << 8


def _field(cls: type, name: str) -> Any:
    return vars(type)[name].__get__(cls)


def classes_of(cls: type) -> tuple[type, ...]:
    """Return the ``__mro__`` of a class."""
    return tuple(_field(cls, "__mro__"))


def members_of(cls: type) -> Mapping[str, Any]:
    """Return the ``vars`` of a class."""
    members: Mapping[str, Any] = _field(cls, "__dict__")
    return members


def is_native(cls: type) -> bool:
    """Return whether a class is written in C."""
    return bool(_field(cls, "__flags__") & _IMMUTABLE_TYPE_FLAG)


def _member(cls: type, name: str) -> Any:
    spaces = map(members_of, classes_of(cls))
    return next((each[name] for each in spaces if name in each), _ABSENT)


def has_member(cls: type, name: str) -> bool:
    """Return whether a class defines or inherits an attribute."""
    return _member(cls, name) is not _ABSENT


def _is_field(member: Any) -> bool:
    """Return whether a descriptor only reads memory. An extension's may be a proxy's."""
    if type(member) is MemberDescriptorType:
        return True
    if type(member) is not GetSetDescriptorType:
        return False
    owner = member.__objclass__
    return not is_native(owner) or _field(owner, "__module__") in sys.stdlib_module_names


def attribute_of(value: Any, name: str) -> Any:
    """Return what an object or its class stores under a name, or else None."""
    if type(value) is MethodType:
        return attribute_of(value.__func__, name)
    if type(value) is BuiltinFunctionType:
        return getattr(value, name, None)
    is_class = issubclass(type(value), type)
    member = _member(type if is_class else type(value), name)
    if _is_field(member):
        try:
            return member.__get__(value)
        except AttributeError, TypeError:  # it is unset, or was copied from another class
            return None
    if is_class:
        member = _member(value, name)
    elif name != "__dict__":
        member = variables_of(value).get(name, member)
    return None if member is _ABSENT else member


def variables_of(value: object) -> dict[str, Any]:
    """Return the ``vars`` of an instance or a module, or else an empty dictionary."""
    variables = attribute_of(value, "__dict__")
    return variables if type(variables) is dict else {}


def are_same_objects(first: Sequence[object], second: Sequence[object]) -> bool:
    """Return whether two sequences have identical items. ``==`` would run the user's code."""
    return len(first) == len(second) and all(map(is_, first, second, strict=False))


def text_of(value: object, name: str) -> str:
    """Return an attribute such as ``__module__`` if it is a string, and else ""."""
    text = attribute_of(value, name)
    return text if type(text) is str else ""
