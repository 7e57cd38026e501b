"""The ``raft`` model: the consensus protocol on its own.

Members elect leaders, replicate, commit and apply proposals, serve linearizable reads, save
snapshots, compact their logs, change voters and learners, and transfer leadership. Meanwhile
messages are lost, duplicated and reordered, links are cut in one or both directions, clocks drift,
and members crash with unsynced writes.
"""

from __future__ import annotations

from wavetank.model.interface import Action, Component, Model
from wavetank.model.raft.group.canonical_form import form_of
from wavetank.model.raft.group.compound_actions import STORIES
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
from wavetank.model.raft.group.symmetry import of_members

WRITES_A_ROUND = 4
"""The number of writes that an asynchronous disk completes, one at a time, in a fair round."""


def calm_raft(group: RaftGroup) -> tuple[Action, ...]:
    """Return one fair round: heal, restart, tick each clock once, then deliver all messages.

    Members sync before and after the deliveries, so that a round covers a request and its response.
    """
    ids = tuple(group.members)
    links = tuple((source, target) for source in ids for target in ids if source != target)
    arrivals = [Deliver(*link) for _ in range(group.network.capacity) for link in links]
    asynchronous = group.config.async_storage_writes
    writes = WRITES_A_ROUND if asynchronous else 1
    disk_steps = [step for i in ids for step in (*(Sync(i),) * writes, HearDisk(i))]
    return (
        Heal(),
        *(Restart(i) for i in ids if i not in group.gone()),
        *(ReportSnapshot(*link, lost=True) for link in links),
        *(Tick(i) for i in ids),
        *disk_steps,
        *arrivals,
        *disk_steps,
        *(Apply(i) for i in ids),
    )


RAFT: Model[RaftGroup] = Model(
    name="raft",
    config=RaftConfig,
    start=start_group,
    rules=(*RULES, *STORIES),
    components=(Component("raft", lambda group: group),),
    recovery=calm_raft,
    shape=form_of,
    parts=("members.*", "network", "faults", "used"),
    symmetries=(of_members(lambda group: group),),
)
