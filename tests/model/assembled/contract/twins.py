"""A state's twin: the same with other terms, uids, revisions and times, where only order counts."""

import re
from collections.abc import Callable
from functools import singledispatch
from typing import Any

from attrs import evolve

from wavetank.model.api.times import format_time, parse_time
from wavetank.model.apiserver.transaction import IdGenerator
from wavetank.model.assembled.full_form import lowest_store_revision
from wavetank.model.assembled.full_state import FullState
from wavetank.model.canonical import distinct_values_of_type
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.etcd.cluster import EtcdState
from wavetank.model.interface import Model
from wavetank.model.raft.group.canonical_form import lowest_active_term
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.renaming import apply_renaming
from wavetank.model.semantic_types import (
    Mark,
    Moment,
    Revision,
    Since,
    Stamp,
    Term,
    Version,
)

MORE = 256
"""So many uids more were given in the twin of a control plane: a pod's address ends as before, and
its text is in the same order among others."""

LATER = 1000
"""So many seconds later it is there."""

Renaming = dict[Any, Callable[[Any], Any]]


def twin_of(model: Model[Any], state: Any) -> Any:
    """The twin of a state of this model, or the state itself if none is known.

    Time 0 stands for no time, so a control plane of that moment has none.
    """
    return _twin(state)


@singledispatch
def _twin(state: Any) -> Any:
    return state


@_twin.register
def _(group: RaftGroup) -> RaftGroup:
    return apply_renaming(group, term_shift_renaming(group))


@_twin.register
def _(state: EtcdState) -> EtcdState:
    return evolve(state, group=_twin(state.group))


@_twin.register
def _(plane: ControlPlane) -> ControlPlane:
    return (
        with_more_uids_allocated(apply_renaming(plane, AFTER_WRITES))
        if nothing_started_at_time_zero(plane)
        else plane
    )


@_twin.register
def _(state: FullState) -> FullState:
    if not nothing_started_at_time_zero(state.plane):
        return state
    renaming = {**term_shift_renaming(state.etcd.group), **AFTER_WRITES}
    renaming[Revision] = _shift_from(lowest_store_revision(state), 500)
    twin = apply_renaming(state, renaming)
    return evolve(twin, plane=with_more_uids_allocated(twin.plane))


def nothing_started_at_time_zero(plane: ControlPlane) -> bool:
    """Whether nothing that goes on was begun at time 0."""
    begun = (distinct_values_of_type(server.handling, Moment) for server in plane.servers.values())
    return bool(plane.clock) and all(0 not in moments for moments in begun)


def term_shift_renaming(group: RaftGroup) -> Renaming:
    """Everybody has seen so many elections more, and the log is from longer ago still."""
    base = lowest_active_term(group)
    return {Term: _shift_from(base, 7 * len(group.ids))} if base else {}


def _shift_from(base: int, more: int) -> Callable[[int], int]:
    """So many more from ``base`` on; what lies below keeps its order and nothing else."""

    def further(value: int) -> int:
        if not value:
            return 0
        return value + more if value >= base else value * 2 - base + more - 1

    return further


def later(value: Any) -> Any:
    """Shift a time that is kept as text, such as ``lastUpdateTime``. A form has it unchanged."""
    moment = parse_time(value) if isinstance(value, str) else None
    return value if moment is None else format_time(moment + LATER)


def _text_after_writes(text: str) -> str:
    """Shift times, uids and pod addresses, in untyped fields such as ``podIPs`` too."""
    text = re.sub(r"^10\.244\.0\.(\d+)$", r"10.244.1.\1", later(text))
    return re.sub(r"uid-(\d+)", lambda n: f"uid-{int(n[1]) + MORE:04}", text)


AFTER_WRITES: Renaming = {
    Revision: lambda revision: revision and 3 * revision + 17,
    Version: lambda version: version + 5,
    Moment: lambda moment: moment + LATER,
    Since: lambda since: since and since + LATER,
    Mark: lambda mark: mark and mark + LATER,
    Stamp: lambda stamp: stamp and stamp + LATER,
    str: _text_after_writes,
}
"""All that was ever written was written later, between other writes, by a cluster in use."""


def with_more_uids_allocated(plane: ControlPlane) -> ControlPlane:
    """The API server has given more uids."""
    return evolve(plane, mint=IdGenerator(plane.mint.uids + MORE, plane.mint.names))
