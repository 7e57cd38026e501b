"""Checks the value of an option against the option's declared type."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from inspect import isroutine
from pathlib import Path
from types import NoneType, UnionType
from typing import TYPE_CHECKING, Annotated, Any, Union, get_args, get_origin

from hypothesis.strategies import SearchStrategy

from wavetank.core.errors import BadInput
from wavetank.core.modules.imported_files import file_of_module
from wavetank.stateful.pass_warnings import PLAIN_TEST_ATTRIBUTE, is_plain_test, is_test_function
from wavetank.stateful.user_code.user_source import class_definition, defined_name, users_frame

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass

_TYPE_WORDS: dict[object, tuple[str, ...]] = {
    NoneType: ("None",),
    bool: ("True", "False"),
    int: ("a whole number",),
    float: ("a number",),
    str: ("a string",),
    Path: ("a path",),
    Callable: ("a function",),
    SearchStrategy: ("a strategy",),
    Sequence: ("a list",),
    Mapping: ("a dict",),
}


def check_option_type(machine: MachineClass, name: str, value: object, declared: Any) -> None:
    """Raise ``BadInput`` unless the value has the type. ``Annotated`` may add an example."""
    example = ""
    if get_origin(declared) is Annotated:
        declared, text = get_args(declared)
        example = f", as in {text}"
    if (mismatch := _describe_mismatch(value, declared, example)) is None:
        return
    problem = f"{describe_option(machine, name)}: {mismatch}"
    owner = _owner_of(machine, name)
    if is_test_function(owner) or is_plain_test(owner):  # the option is a keyword argument
        raise BadInput(problem)
    raise BadInput(f"{problem}; if you do not mean the option, rename your attribute")


def _owner_of(machine: MachineClass, name: str) -> type:
    return next(each for each in machine.__mro__ if name in vars(each))


def describe_option(machine: MachineClass, name: str) -> str:
    """Return an option's name for an error, after the line and the class that set it."""
    owner = _owner_of(machine, name)
    return f"{location_prefix(owner, name)}{owner.__name__}: {name}"


def location_prefix(owner: type, name: str) -> str:
    """Return where a class defines a member, as in ``test_web.py:12: ``, or "" if it is unknown."""
    if PLAIN_TEST_ATTRIBUTE in vars(owner):  # the option is an argument of ``tank_simulation``
        frame = users_frame()
        return f"{Path(frame.f_code.co_filename).name}:{frame.f_lineno}: "
    if (definition := class_definition(owner)) is None:
        return ""
    lines = [each.lineno for each in definition.body if defined_name(each) == name]
    file = Path(file_of_module(owner.__module__)).name
    return f"{file}:{max(lines, default=definition.lineno)}: "


def _describe_mismatch(value: object, declared: Any, example: str) -> str | None:
    """Return what was expected and what was found, or None if the value has the type."""
    for each in _alternatives(declared):
        kind = get_origin(each) or each
        if kind is Mapping and isinstance(value, Mapping):
            key_type, item_type = get_args(each)
            parts = [("a key", key, key_type) for key in value]
            parts += [(str(key), item, item_type) for key, item in value.items()]
        elif kind is Sequence and _is_list(value):
            assert isinstance(value, Collection)
            parts = [("an item", item, get_args(each)[0]) for item in value]
        elif _is_instance(value, each):
            return None
        else:
            continue
        for label, part, part_type in parts:
            if mismatch := _describe_mismatch(part, part_type, example):
                return f"{label}: {mismatch}"
        return None
    return f"expected {_describe_type(declared)}{example}, found {_describe_value(value)}"


def _alternatives(declared: Any) -> tuple[Any, ...]:
    return get_args(declared) if get_origin(declared) in (Union, UnionType) else (declared,)


def _is_list(value: object) -> bool:
    return isinstance(value, Collection) and not isinstance(value, str | bytes | Mapping)


def _is_instance(value: object, declared: Any) -> bool:
    # A Boolean is no number, a whole number is a number, and one item stands for a list of it.
    kind = get_origin(declared) or declared
    if kind is Any:
        return True
    if kind is Sequence:
        return any(_is_instance(value, each) for each in _alternatives(get_args(declared)[0]))
    if kind in (int, float):
        return isinstance(value, (int, kind)) and not isinstance(value, bool)
    return isinstance(value, kind)


def _describe_type(declared: Any) -> str:
    kinds = (get_origin(each) or each for each in _alternatives(declared))
    *others, last = (
        word for kind in kinds for word in _TYPE_WORDS.get(kind) or (f"a {kind.__name__}",)
    )
    return f"{', '.join(others)} or {last}" if others else last


def _describe_value(value: object) -> str:
    if isinstance(value, property):
        return "a property"
    return "a function" if isroutine(value) else f"{value!r:.60}"
