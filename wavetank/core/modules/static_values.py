"""Inspects the user's values without running any of their code.

``isinstance`` reads ``__class__``, which a proxy computes. ``inspect.getattr_static`` runs a
metaclass's ``__getattribute__``, and raises for a subclass of asyncio's ``Task``.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from types import FunctionType, GetSetDescriptorType, MemberDescriptorType
from typing import Any

_CLASS_FIELDS = vars(type)


def is_instance(value: object, kind: Any) -> bool:
    """Like ``isinstance`` for a built-in class, but the value cannot pose as another."""
    return issubclass(type(value), kind)


def classes_of(value: object) -> tuple[type, ...]:
    """Return the class of a value and its bases."""
    return _bases_of(type(value))


def static_attribute(owner: object, name: str, default: Any = None) -> Any:
    """Return an attribute as it is stored. A property or a method is not bound."""
    return next((each[name] for each in _namespaces_of(owner) if name in each), default)


def module_of_class(cls: type) -> str:
    """Return the name of the module that defines a class, or ""."""
    with suppress(AttributeError):
        if type(name := _CLASS_FIELDS["__module__"].__get__(cls)) is str:
            return name
    return ""


def is_annotation_function(function: FunctionType) -> bool:
    """Return whether Python has made it for deferred annotations.

    It is no part of the program, and its closure holds the namespace of the enclosing class.
    """
    return function.__code__.co_name == "__annotate__"


def _bases_of(cls: object) -> tuple[type, ...]:
    bases: tuple[type, ...] = _CLASS_FIELDS["__mro__"].__get__(cls)
    return bases


def _namespaces_of(owner: object) -> Iterator[Mapping[str, Any]]:
    of_classes = list(map(_CLASS_FIELDS["__dict__"].__get__, classes_of(owner)))
    if is_instance(owner, type):
        yield from map(_CLASS_FIELDS["__dict__"].__get__, _bases_of(owner))
    else:
        yield _variables_of(owner, of_classes)
    yield from of_classes


def _variables_of(instance: object, of_classes: list[Mapping[str, Any]]) -> Mapping[str, Any]:
    for namespace in of_classes:
        getter: Any = namespace.get("__dict__")
        if is_instance(getter, GetSetDescriptorType | MemberDescriptorType):
            with suppress(TypeError, AttributeError):
                if type(variables := getter.__get__(instance)) is dict:
                    return variables
    return {}
