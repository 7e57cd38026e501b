"""Accessors for the processes and informers, which only reference checks may read."""

from __future__ import annotations

from collections.abc import Callable
from operator import attrgetter
from typing import Any

from wavetank.invariants.step_diff import depends_on
from wavetank.model.client.observed import ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.identity_cache import memoize_last_call

processes = attrgetter("processes")
"""The processes, by name."""

informers = attrgetter("informers")
"""The informers, by stream and process."""


def select_processes(is_wanted: Callable[[str], bool]) -> Callable[[ControlPlane], tuple[Any, ...]]:
    """Return an accessor for ``when=``: the processes whose names pass the test."""
    wanted = memoize_last_call(lambda names: tuple(filter(is_wanted, names)))

    @depends_on("processes")
    def selected(plane: ControlPlane) -> tuple[Any, ...]:
        return tuple(map(plane.processes.get, wanted(plane.names)))

    return selected


def is_not_a_later_kubelet_sync(seen: object) -> bool:
    """Return whether an observation is anything but a kubelet's sync after its first one."""
    return not (isinstance(seen, ReconcileBegan) and getattr(seen.memory, "has_begun", False))
