"""Former names of parameters and fields, which keep working as keyword arguments."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import Any, TypeVar

import attrs

from wavetank.model.values import fields_repr

F = TypeVar("F", bound=Callable[..., Any])


def keyword_aliases(**parameters: str) -> Callable[[F], F]:
    """Let a function take ``alias=`` for each ``alias="parameter"``.

    If both keywords are given the alias wins, because ``evolve`` passes every field by its name.
    """

    def decorate(function: Any) -> Any:
        @wraps(function)
        def call(*arguments: Any, **keywords: Any) -> Any:
            if not keywords:
                return function(*arguments)
            for alias in parameters.keys() & keywords.keys():
                keywords[parameters[alias]] = keywords.pop(alias)
            return function(*arguments, **keywords)

        return call

    return decorate


def renamed_fields(cls: F) -> F:
    """Decorate an attrs class that has fields such as ``wishes = field(alias="max_operations")``.

    Such a field is stored under its released name, which digests, files, pickles and subclasses
    depend on. Its alias is the public name: the constructor's parameter, the label in ``repr``, and
    a property that the class defines. The class and its subclasses take either keyword.
    """
    base: Any = cls
    public = {each.name: each.alias for each in attrs.fields(base) if each.init}
    public = {name: alias for name, alias in public.items() if name != alias}

    def accept_both(kind: Any) -> None:
        fields = attrs.fields_dict(kind)
        # A subclass that declares the field again has a parameter of the stored name.
        pairs = (
            (alias, name) if fields[name].alias == name else (name, alias)
            for name, alias in public.items()
        )
        if "__init__" in vars(kind):
            kind.__init__ = keyword_aliases(**dict(pairs))(kind.__init__)

    accept_both(base)
    base.__attrs_init_subclass__ = classmethod(accept_both)
    base.__repr__ = vars(base).get("_short_repr", fields_repr)
    return cls
