"""A decorator for history monitors that keep no state, and selectors of what they check."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import wraps
from typing import Any

from wavetank.model.apiserver.requests import Delete
from wavetank.model.client.observed import Asked

Check = Callable[..., Iterator[str]]


def applied_to(select: Callable[..., object]) -> Callable[[Check], Check]:
    """Turn ``check(subject, seen)`` into a monitor for ``@history``.

    ``select(*ghosts, seen)`` returns the subject, or None to skip the observation. The items of a
    tuple are passed as separate arguments.
    """

    def decorate(check: Check) -> Check:
        @wraps(check)
        def monitor(nothing: None, seen: Any, *ghosts: Any) -> Iterator[str]:
            subject = select(*ghosts, seen)
            if subject is not None:
                yield from check(*subject if isinstance(subject, tuple) else (subject,), seen)

        del monitor.__wrapped__  # ``check`` cannot be called with the monitor's arguments
        return monitor

    return decorate


def object_sent(kind: type[Any], *requests: type[Any]) -> Callable[[Asked], Any]:
    """Return a selector of the object of this kind that a request of one of these types writes."""

    def select(seen: Asked) -> Any:
        obj = getattr(seen.request, "obj", None)
        return obj if isinstance(obj, kind) and isinstance(seen.request, requests) else None

    return select


def cached_object_deleted(kind: type[Any]) -> Callable[[Asked], Any]:
    """Return a selector of the object of this kind that a request deletes, as it is cached."""

    def select(seen: Asked) -> Any:
        request = seen.request
        if isinstance(request, Delete) and request.kind == kind.kind:
            return seen.view.get(kind, request.key)
        return None

    return select
