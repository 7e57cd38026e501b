"""Finds the members of a machine's mixins that another base class hides.

In ``class Lock(EtcdMachine, LockRules)``, Python finds wavetank's ``claim`` first, so a rule of
that name in ``LockRules`` would never run. A member is not hidden if a subclass of its own class
overrides it, if ``super()`` leads to it, or if the machine's code names it with its class.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from inspect import getattr_static, isfunction, unwrap
from typing import TYPE_CHECKING, Any

from wavetank.core.errors import BadInput
from wavetank.stateful.claims.claims import Claim, claims_in
from wavetank.stateful.options.mistakes import is_rule_or_invariant, option_names
from wavetank.stateful.options.option_types import location_prefix
from wavetank.stateful.user_code.user_source import (
    class_definition,
    function_at,
    is_library_class,
    last_name,
)

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass

_HOOKS = ("__init__", "teardown")
"""The methods that each class may have, and passes on with ``super()``."""

_ADDRESSES = ("api_url", "kubeconfig", "etcd_url")
"""The machine's attributes that return those of a later mixin (``read_address``)."""


def reject_hidden_members(machine: MachineClass) -> None:
    """Raise ``BadInput``, with a line for each member of a mixin that can have no effect."""
    if problems := list(_describe_hidden_members(machine)):
        raise BadInput("\n".join(problems))


def _describe_hidden_members(machine: MachineClass) -> Iterator[str]:
    for mixin in machine.__mro__[1:]:
        if is_library_class(mixin):
            continue
        for name in vars(mixin):
            hider = _hider_of(machine, mixin, name)
            if hider is None or not _is_lost(machine, mixin, name, hider):
                continue
            yield (
                f"{location_prefix(mixin, name)}{mixin.__name__}.{name} has no effect in "
                f"{machine.__name__}, because {_known_name(machine, hider)}.{name} hides it; "
                f"{_advice(machine, mixin, name, hider)}"
            )


def _hider_of(machine: type, mixin: type, name: str) -> type | None:
    """Return the class at which calls of a name end before the mixin, unless it is overridden."""
    earlier = machine.__mro__[: machine.__mro__.index(mixin)]
    ends = [each for each in earlier if name in vars(each) and not _passes_on(each, name)]
    is_overridden = any(mixin in each.__mro__ for each in ends)
    return ends[0] if ends and not is_overridden else None


def _passes_on(cls: type, name: str) -> bool:
    """Return whether a class's member calls the next one of its name."""
    if name == "__init__" and not is_library_class(cls):
        return True  # a machine does not start otherwise
    code = getattr(_function_of(vars(cls)[name]), "__code__", None)
    return code is not None and {"super", name} <= set(code.co_names)


def _function_of(member: object) -> Any:
    """Return the function behind a method or a property, or None for any other member."""
    if isinstance(member, property):
        member = member.fget
    elif isinstance(member, classmethod | staticmethod):
        member = member.__func__
    return unwrap(member) if isfunction(member) else None


def _is_lost(machine: MachineClass, mixin: type, name: str, hider: type) -> bool:
    """Return whether the machine would behave differently if ``hider`` lacked the member."""
    member = vars(mixin)[name]
    if _is_bookkeeping(name, member) or not _is_clash(machine, mixin, name, hider):
        return False
    if _is_same(member, vars(hider)[name]) or _is_named_with_class(machine, mixin, name):
        return False
    if _is_check(name, member):
        is_claim = isinstance(member, Claim)  # ``install_claims`` puts it before wavetank's members
        return not (is_claim and is_library_class(hider))
    if member is None:  # unless it is a value or turns a rule off, it only declares the name
        return name in option_names(machine) or is_rule_or_invariant(vars(hider)[name])
    if name == "__init__" and _has_only_defaults(mixin):
        return False
    return name not in _ADDRESSES and not _is_stub(member)


def _is_bookkeeping(name: str, member: object) -> bool:
    # Python, Hypothesis and wavetank store private attributes on each class.
    if name.startswith("__"):
        return name not in _HOOKS
    is_stored = name.startswith(("_wavetank", "_hypothesis")) or name == "_test_case"
    return is_stored and not is_rule_or_invariant(member)


def _is_clash(machine: MachineClass, mixin: type, name: str, hider: type) -> bool:
    """Return whether the class ``hider`` hides a member of a ``mixin`` by mistake.

    Among the user's own classes, the order of the bases is a way to choose a helper or a value.
    It is also a way to override a member of a base machine, and to turn a check off with None.
    """
    if is_library_class(hider):
        return True
    first, later = _listed_bases(machine, hider, mixin)
    if _is_machine(later):
        return False
    if name in _HOOKS or _is_check(name, vars(mixin)[name]):
        return vars(hider)[name] is not None
    return _is_machine(first) and name in option_names(machine)


