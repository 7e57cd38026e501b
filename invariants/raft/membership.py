"""Membership invariants (Raft paper, section 6; dissertation, chapter 4; etcd-io/raft)."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import always
from wavetank.invariants.raft.quorums import (
    Members,
    members_of,
    nodes_of,
    voters_in,
)
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.group.member import Member
from wavetank.model.semantic_types import MemberId


@always("raft", source="etcd-io/raft confchange/confchange.go checkInvariants", each=members_of)
def raft_config_is_well_formed(member_id: MemberId, member: Member) -> Iterator[str]:
    """Voters and learners are disjoint, every pending learner is still a voter, and a voter
    exists.
    """
    if member.memory is None:
        return
    config = member.memory.node.configuration
    overlap = {*config.learners} & voters_in(config)
    if overlap:
        yield (
            f"member {member_id} lists {sorted(overlap)} "
            f"as both voters and learners (configuration: "
            f"{config.sentence()})"
        )
    not_outgoing = {*config.learners_next} - {*config.outgoing}
    if not_outgoing:
        yield (
            f"member {member_id} lists {sorted(not_outgoing)} in LearnersNext, but they are not "
            f"outgoing voters (configuration: {config.sentence()})"
        )
    if config.outgoing and not config.voters:
        yield (
            f"member {member_id} has a joint configuration with no incoming voters "
            f"(configuration: {config.sentence()})"
        )


@always(
    "raft",
    source="Raft paper, section 6; state machine safety",
    reads=members_of,
)
def raft_configs_match_at_same_applied_index(members: Members) -> Iterator[str]:
    """Members with the same applied index have the same configuration."""
    by_applied_index: dict[int, tuple[int, Configuration]] = {}
    for node in nodes_of(members):
        applied = node.applied if node.unstable.snapshot is None else node.unstable.snapshot.index
        other, configuration = by_applied_index.setdefault(applied, (node.id, node.configuration))
        if configuration is not node.configuration and configuration != node.configuration:
            yield (
                f"members {other} and {node.id} have both applied index {applied}, but their "
                f"configurations differ: {configuration.sentence()} versus "
                f"{node.configuration.sentence()}"
            )
