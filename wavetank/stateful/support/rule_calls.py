"""Marks the methods whose calls are places in a user's rule (see ``execution/rule_run.py``).

This module is outside ``execution/``, because the queries that are made below a frame of that
package do not count as the user's.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Mapping
from functools import wraps
from inspect import isfunction, signature
from itertools import takewhile
from typing import Any, TypeAlias, TypeVar

from wavetank.model.frozen_map import FrozenMap
from wavetank.stateful.support.call_sites import CallName

F = TypeVar("F", bound=Callable[..., Any])
C = TypeVar("C", bound=type)

LostReply: TypeAlias = Callable[[Any, Any], Any]
"""Is given the object of a method and its result. Returns the result of a call that timed out."""

LostRequest: TypeAlias = Callable[[Any, Mapping[str, Any]], Any]
"""Is given the object of a method and its arguments by name. Returns the result of a timeout."""

_NAME = re.compile(r"[\w./:-]{1,63}")

MAX_NAMED_ARGUMENTS = 2
"""Most arguments in the name of a call, such as a fault and its target."""


def _as_it_is(_owner: Any, result: Any) -> Any:
    return result


def rule_call(
    method: F,
    prefix: str = "",
    lost_reply: LostReply | None = None,
    lost_request: LostRequest | None = None,
    view: Callable[[Any, Any], Any] = _as_it_is,
) -> F:
    """Let the search inject faults before this method, and while it waits.

    ``view`` is given the object and the result, and returns what the caller gets.
    """

    @wraps(method)
    def call(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        __tracebackhide__ = True
        execution = vars(self).get("_wavetank") or self._execution
        rule = execution.rule_run
        if rule is None or not rule.is_in_own_code:
            return view(self, method(self, *args, **kwargs))
        # A name such as ``kubectl.scale('web', 3)`` has no manifest, and so no Secret.
        named = tuple(takewhile(_is_number_or_name, args[:MAX_NAMED_ARGUMENTS]))
        name = f"{prefix}{method.__name__}({', '.join(map(repr, named))})"
        targets = tuple(each for each in (*args, *kwargs.values()) if isinstance(each, str))
        with rule.making_call(CallName(name, targets), sys._getframe(1)):
            rule.log.records[-1].note_arguments(args, kwargs)
            if lost_request and rule.loses_request():
                arguments = signature(method).bind(self, *args, **kwargs).arguments
                return rule.noted(lost_request(self, arguments))
            result = method(self, *args, **kwargs)
            is_lost = rule.note_result(result, has_reply=lost_reply is not None)
            if lost_reply and is_lost:
                return rule.noted(lost_reply(self, result))
            return view(self, result)

    return call  # type: ignore[return-value]


def rule_calls(
    prefix: str,
    lost_reply: LostReply,
    lost_requests: Mapping[type, LostRequest] = FrozenMap(),
    view: Callable[[Any, Any], Any] = _as_it_is,
) -> Callable[[C], C]:
    """Apply :func:`rule_call` to the public methods of a class that has an ``_execution``.

    Methods with another decorator, such as context managers, are left as they are.
    ``lost_requests`` has the types of result that can report an error, also as the last type of a
    union. A method that returns another type never fails.
    """
    by_annotation = {result.__name__: each for result, each in lost_requests.items()}

    def decorate(cls: C) -> C:
        for name, member in list(vars(cls).items()):
            is_public = isfunction(member) and not name.startswith("_")
            if is_public and not hasattr(member, "__wrapped__"):
                result = member.__annotations__.get("return", "").rpartition(" | ")[2]
                lost_request = by_annotation.get(result)
                setattr(cls, name, rule_call(member, f"{prefix}.", lost_reply, lost_request, view))
        return cls

    return decorate


def _is_number_or_name(value: object) -> bool:
    return isinstance(value, int) or (isinstance(value, str) and bool(_NAME.fullmatch(value)))
