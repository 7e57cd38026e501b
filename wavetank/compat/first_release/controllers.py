"""``model.api.client`` of release 07ac9cd9: controllers whose reconcile returns its writes.

Such a reconcile decides all its writes from one view. They are sent in order; the first that fails
drops the rest, and the key is retried. A present reconcile is a generator that receives each
response, so the adapters here wrap the old function in one.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Iterable
from typing import Any

from attrs import frozen

from wavetank.model.apiserver.requests import Request, Response
from wavetank.model.client import controller as present
from wavetank.model.client import effects
from wavetank.model.client.view import View
from wavetank.model.interface import Observation

REPLACEMENTS = {"": "wavetank.own"}


@frozen
class Reconciled:
    """The result of a reconcile: its writes, the new memory, and a delay in seconds to requeue."""

    writes: tuple[Request, ...] = ()
    memory: Hashable = None
    requeue_after: int | None = None
    observed: tuple[Observation, ...] = ()
    note: str = ""


def no_memory(memory: Any, *_seen: Any) -> Any:
    """Return the memory unchanged."""
    return memory


class Controller:
    """Builds a present controller from ``reconcile(view, memory, key, now) -> Reconciled``.

    ``shape`` is ignored: livelock detection now normalizes states by itself. ``after_crash`` is
    rejected, because no memory survives a crash.
    """

    def __new__(
        cls,
        name: str,
        watches: tuple[str, ...],
        reconcile: Callable[[View, Any, str, int], Reconciled],
        keys: Callable[..., tuple[Hashable, ...]] = present.key_of_event,
        start: Hashable = None,
        first_keys: tuple[str, ...] = (),
        observe: Callable[[Any, Any], Any] = no_memory,
        answered: Callable[[Any, Request, Response], Any] = no_memory,
        asynchronous: bool = False,
        after_crash: Any = None,
        shape: Any = None,
    ) -> Any:
        if after_crash is not None:
            raise TypeError("after_crash is no longer supported; keep such state in an API object")
        program = _as_program(name, reconcile, answered, asynchronous)
        return present.Controller(name, watches, program, keys, start, first_keys, observe)  # type: ignore[arg-type]


def controller(
    name: str,
    for_kind: str,
    reconcile: Callable[[View, str], Iterable[Request]],
    *,
    owns: tuple[str, ...] = (),
    watches: tuple[str, ...] = (),
) -> present.Controller:
    """Build a controller from any function ``reconcile(view, key)`` that returns its writes."""

    def decide(view: View, memory: Any, key: str, _now: int) -> Reconciled:
        return Reconciled(tuple(reconcile(view, key)), memory)

    program = _as_program(name, decide, no_memory, asynchronous=False)
    return present.controller(name, for_kind, program, owns=owns, watches=watches)


def _as_program(
    name: str,
    decide: Callable[[View, Any, str, int], Reconciled],
    answered: Callable[[Any, Request, Response], Any],
    asynchronous: bool,
) -> Callable[[View, str], effects.Reconciling]:
    """Return a reconcile program, registered in this module because states refer to it by name."""

    def reconcile(view: View, key: str) -> effects.Reconciling:
        result = decide(view, (yield effects.Recall()), key, view.now)
        yield effects.Remember(result.memory)
        for observation in result.observed:
            yield effects.EmitObservation(observation)
        outcome = effects.Reconciled(result.requeue_after, result.note)
        for request in result.writes:
            response = yield request
            yield effects.Remember(answered((yield effects.Recall()), request, response))
            if not response.ok:
                outcome = effects.requeue_after_error(response)
                if not asynchronous:
                    break
        return outcome

    unique = "reconcile_" + re.sub(r"\W", "_", name)
    while unique in globals():
        unique += "_"
    reconcile.__name__ = reconcile.__qualname__ = unique
    globals()[unique] = reconcile
    return reconcile
