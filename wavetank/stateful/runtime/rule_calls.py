"""Decorators for the methods that a user's rule calls, such as ``kubectl.scale``.

Each such call is an injection point. Before it, and while it waits, the search can inject a fault.
In a procedure, it can also lose the request or the reply. ``execution/rule_run.py`` decides which
of these happens, and the client says here what its caller then gets.

The wrapper must stay outside ``execution/``: ``core/traces/objects_read.py`` takes a query below a
frame of that package for the simulator's, and leaves it out of a failure's cause.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Mapping
from functools import wraps
from inspect import isfunction, signature
from itertools import takewhile
from typing import Any, TypeAlias, TypeVar

from wavetank.stateful.user_code.call_sites import CallName

F = TypeVar("F", bound=Callable[..., Any])
C = TypeVar("C", bound=type)

LostReply: TypeAlias = Callable[[Any, Any], Any]
"""Given the client and the true result, returns the timeout that the caller gets instead."""

LostRequest: TypeAlias = Callable[[Any, Mapping[str, Any]], Any]
"""Given the client and the arguments by name, returns the timeout of a call without effect."""

ResultView: TypeAlias = Callable[[Any, Any], Any]
"""Given the client and the result, returns what the caller gets if nothing is lost."""

MAX_NAMED_ARGUMENTS = 2
"""Most arguments in the name of a call, such as a fault and its target."""

_OBJECT_NAME = re.compile(r"[\w./:-]{1,63}")


def _unchanged(_client: Any, result: Any) -> Any:
    return result


def rule_call(
    method: F,
    prefix: str = "",
    lost_reply: LostReply | None = None,
    lost_request: LostRequest | None = None,
    view: ResultView = _unchanged,
) -> F:
    """Make the calls of a method injection points. A report names them with the ``prefix``.

    Without ``lost_reply`` its reply is never lost, and without ``lost_request`` its request.
    """

    @wraps(method)
    def call(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        __tracebackhide__ = True
        # A machine has its execution in ``_wavetank``, and a client in ``_execution``.
        execution = vars(self).get("_wavetank") or self._execution
        rule_run = execution.rule_run
        if rule_run is None or not rule_run.is_in_own_code:
            execution.checks.note_model_read()
            return view(self, method(self, *args, **kwargs))
        name = _name_of_call(prefix + method.__name__, args, kwargs)
        with rule_run.making_call(name, sys._getframe(1)) as record:
            record.note_arguments(args, kwargs)
            if lost_request and rule_run.loses_request():
                arguments = signature(method).bind(self, *args, **kwargs).arguments
                return rule_run.noted(lost_request(self, arguments))
            result = method(self, *args, **kwargs)
            is_reply_lost = rule_run.note_result(result, has_reply=lost_reply is not None)
            if lost_reply and is_reply_lost:
                return rule_run.noted(lost_reply(self, result))
            return view(self, result)

    return call  # type: ignore[return-value]


def rule_calls(
    prefix: str,
    lost_reply: LostReply,
    lost_request: LostRequest | None = None,
    view: ResultView = _unchanged,
) -> Callable[[C], C]:
    """Apply :func:`rule_call` to the public methods of a client, which has an ``_execution``.

    A method can replace ``lost_request`` with :func:`on_lost_request`. One that is already wrapped,
    such as a context manager, is left as it is.
    """

    def decorate(cls: C) -> C:
        for name, method in list(vars(cls).items()):
            is_public = isfunction(method) and not name.startswith("_")
            if is_public and hasattr(method, "only_observes"):
                setattr(cls, name, rule_call(method, f"{prefix}."))
            elif is_public and not hasattr(method, "__wrapped__"):
                timeout = getattr(method, "lost_request", lost_request)
                setattr(cls, name, rule_call(method, f"{prefix}.", lost_reply, timeout, view))
        return cls

    return decorate


def only_observes(method: F) -> F:
    """Mark a method of a client that only looks or polls, and so has no reply to lose."""
    vars(method)["only_observes"] = True
    return method


def on_lost_request(lost_request: LostRequest | None) -> Callable[[F], F]:
    """Give one method of a client its own result for a lost request."""

    def mark(method: F) -> F:
        vars(method)["lost_request"] = lost_request
        return method

    return mark


sends_no_request = on_lost_request(None)
"""Marks a method that stands for no request, and so always takes effect."""


def _name_of_call(method: str, args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> CallName:
    """Return a name such as ``kubectl.scale('web', 3)``. It has no manifest, and so no Secret."""
    shown = takewhile(_is_number_or_name, args[:MAX_NAMED_ARGUMENTS])
    targets = tuple(each for each in (*args, *kwargs.values()) if isinstance(each, str))
    return CallName(f"{method}({', '.join(map(repr, shown))})", targets)


def _is_number_or_name(value: object) -> bool:
    if isinstance(value, str):
        return bool(_OBJECT_NAME.fullmatch(value))
    return isinstance(value, int | float)
