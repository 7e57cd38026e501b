"""The form of a control plane over etcd: what of both decides how fair rounds go on.

What the API servers have seen of etcd and what its members have are told together: a revision or an
index is before, after or the same as another wherever it stands.
"""

from __future__ import annotations

from typing import Any

from attrs import frozen

from wavetank.model.canonical import Form, canonical, counted_from
from wavetank.model.cluster import form as of_plane
from wavetank.model.cluster.cluster import Sent
from wavetank.model.etcd.backend import Backend
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.server import Server
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group import form as of_group
from wavetank.model.raft.group.member import Member
from wavetank.model.sorts import Index, Revision
from wavetank.model.worlds.full_world import FullWorld


@frozen
class _Between:
    """What the plane knows of its etcd.

    ``applied``: up to which index of the log; ``sent``: what no server has applied yet.
    """

    applied: Index
    sent: FrozenMap[str, Sent]


def form_of(world: FullWorld) -> Form:
    """What of the world decides how fair rounds go on."""
    group, plane = world.etcd.group, world.plane
    turn = of_group.lowest_living_term(group) % len(group.ids)
    treatments = {
        **of_group.treatments_of(group),
        **of_plane.treatments_of(plane),
        Revision: counted_from(lowest_living_revision(world)),
    }
    members = {i: _member(each) for i, each in of_group.without_the_past(group).members.items()}
    told = (
        turn,
        FrozenMap(members),
        group.network,
        world.etcd.clients,
        _Between(Index(plane.applied), plane.sent),
        of_plane.without_the_past(plane),
    )
    return canonical(told, treatments)


def lowest_living_revision(world: FullWorld) -> int:
    """The lowest revision that some store still counts up from, when it applies what others have.

    Below that only the order of revisions is asked, as in a control plane alone.
    """
    stores = [world.plane.store]
    for member in world.etcd.group.members.values():
        held = member.saved if member.memory is None else member.memory.state
        assert isinstance(held, (Backend, Server))
        stores.append(held.store)
    return min(store.revision for store in stores)


def _member(member: Member) -> Any:
    """The member, of its stores' history what a watch has still to be sent."""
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
