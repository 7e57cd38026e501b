"""Decorators for the methods that a user's rule calls, such as ``kubectl.scale``.

Each such call is an injection point. Before it, and while it waits, the search can inject a fault.
In a procedure, it can also lose the request or the reply (``clients/network.py``).

The wrapper must stay outside ``execution/``: ``core/traces/objects_read.py`` takes a query below a
frame of that package for the simulator's, and leaves it out of a failure's cause.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Mapping
from functools import partial, wraps
from inspect import isfunction
from itertools import takewhile
from typing import TYPE_CHECKING, Any

from attrs import frozen

from wavetank.core.runs.internal_errors import as_internal_error, is_internal_error
from wavetank.model.signatures import signature
from wavetank.stateful.user_code.call_sites import CallName
from wavetank.stateful.user_code.snapshots import copy_containers

if TYPE_CHECKING:
    from wavetank.stateful.clients.network import Request


@frozen
class ClientCall:
    """A call of a client's ``method``."""

    method: Callable[..., Any]
    client: Any
    args: tuple[Any, ...]
    kwargs: dict[str, Any]

    @property
    def arguments(self) -> Mapping[str, Any]:
        """The arguments that the caller has passed, by name."""
        return signature(self.method).bind(self.client, *self.args, **self.kwargs).arguments

    def send(self) -> Any:
        """Run the method."""
        __tracebackhide__ = True
        return self.method(self.client, *self.args, **self.kwargs)

    def for_later(self, client: Any) -> Callable[[], Any]:
        """Return what runs the method on a client, even if the caller reuses its arguments."""
        args = copy_containers(list(self.args))
        return partial(self.method, client, *args, **copy_containers(self.kwargs))


type AsRequest = Callable[[ClientCall], "Request[Any]"]
"""Says how a call of a client can time out."""

type ResultView = Callable[[Any, Any], Any]
"""Given the client and the result, returns what the caller gets if nothing is lost."""

MAX_NAMED_ARGUMENTS = 2
"""Most arguments in the name of a call, such as a fault and its target."""

_OBJECT_NAME = re.compile(r"[\w./:-]{1,63}")


def _unchanged(_client: Any, result: Any) -> Any:
    return result


def rule_call[F: Callable[..., Any]](
    method: F, prefix: str = "", as_request: AsRequest | None = None, view: ResultView = _unchanged
) -> F:
    """Make the calls of a method injection points. A report names them with the ``prefix``.

    Without ``as_request``, they send nothing that the network could lose. If a client has
    ``_wavetank_note_call``, that first gets the name of the method.
    """

    public_arguments = vars(method).get("public_arguments", tuple)

    @wraps(method)
    def call(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        __tracebackhide__ = True
        # A machine has its execution in ``_wavetank``, and a client in ``_execution``.
        execution = vars(self).get("_wavetank") or self._execution
        rule_run = execution.rule_run
        if note_call := vars(type(self)).get("_wavetank_note_call"):
            note_call(self, method.__name__)
        try:
            if rule_run is None or not rule_run.calls.is_in_own_code:
                execution.checks.note_model_read()
                return view(self, method(self, *args, **kwargs))
            execution.machine._wavetank_refuse_fork(rule_run)
            name = _name_of_call(prefix + method.__name__, public_arguments(args), kwargs)
            with rule_run.calls.making_call(name, sys._getframe(1)) as record:
                record.note_arguments(args, kwargs)
                if as_request is None:
                    result = method(self, *args, **kwargs)
                    rule_run.calls.note_result(result)
                else:
                    result = as_request(ClientCall(method, self, args, kwargs)).exchange(execution)
                return view(self, result)
        except Exception as error:
            if not is_internal_error(error):
                raise
            if rule_run is not None and rule_run.calls.is_in_own_code:
                rule_run.stop(as_internal_error(error))
            raise as_internal_error(error) from error

    return call  # type: ignore[return-value]


def rule_calls[C: type](
    prefix: str, as_request: AsRequest, view: ResultView = _unchanged
) -> Callable[[C], C]:
    """Apply :func:`rule_call` to the public methods of a client, which has an ``_execution``.

    One that is already wrapped, such as a context manager, is left as it is.
    """

    def decorate(cls: C) -> C:
        for name, method in list(vars(cls).items()):
            is_public = isfunction(method) and not name.startswith("_")
            if is_public and hasattr(method, "sends_no_request"):
                setattr(cls, name, rule_call(method, f"{prefix}."))
            elif is_public and not hasattr(method, "__wrapped__"):
                setattr(cls, name, rule_call(method, f"{prefix}.", as_request, view))
        return cls

    return decorate


def sends_no_request[F: Callable[..., Any]](method: F) -> F:
    """Mark a method of a client that only looks, polls or sets up the simulation."""
    vars(method)["sends_no_request"] = True
    return method


def named_by[F: Callable[..., Any]](
    public_arguments: Callable[[tuple[Any, ...]], tuple[Any, ...]],
) -> Callable[[F], F]:
    """Choose the positional arguments that the name of a call may have. A trace stores that."""

    def mark(method: F) -> F:
        vars(method)["public_arguments"] = public_arguments
        return method

    return mark


def _name_of_call(method: str, args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> CallName:
    """Return a name such as ``kubectl.scale('web', 3)``. It has no manifest, and so no Secret."""
    shown = takewhile(_is_number_or_name, args[:MAX_NAMED_ARGUMENTS])
    targets = tuple(each for each in (*args, *kwargs.values()) if isinstance(each, str))
    return CallName(f"{method}({', '.join(map(repr, shown))})", targets)


def _is_number_or_name(value: object) -> bool:
    if isinstance(value, str):
        return bool(_OBJECT_NAME.fullmatch(value))
    return isinstance(value, int | float)
