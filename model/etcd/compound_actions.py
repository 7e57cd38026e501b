"""Compound actions that reach rare states of an etcd cluster.

They follow the conventions in ``raft/group/compound_actions.py``.
"""

from __future__ import annotations

from collections.abc import Generator

from wavetank.model.etcd.actions import RULES, CommitBackend
from wavetank.model.etcd.client_actions import Ask, AskFor, Put, cannot_ask
from wavetank.model.etcd.cluster import EtcdWorld
from wavetank.model.etcd.lease_actions import PassSecond, RunLessor, UseLease, counts_leases
from wavetank.model.etcd.operator_actions import Operate, tasks_of
from wavetank.model.etcd.predefined_requests import WISHES
from wavetank.model.etcd.quiescence import Replicate, is_quiet
from wavetank.model.etcd.snapshot_actions import OpenSnapshot
from wavetank.model.etcd.watch_actions import FillStream, OpenWatch, ReceiveWatch
from wavetank.model.interface import Action, Schedule, Steps
from wavetank.model.raft.group import rules as raft
from wavetank.model.raft.group.background_work import PASSES_MOST, is_possible, turns
from wavetank.model.raft.group.compound_actions import leader_of
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen

_Part = Generator[Action, EtcdWorld, EtcdWorld]
_ROWS = {row.action: row for row in RULES}


def _try(world: EtcdWorld, *actions: Action) -> _Part:
    for action in actions:
        row = _ROWS.get(type(action))
        if row.why_not(world, action) is None if row else is_possible(world.group, action):
            world = yield action
    return world


def _one_by_one(world: EtcdWorld, *actions: Action) -> _Part:
    return _try(world, *(step for action in actions for step in (action, Replicate())))


def _around(world: EtcdWorld, server: MemberId) -> _Part:
    """Replicate until quiescent, with ``server`` applying nothing."""
    busy = raft.Apply(server)
    for _ in range(PASSES_MOST):
        if is_quiet(world, busy):
            break
        world = yield from _try(world, *(each for each in turns(world.group) if each != busy))
    return world


@frozen
class MissChanges(Ask):
    """The server that a client watches is partitioned, and then catches up from a snapshot.

    It misses a write, a lease, an alarm and the operator's ``task``. ``restarts``: the leader takes
    the snapshot just after a restart, when its backend is ahead of its node's applied index.
    """

    task: str
    restarts: bool = False

    def sentence(self) -> str:
        whose = "a restarted leader" if self.restarts else "the leader"
        return (
            f"server {self.server} is partitioned, misses writes and receives a snapshot from "
            f"{whose}"
        )


def _cannot_miss(world: EtcdWorld, action: MissChanges) -> str | None:
    group = world.group
    if leader_of(group) == action.server or len(group.ids) == 1 or group.network.cut:
        return "the other members could not make progress"
    return (
        None if is_possible(group, raft.Isolate(action.server)) else "no partition can be injected"
    )


def _miss(world: EtcdWorld, action: MissChanges) -> Steps[EtcdWorld]:
    client, server = action.client, action.server
    leader = leader_of(world.group) or next(each for each in world.group.ids if each != server)
    put, watch = Put(client, leader, world.config.keys[0]), world.config.watch_ids[0]
    world = yield from _one_by_one(
        world, raft.TimeOut(leader), OpenWatch(client, server, "", watch)
    )
    missed = put, AskFor(client, leader, "a lease"), Operate(leader, action.task, leader)
    alarm, disarm = (Operate(leader, f"{do} NOSPACE for {{}}", server) for do in ("raise", "end"))
    world = yield from _one_by_one(world, raft.Isolate(server), *missed, alarm)
    if action.restarts:
        world = yield from _try(
            world, CommitBackend(leader), raft.Crash(leader), raft.Restart(leader)
        )
        last_index = world.group.members[server].disk.written.log.last_index
        missing = last_index + 1 - node.applied if (node := world.group.node(leader)) else 0
        world = yield from _try(world, *[raft.ApplyEntry(leader)] * missing)
    world = yield from _try(world, raft.Compact(leader), raft.TimeOut(leader))
    world = yield from _around(world, leader)
    network = world.group.network
    lost = [raft.Drop(*link) for link in network.cut for _ in network.waiting(*link)]
    world = yield from _try(world, *lost, raft.Heal(), raft.Tick(leader))
    world = yield from _around(world, leader)
    world = yield from _one_by_one(world, OpenSnapshot(server), disarm, put)
    yield from _try(world, *(FillStream(client, watch), ReceiveWatch(client, watch)) * 2)


@frozen
class AskAfterTask(Ask):
    """A client sends every request in ``WISHES`` after an operator has performed ``task``.

    The client first writes one key with a lease and one without.
    """

    task: str

    def sentence(self) -> str:
        task = Operate(self.server, self.task, self.server).sentence()
        return f"{self.client} writes, {task}, and {self.client} sends every predefined request"


def _cannot_ask_after(world: EtcdWorld, action: AskAfterTask) -> str | None:
    is_enough = world.config.requests - world.asked >= len(WISHES)
    return cannot_ask(world, action) if is_enough else "too few requests are left in this run"


def _ask_after(world: EtcdWorld, action: AskAfterTask) -> Steps[EtcdWorld]:
    who = action.client, action.server
    yield from _one_by_one(
        world,
        *(AskFor(*who, wish) for wish in ("a lease", "a put with the lease")),
        Put(*who, world.config.keys[-1]),
        Operate(action.server, action.task, action.server),
        *(AskFor(*who, wish) for wish in reversed(tuple(WISHES))),
    )


@frozen
class RenewLate(Ask):
    """A client takes the lock with a new lease, and renews the lease after ``seconds``."""

    seconds: int

    def sentence(self) -> str:
        return f"{self.client} acquires the lock and renews its lease after {self.seconds} s"


def _renew_late(world: EtcdWorld, action: RenewLate) -> Steps[EtcdWorld]:
    uses = ("a lease", "the lock", "a keepalive")
    lease, lock, keepalive = (UseLease(action.client, action.server, use) for use in uses)
    lessor = RunLessor(leader_of(world.group) or action.server)
    waits = (PassSecond(), lessor, lessor) * action.seconds
    yield from _one_by_one(world, lease, lock, *waits, keepalive)


def _tasks(world: EtcdWorld) -> tuple[tuple[object, ...], ...]:
    return tuple(world.clients), world.group.ids, tuple(tasks_of(world))


STORIES: tuple[Schedule[EtcdWorld], ...] = (
    Schedule(
        MissChanges,
        _miss,
        lambda world: (*_tasks(world), (False, True)),
        _cannot_miss,
        weight=48,
        allowed=lambda world: world.group.config.stories and world.group.config.snapshots > 0,
    ),
    Schedule(
        AskAfterTask,
        _ask_after,
        _tasks,
        _cannot_ask_after,
        weight=48,
        allowed=lambda world: world.group.config.stories and world.config.requests >= len(WISHES),
    ),
    Schedule(
        RenewLate,
        _renew_late,
        lambda world: (tuple(world.clients), world.group.ids, (1, 2, 4)),
        cannot_ask,
        weight=24,
        allowed=lambda world: world.group.config.stories and counts_leases(world),
    ),
)
"""The compound actions, enabled only if the Raft group's configuration sets ``stories``."""
