"""Canonical form of a ``full`` state: the parts that determine future fair rounds.

The API servers' view of etcd and the members' own state are normalized together, so that revisions
and indexes keep their relative order wherever they occur.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.assembled.full_state import FullWorld
from wavetank.model.canonical import Form, canonical, counted_from
from wavetank.model.cluster import canonical_form as of_plane
from wavetank.model.cluster.cluster import Sent
from wavetank.model.etcd.backend import Backend
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.server import Server
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group import canonical_form as of_group
from wavetank.model.raft.group.member import Member
from wavetank.model.semantic_types import Index, Revision
from wavetank.model.values import frozen


@frozen
class _Between:
    """The control plane's view of its etcd.

    ``applied``: the applied log index. ``sent``: the requests that no server has applied yet.
    """

    applied: Index
    sent: FrozenMap[str, Sent]


def form_of(world: FullWorld) -> Form:
    """Return the canonical form of the parts of the state that determine future fair rounds."""
    group, plane = world.etcd.group, world.plane
    turn = of_group.lowest_living_term(group) % len(group.ids)
    treatments = {
        **of_group.treatments_of(group),
        **of_plane.treatments_of(plane),
        Revision: counted_from(lowest_living_revision(world)),
    }
    members = {i: _member(each) for i, each in of_group.without_the_past(group).members.items()}
    parts = (
        turn,
        FrozenMap(members),
        group.network,
        world.etcd.clients,
        _Between(Index(plane.applied), plane.sent),
        of_plane.without_the_past(plane),
    )
    return canonical(parts, treatments)


def lowest_living_revision(world: FullWorld) -> int:
    """Return the lowest current revision of any store, from which that store will catch up.

    Below this revision only the order of revisions matters, as in the control plane alone.
    """
    stores = [world.plane.store]
    for member in world.etcd.group.members.values():
        held = member.saved if member.memory is None else member.memory.state
        assert isinstance(held, (Backend, Server))
        stores.append(held.store)
    return min(store.revision for store in stores)


def _member(member: Member) -> Any:
    """Return the member with its stores' history trimmed to the events that watches still need."""
    saved, memory = member.saved, member.memory
    assert isinstance(saved, Backend)
    saved = evolve(saved, store=_since(saved.store, saved.store.revision))
    if memory is not None:
        server: Server = memory.state
        sent = min((watch.sent for watch in server.watches.values()), default=server.store.revision)
        memory = evolve(memory, state=evolve(server, store=_since(server.store, sent)))
    return evolve(member, saved=saved, memory=memory)


def _since(store: Store, revision: int) -> Store:
    return evolve(store, history=type(store.history)(store.events_after(revision)))
