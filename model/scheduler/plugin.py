"""What a plugin of the scheduler is: a name, and a function for each extension point that it has.

Models the interfaces of ``pkg/scheduler/framework``. Rules of this file: plugins are pure and keep
nothing; what is reserved for a pod is that it is in the snapshot. Those of the binding cycle are
programs, which may ask the API server.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, TypeAlias

from attrs import field, frozen

from wavetank.model.api.pod import Pod
from wavetank.model.client.asks import Ask
from wavetank.model.client.controller import WatchEvent
from wavetank.model.client.view import View
from wavetank.model.program import Program
from wavetank.model.scheduler.refusal import Refusal
from wavetank.model.scheduler.snapshot import NodeInfo, Snapshot


@frozen
class Wait:
    """What Permit says of a pod that keeps its room and is not bound yet: at most ``seconds``."""

    seconds: int


Binding: TypeAlias = Program[Ask, Any, Refusal | None]
"""A part of the binding cycle: it yields requests, and returns what went wrong, None if nothing."""


def _point() -> Any:
    """Functions are no part of a world's value: there a plugin is its name."""
    return field(default=None, eq=False, repr=False, kw_only=True, metadata={"digest": False})


@frozen
class Plugin:
    """One row of a profile, with its ``name``. None stands for: nothing against it, or skip me.

    ``pre_enqueue``: why the pod is gated. ``pre_filter``: the state of one cycle, which ``filter``
    gets with each node; without it the state is the snapshot. ``is_local``: the state does not
    depend on which pods run. ``post_filter``: for a pod that fits nowhere, a program that makes
    room and returns what it has done, "" for nothing. ``score``: a number for each of the nodes
    that fit; ``normalize`` brings them to 0..100; ``weight``: what they count. ``reserve``,
    ``permit``: see the snapshot with the pod on its node; Permit is asked again about those that
    wait whenever a pod is assumed or forgotten. ``pre_bind``, ``bind``, ``post_bind``: the binding
    cycle; the first plugin with ``bind`` binds. ``unreserve``: after a failure from Reserve on.
    ``hint``: whether an event may help a pod that this plugin has refused; without it, any may.
    """

    name: str
    weight: int = field(default=1, kw_only=True)
    is_local: bool = field(default=False, kw_only=True)
    pre_enqueue: Callable[[Pod], Refusal | None] | None = _point()
    pre_filter: Callable[[Pod, Snapshot], Any] | None = _point()
    filter: Callable[[Pod, NodeInfo, Any], Refusal | None] | None = _point()
    post_filter: Callable[[View, Pod, Snapshot], Program[Ask, Any, str]] | None = _point()
    score: Callable[[Pod, Sequence[NodeInfo], Snapshot], Sequence[int] | None] | None = _point()
    normalize: Callable[[Sequence[int]], Sequence[int]] | None = _point()
    reserve: Callable[[Pod, NodeInfo, Snapshot], Refusal | None] | None = _point()
    permit: Callable[[Pod, NodeInfo, Snapshot], Refusal | Wait | None] | None = _point()
    pre_bind: Callable[[View, Pod, str], Binding] | None = _point()
    bind: Callable[[View, Pod, str], Binding] | None = _point()
    post_bind: Callable[[View, Pod, str], Binding] | None = _point()
    unreserve: Callable[[View, Pod, str], Binding] | None = _point()
    hint: Callable[[Pod, WatchEvent], bool] | None = _point()


FUNCTIONS = ("pre_enqueue", "pre_filter", "filter", "score", "reserve", "permit")
PROGRAMS = ("post_filter", "pre_bind", "bind", "post_bind", "unreserve")
POINTS = (*FUNCTIONS, *PROGRAMS)
"""The extension points."""
