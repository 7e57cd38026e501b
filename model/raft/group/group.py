"""A group of Raft members, the network between them, the faults left, the bounds of a run.

Rules of this file: what happens to a member is the member's own business (``member.py``); here it
is only given what happens, and what it sends goes into the network.
"""

from __future__ import annotations

from collections.abc import Hashable

from attrs import frozen

from wavetank.model.evolve import evolve
from wavetank.model.faults import Faults
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.network.messages import Network
from wavetank.model.raft.group.application import VALUES, Application
from wavetank.model.raft.group.config import REPLICATION_ONLY as REPLICATION_ONLY
from wavetank.model.raft.group.config import RaftConfig as RaftConfig
from wavetank.model.raft.group.disk import Disk
from wavetank.model.raft.group.member import Input, Member, Outcome, new_member, step_member
from wavetank.model.raft.log import Snapshot
from wavetank.model.raft.message import Message
from wavetank.model.raft.node import Node, Stable
from wavetank.model.sorts import Ascending, MemberId
from wavetank.model.world import Transition


@frozen(slots=False)
class RaftGroup:
    """The members by id, what is in flight, the faults left, and how much of the bounds is used.

    ``ids``: those of all servers, ascending. ``clocks``: ticks by member, where their skew is
    bounded, else empty. ``broken``: links (source, target) that are never healed. ``config``: how
    it was set up, and its bounds. ``members``: by id, each with its disk, and memory while it runs.
    ``network``: what is in flight. ``faults``: those that may still strike. ``used``: how much of
    each bound is used, by its name in the configuration.
    """

    config: RaftConfig
    members: FrozenMap[MemberId, Member]
    network: Network[MemberId, Message]
    faults: Faults
    ids: Ascending[MemberId]
    used: FrozenMap[str, int] = FrozenMap()
    clocks: FrozenMap[MemberId, int] = FrozenMap()
    broken: Ascending[tuple[MemberId, MemberId]] = ()

    def node(self, member: MemberId) -> Node | None:
        """The running node of ``member``; None while it is down."""
        memory = self.members[member].memory
        return None if memory is None else memory.node

    def running(self, member: MemberId) -> Node:
        """The node of a member that is known to be up."""
        node = self.node(member)
        assert node is not None
        return node

    def gone(self) -> tuple[MemberId, ...]:
        """Who is down and is not started again when the faults end: a minority of fixed members."""
        if not self.config.minority_stays_down or self.config.changes:
            return ()
        down = tuple(i for i, member in self.members.items() if member.memory is None)
        return down[: (self.config.members - 1) // 2]

    def with_member(self, member_id: MemberId, member: Member) -> RaftGroup:
        """The group with another state of one member."""
        return evolve(self, members=self.members.set(member_id, member))

    def use(self, what: str) -> RaftGroup:
        """One more of what is bounded in a run was used."""
        return evolve(self, used=self.used.set(what, self.used.get(what, 0) + 1))


def founding_disk(config: RaftConfig) -> Disk:
    """A disk with nothing on it but which members the group begins with."""
    founders = Stable(snapshot=Snapshot(configuration=config.founders()))
    return Disk(founders, founders)


def start_group(
    config: RaftConfig, application: Application = VALUES, saved: Hashable = None
) -> RaftGroup:
    """Every server up, in term 0, with nothing on its disk but how the group begins.

    ``application``: what each does with what is committed; ``saved``: what each application has on
    its disk already.
    """
    disk, node_config, ids = founding_disk(config), config.node_config(), config.ids()
    return RaftGroup(
        config=config,
        members=FrozenMap({i: new_member(i, node_config, disk, saved, application) for i in ids}),
        network=Network(capacity=config.link_capacity),
        faults=Faults(config.faults),
        ids=ids,
        clocks=FrozenMap() if config.clock_skew is None else FrozenMap(dict.fromkeys(ids, 0)),
    )


def give(group: RaftGroup, member_id: MemberId, given: Input) -> Transition[RaftGroup]:
    """Something happens to a member that is up."""
    return became(group, member_id, step_member(group.members[member_id], given))


def became(group: RaftGroup, member_id: MemberId, outcome: Outcome) -> Transition[RaftGroup]:
    """The group with what became of a member; what it has sent is in flight."""
    network = group.network
    for message in outcome.sent:
        network = network.send(member_id, message.target, message)
    if network is not group.network:
        group = evolve(group, network=network)
    if outcome.member is not group.members[member_id]:
        group = group.with_member(member_id, outcome.member)
    return Transition(group, outcome.observed)
