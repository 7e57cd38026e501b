"""Adds the derived conditions and tolerations to the writes that a user's invariant observes.

The other derived fields are left out. They include the addresses of nodes, with which a ghost
variable would break the symmetry of nodes.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache
from typing import Any

from wavetank.invariants.shown_equality import equated_with
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.shown_objects import as_shown
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.evolve import evolve
from wavetank.model.identity_cache import IdentityKey


def with_shown_events(function: Callable[..., Any], position: int) -> Callable[..., Any]:
    """Wrap a function whose argument at ``position`` is an observation, or a tuple of them."""

    def call(*arguments: Any) -> Any:
        shown = as_shown_events(arguments[position])
        return function(*arguments[:position], shown, *arguments[position + 1 :])

    return call


def as_shown_events(observed: Any) -> Any:
    """Return an observation, or a tuple of them, with the derived fields in each write."""
    if isinstance(observed, tuple):
        return tuple(map(as_shown_events, observed))
    if not isinstance(observed, ApiEvent) or not isinstance(observed.obj, Pod | Node):
        return observed
    obj = _shown(IdentityKey(observed.obj))
    if observed.before is None:  # admission adds the tolerations, so the request lacks them
        return evolve(observed, obj=obj)
    request = observed.request
    if isinstance(sent := getattr(request, "obj", None), Pod | Node):
        request = evolve(request, obj=_shown(IdentityKey(sent)))
    return evolve(observed, obj=obj, before=_shown(IdentityKey(observed.before)), request=request)


@lru_cache(maxsize=4096)
def _shown(key: IdentityKey[Any]) -> Any:
    stored = key.it
    shown = as_shown(stored)
    spec = stored.spec
    if isinstance(stored, Pod):
        spec = _with_fields(IdentityKey(spec), tolerations=shown.spec.tolerations)
    status = _with_fields(IdentityKey(stored.status), conditions=shown.status.conditions)
    return equated_with(stored, evolve(stored, spec=spec, status=status))


@lru_cache(maxsize=4096)
def _with_fields(part: IdentityKey[Any], **fields: Any) -> Any:
    """The cache makes a part that a write keeps the same object before and after it."""
    return evolve(part.it, **fields)
