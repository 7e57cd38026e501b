"""The ``raft`` layer: consensus and nothing else.

Members elect leaders, replicate proposals, commit and apply them, serve linearizable reads, save
snapshots and compact their logs, change who is a member, learns or leads, while messages are
lost, doubled and reordered, links are cut one way or both, clocks drift and members crash with
whatever their disks have not yet synced.
"""

from __future__ import annotations

from wavetank.model.raft.group.form import form_of
from wavetank.model.raft.group.group import RaftConfig, RaftGroup, start_group
from wavetank.model.raft.group.rules import (
    RULES,
    Apply,
    Deliver,
    Heal,
    HearDisk,
    ReportSnapshot,
    Restart,
    Sync,
    Tick,
)
from wavetank.model.raft.group.stories import STORIES
from wavetank.model.raft.group.symmetry import of_members
from wavetank.model.world import Action, Component, Layer

WRITES_A_ROUND = 4
"""Writes that an asynchronous disk does in a fair round; it does them one by one."""


def calm_raft(group: RaftGroup) -> tuple[Action, ...]:
    """One fair round: heal, restart, tick each clock once, then let all that is in flight arrive.

    Members sync before and after the deliveries, so that a round carries a question and answer.
    """
    ids = tuple(group.members)
    links = tuple((source, target) for source in ids for target in ids if source != target)
    arrivals = [Deliver(*link) for _ in range(group.network.capacity) for link in links]
    asynchronous = group.config.async_storage_writes
    writes = WRITES_A_ROUND if asynchronous else 1
    everyone = [step for i in ids for step in (*(Sync(i),) * writes, HearDisk(i))]
    return (
        Heal(),
        *(Restart(i) for i in ids if i not in group.gone()),
        *(ReportSnapshot(*link, lost=True) for link in links),
        *(Tick(i) for i in ids),
        *everyone,
        *arrivals,
        *everyone,
        *(Apply(i) for i in ids),
    )


RAFT: Layer[RaftGroup] = Layer(
    name="raft",
    config=RaftConfig,
    start=start_group,
    rules=(*RULES, *STORIES),
    components=(Component("raft", lambda group: group),),
    calm=calm_raft,
    shape=form_of,
    parts=("members.*", "network", "faults", "used"),
    symmetries=(of_members(lambda group: group),),
)
