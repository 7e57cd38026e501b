"""Scheduler plugin interface: a name, and one function per implemented extension point.

Models the interfaces of ``pkg/scheduler/framework``. Plugins are pure and stateless; a pod's only
reservation is its presence in the snapshot. Binding cycle plugins are programs and can make API
requests.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, TypeAlias

from attrs import field

from wavetank.model.api.pod import Pod
from wavetank.model.client.controller import WatchEvent
from wavetank.model.client.effects import Effect
from wavetank.model.client.view import View
from wavetank.model.program import Program
from wavetank.model.scheduler.rejection import Refusal
from wavetank.model.scheduler.snapshot import NodeInfo, Snapshot
from wavetank.model.values import frozen


@frozen
class Wait:
    """Permit result: the pod stays assumed but unbound, for at most ``seconds``."""

    seconds: int


BindingStep: TypeAlias = Program[Effect, Any, Refusal | None]
"""A binding cycle step: yields API requests, and returns a rejection or None on success."""


def _extension_point_field() -> Any:
    """Declare an extension point field. Functions are excluded from state equality and digests."""
    return field(default=None, eq=False, repr=False, kw_only=True, metadata={"digest": False})


@frozen
class Plugin:
    """A scheduler plugin. An extension point returns None for success, or to skip the plugin.

    - ``name``: the plugin's name.
    - ``pre_enqueue``: returns why the pod is gated.
    - ``pre_filter``, ``filter``: the first computes the cycle state, which the second receives with
      each node. Without a PreFilter, the state is the snapshot.
    - ``is_local``: the cycle state does not depend on which pods are running.
    - ``post_filter``: a program that frees capacity for a pod that fits nowhere. It returns a
      description of what it did, or "".
    - ``score``, ``normalize``, ``weight``: the raw score of each feasible node, its scaling to
      0..100, and its multiplier.
    - ``reserve``, ``permit``: receive the snapshot with the pod on its node. Permit runs again for
      waiting pods whenever a pod is assumed or forgotten.
    - ``pre_bind``, ``bind``, ``post_bind``: the binding cycle. The first plugin with ``bind``
      binds.
    - ``unreserve``: runs after a failure in Reserve or later.
    - ``hint``: whether an event may help a pod that this plugin rejected. Without it, any event
      may.
    """

    name: str
    weight: int = field(default=1, kw_only=True)
    is_local: bool = field(default=False, kw_only=True)
    pre_enqueue: Callable[[Pod], Refusal | None] | None = _extension_point_field()
    pre_filter: Callable[[Pod, Snapshot], Any] | None = _extension_point_field()
    filter: Callable[[Pod, NodeInfo, Any], Refusal | None] | None = _extension_point_field()
    post_filter: Callable[[View, Pod, Snapshot], Program[Effect, Any, str]] | None = (
        _extension_point_field()
    )
    score: Callable[[Pod, Sequence[NodeInfo], Snapshot], Sequence[int] | None] | None = (
        _extension_point_field()
    )
    normalize: Callable[[Sequence[int]], Sequence[int]] | None = _extension_point_field()
    reserve: Callable[[Pod, NodeInfo, Snapshot], Refusal | None] | None = _extension_point_field()
    permit: Callable[[Pod, NodeInfo, Snapshot], Refusal | Wait | None] | None = (
        _extension_point_field()
    )
    pre_bind: Callable[[View, Pod, str], BindingStep] | None = _extension_point_field()
    bind: Callable[[View, Pod, str], BindingStep] | None = _extension_point_field()
    post_bind: Callable[[View, Pod, str], BindingStep] | None = _extension_point_field()
    unreserve: Callable[[View, Pod, str], BindingStep] | None = _extension_point_field()
    hint: Callable[[Pod, WatchEvent], bool] | None = _extension_point_field()


PURE_EXTENSION_POINTS = ("pre_enqueue", "pre_filter", "filter", "score", "reserve", "permit")
EFFECTFUL_EXTENSION_POINTS = ("post_filter", "pre_bind", "bind", "post_bind", "unreserve")
EXTENSION_POINTS = (*PURE_EXTENSION_POINTS, *EFFECTFUL_EXTENSION_POINTS)
"""Names of all extension points."""