def _listed_bases(machine: type, hider: type, mixin: type) -> tuple[type, type]:
    """Return the two bases in one ``class`` statement through which these classes come."""
    joined = next(e for e in reversed(machine.__mro__) if {hider, mixin} <= set(e.__mro__))
    first = next((each for each in joined.__bases__ if hider in each.__mro__), hider)
    later = next((each for each in joined.__bases__ if mixin in each.__mro__), mixin)
    return first, later


def _is_machine(cls: type) -> bool:
    return hasattr(cls, "_wavetank_kind")


def _is_check(name: str, member: object) -> bool:
    return is_rule_or_invariant(member) or any(claims_in(member, name))


def _is_same(member: object, other: object) -> bool:
    if isinstance(member, Claim) and isinstance(other, Claim):
        return member.identity == other.identity
    if isinstance(member, list | tuple) and isinstance(other, list | tuple):
        return len(member) == len(other) and all(map(_is_same, member, other, strict=True))
    return member is other or (type(member) is type(other) and (member == other) is True)


def _is_named_with_class(machine: type, mixin: type, name: str) -> bool:
    """Return whether the user's classes reach the member, as in ``LockRules.claim(self)``."""
    member = vars(mixin)[name]
    classes = {each.__name__: each for each in machine.__mro__}
    own = [each for each in machine.__mro__ if not is_library_class(each)]
    for node in (node for e in filter(None, map(class_definition, own)) for node in ast.walk(e)):
        match node:
            case ast.Attribute(owner, attr) if attr == name and last_name(owner) in classes:
                if getattr_static(classes[last_name(owner)], name, None) is member:
                    return True
            case ast.Call(ast.Attribute(ast.Name(alias), attr), [ast.Name("self"), *_]):
                if attr == name and name in _HOOKS and alias not in classes:  # a loop over bases
                    return True
            case ast.Attribute(ast.Call(ast.Name("super"), [after, _]), attr) if attr == name:
                skipped = classes.get(last_name(after), machine)
                if getattr(super(skipped, machine), name, None) is member:
                    return True
    return False


def _has_only_defaults(cls: type) -> bool:
    """Return whether a dataclass's generated ``__init__`` would only repeat class attributes."""
    if not is_dataclass(cls) or hasattr(cls, "__post_init__"):
        return False
    is_generated = _definition_of(vars(cls)["__init__"]) is None
    return is_generated and all(hasattr(cls, each.name) for each in fields(cls))


def _definition_of(member: object) -> ast.FunctionDef | None:
    code = getattr(_function_of(member), "__code__", None)
    return None if code is None else function_at(code.co_filename, code.co_firstlineno)


def _is_stub(member: object) -> bool:
    """Return whether a method only declares what the machine provides, as in a protocol."""
    is_from_typing = getattr(_function_of(member), "__module__", "") == "typing"
    if is_from_typing or getattr(member, "__isabstractmethod__", False):
        return True
    definition = _definition_of(member)
    return definition is not None and all(_does_nothing(e, definition) for e in definition.body)


def _does_nothing(statement: ast.stmt, method: ast.FunctionDef) -> bool:
    match statement:
        case ast.Pass() | ast.Expr(ast.Constant()):
            return True
        case ast.Raise(ast.Call(error) | error):
            return error is not None and last_name(error) == "NotImplementedError"
        case ast.Expr(ast.Call(ast.Attribute(ast.Call(ast.Name("super")), name))):
            return name == method.name
    return False


def _known_name(machine: type, hider: type) -> str:
    """Return the name of ``hider`` if it is the user's, or else of the built-in machine with it."""
    heirs = (each for each in machine.__mro__ if is_library_class(each) and hider in each.__mro__)
    return next(heirs, hider).__name__


def _advice(machine: MachineClass, mixin: type, name: str, hider: type) -> str:
    first, later = _listed_bases(machine, hider, mixin)
    move = f"list {later.__name__} before {first.__name__} in the bases"
    if name in _HOOKS and _is_machine(first):
        return f"{move}, and call super().{name}() in {mixin.__name__}.{name}"
    if name in _HOOKS:
        return f"call super().{name}() in {hider.__name__}.{name}"
    if name in option_names(machine):
        return f"{move}, or rename it if it is no option"
    return "rename it"
