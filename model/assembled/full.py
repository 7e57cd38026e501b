"""The ``full`` model: the control plane on top of Raft-replicated etcd.

It runs the control plane code of ``kube`` with the store replaced by the servers of ``etcd``. A
write is sent by the API server, proposed, replicated, applied and acknowledged in separate steps.
Any step can fail, and the leader can change in between. Every behaviour of the smaller models is
also possible here.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from wavetank.model.assembled.fair_round import fair_round
from wavetank.model.assembled.full_form import form_of
from wavetank.model.assembled.full_state import (
    FullConfig,
    FullState,
    start_full,
    with_etcd,
    with_group,
    with_plane,
)
from wavetank.model.assembled.kube import STOCK, cast_of
from wavetank.model.assembled.raft import calm_raft
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.canonical_form import go_on_alike
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.programs import OfProgram, Programs, name_of, request_of
from wavetank.model.cluster.recovery import calm_round
from wavetank.model.cluster.replicated_etcd import WATCH, connect, hang_up, time_out
from wavetank.model.cluster.rules import plane_rules
from wavetank.model.cluster.servers import RestartServer
from wavetank.model.cluster.symmetry import SYMMETRIES
from wavetank.model.etcd.actions import SERVER_RULES, chores
from wavetank.model.etcd.cluster import EtcdState
from wavetank.model.etcd.quiescence import REPLICATE, REPLICATE_AROUND, Replicate, is_quiet
from wavetank.model.etcd.raft_adapter import newest_configuration
from wavetank.model.etcd.snapshot_actions import HEAL_LATE
from wavetank.model.etcd.watch_actions import FILL_RULE, PROGRESS_RULE
from wavetank.model.interface import (
    Action,
    Component,
    Model,
    Row,
    Rule,
    Schedule,
    Steps,
    Transition,
)
from wavetank.model.raft.group import rules as raft
from wavetank.model.raft.group.clocks import TIME_OUT
from wavetank.model.raft.group.crashes import CRASH
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.storage_actions import COMPACT
from wavetank.model.raft.group.symmetry import of_members
from wavetank.model.raft.group.transport import REPORT_SNAPSHOT
from wavetank.model.semantic_types import MemberId, Moment, ProcessName
from wavetank.model.values import frozen

Moved = Transition[FullState]

WRITES_MOST = 24
"""The maximum number of writes in one :class:`WorkOff`."""


@frozen
class ElectFirst(Action):
    """Compound action: elect the group's first leader, with no other steps interleaved.

    ``member``: the ID of the member to elect.
    """

    member: MemberId

    def sentence(self) -> str:
        return f"etcd elects member {self.member} as its first leader"


@frozen
class WorkOff(Action):
    """Compound action: a process catches up and etcd commits each of its writes, uninterrupted.

    ``process``: the name of the process.
    """

    process: ProcessName

    def sentence(self) -> str:
        return f"{self.process} processes its pending work, and etcd commits its writes"


@frozen
class TimeOutWrite(OfProgram):
    """Action: an API server times out waiting for etcd's response to a program's request.

    Requests whose program no longer waits for them are named ``given up 1``, and so on.
    """

    def sentence(self) -> str:
        return f"{request_of(self.process, self.key)} times out with an unknown outcome"


@frozen
class ConnectApiServer(Action):
    """Action: an API server connects to an etcd member and opens its watch there.

    ``server``: the API server's name. ``member``: the member's ID.
    """

    server: str
    member: MemberId

    def sentence(self) -> str:
        return f"API server {self.server} connects to etcd member {self.member}"


@frozen
class Reboot(Action):
    """Compound action: an etcd member crashes and recovers, with no other steps interleaved.

    ``member``: its ID. Unsynced writes are lost. If it was the leader, it campaigns again.
    """

    member: MemberId

    def sentence(self) -> str:
        return f"etcd member {self.member} loses power, restarts from disk and catches up"


RAFT_WEIGHTS = {
    raft.TimeOut: 1,
    raft.Deliver: 8,
    raft.Sync: 4,
    raft.Apply: 4,
    raft.ApplyEntry: 0,
    raft.Restart: 3,
    raft.Crash: 1,
}


def _group(world: FullState) -> RaftGroup:
    return world.etcd.group


def _etcd(world: FullState) -> EtcdState:
    return world.etcd


def _plane(world: FullState) -> ControlPlane:
    return world.plane


def etcd_rules() -> Iterator[Row[FullState]]:
    """Yield the rules of the Raft group, the etcd servers and their watches."""
    for rule in (*raft.CONSENSUS_RULES, COMPACT, REPORT_SNAPSHOT):
        weight = RAFT_WEIGHTS.get(rule.action, 1)
        if isinstance(rule, Schedule):
            yield rule.lift(_group, weight=weight, prefix="raft")
        else:
            yield rule.lift(_group, with_group, weight=weight, prefix="raft")
    for served in (*SERVER_RULES, FILL_RULE, PROGRESS_RULE):
        yield served.lift(_etcd, with_etcd)
    yield REPLICATE.lift(_etcd, weight=12)
    yield HEAL_LATE.lift(_etcd)
    yield REPLICATE_AROUND.lift(_etcd)


def _plane_moved(world: FullState, moved: Transition[ControlPlane]) -> Moved:
    """Apply a control plane step, and abandon etcd requests that are no longer being handled."""
    before, after = world.plane, moved.world
    if after.servers is before.servers and after.etcd is before.etcd:
        return with_plane(world, moved)
    return with_plane(world, hang_up(moved.world, moved.observed))


def _lifted(row: Row[ControlPlane]) -> Row[FullState]:
    return row.lift(_plane) if isinstance(row, Schedule) else row.lift(_plane, _plane_moved)


def _worked_off(catch_up: Row[ControlPlane], world: FullState, action: WorkOff) -> Steps[FullState]:
    """Alternate between running the process up to its next write and replicating that write."""
    name = action.process
    for _ in range(WRITES_MOST):
        if catch_up.why_not(world.plane, CatchUp(name)) is not None:
            return
        world = yield CatchUp(name)
        process = world.plane.processes[name]
        if any(waits_for_etcd(world.plane, name, number) for number in process.running):
            if not is_quiet(world.etcd):
                world = yield Replicate()
        elif not process.unsent():
            return


def _elected_first(world: FullState, action: ElectFirst) -> Steps[FullState]:
    """Fire the member's election timer, then replicate until etcd is idle."""
    world = yield raft.TimeOut(action.member)
    if not is_quiet(world.etcd):
        yield Replicate()


def _rebooted(world: FullState, action: Reboot) -> Steps[FullState]:
    node, campaign = world.etcd.group.node(action.member), raft.TimeOut(action.member)
    yield raft.Crash(action.member, "nothing")
    world = yield raft.Restart(action.member)
    if node and node.leader == node.id and TIME_OUT.why_not(world.etcd.group, campaign) is None:
        world = yield campaign
    if not is_quiet(world.etcd):
        yield Replicate()


def waits_for_etcd(plane: ControlPlane, process: ProcessName, number: int) -> bool:
    """Return whether a program's request, or one that it abandoned, still awaits its result."""
    running = plane.processes[process].running.get(number)
    if running is None:
        return (process, number) in plane.server_of(process).handling
    return running.sent and running.answer is None


def _abandoned(plane: ControlPlane, process: ProcessName) -> tuple[int, ...]:
    """Return the numbers of the process's abandoned requests that its API server still handles."""
    running = plane.processes[process].running
    handled = plane.server_of(process).handling
    return tuple(number for name, number in handled if name == process and number not in running)


def _why_not_wait(plane: ControlPlane, process: ProcessName, number: int) -> str | None:
    waits = waits_for_etcd(plane, process, number)
    return None if waits else f"{process} has no request pending in etcd"


OF_ETCD = Programs(
    _why_not_wait,
    "the process has no request pending in etcd",
    lambda plane, process: (*plane.processes[process].running, *_abandoned(plane, process)),
)
"""The programs that are waiting for etcd, and the requests that programs have abandoned."""


def own_rules(catch_up: Row[ControlPlane]) -> tuple[Row[FullState], ...]:
    """Return the rules that are specific to this model."""

    def processes(world: FullState) -> tuple[tuple[str, ...]]:
        return (world.plane.names,)

    def timed_out(world: FullState, action: TimeOutWrite) -> Moved:
        number = OF_ETCD.number(world.plane, action)
        assert number is not None
        return with_plane(world, time_out(world.plane, action.process, number))

    there = OF_ETCD.candidates(TimeOutWrite)

    def why_not_elect(world: FullState, action: ElectFirst) -> str | None:
        group = world.etcd.group
        if group.network.queues or any(m.disk.written.term for m in group.members.values()):
            return "an election has already started"
        return TIME_OUT.why_not(group, raft.TimeOut(action.member))

    def why_not_connect(world: FullState, action: ConnectApiServer) -> str | None:
        if world.etcd.server(action.member) is None:
            return f"member {action.member} is down"
        server = world.plane.servers[action.server]
        watches = server.cache is None or world.etcd.is_open(action.server, WATCH)
        there = watches and action.member == server.member
        return f"the API server is already connected to member {action.member}" if there else None

    return (
        Schedule(
            ElectFirst,
            _elected_first,
            lambda world: (world.etcd.group.ids,),
            why_not_elect,
            weight=24,
        ),
        Schedule(
            WorkOff,
            lambda world, action: _worked_off(catch_up, world, action),
            processes,
            lambda world, action: catch_up.why_not(world.plane, CatchUp(action.process)),
            weight=24,
        ),
        Schedule(
            Reboot,
            _rebooted,
            lambda world: (world.etcd.group.ids,),
            lambda world, it: CRASH.why_not(world.etcd.group, raft.Crash(it.member, "nothing")),
            weight=8,
            allowed=lambda world: world.config.reboots,
        ),
        Rule(
            TimeOutWrite,
            timed_out,
            lambda world: OF_ETCD.domains(world.plane),
            lambda world, action: OF_ETCD.refuse(world.plane, action),
            weight=2,
            candidates=lambda world: there(world.plane),
        ),
        Rule(
            ConnectApiServer,
            lambda world, action: with_plane(
                world, connect(world.plane, action.server, action.member)
            ),
            lambda world: (tuple(world.plane.servers), world.etcd.group.ids),
            why_not_connect,
            weight=2,
        ),
    )


def calm_full(world: FullState) -> tuple[Action, ...]:
    """Return one fair round: etcd's, timeouts of lost writes, then the control plane's.

    The control plane's writes go through etcd one at a time.
    """
    etcd_actions: list[Action] = list(calm_raft(world.etcd.group))
    etcd_actions.extend(chores(world.etcd))
    waiting = [
        TimeOutWrite(name, name_of(world.plane, name, number))
        for name in world.plane.processes
        for number in OF_ETCD.numbers(world.plane, name)
        if waits_for_etcd(world.plane, name, number)
    ]
    plane_actions = (
        WorkOff(action.process) if isinstance(action, CatchUp) else action
        for action in calm_round(world.plane)
    )
    voters = newest_configuration(world.etcd.group).voters
    connecting = [
        ConnectApiServer(each.name, each.member if each.member in voters else voters[0])
        for each in world.plane.servers.values()
    ]
    restarting = [RestartServer(name) for name in world.plane.servers]
    return (
        ElectFirst(MemberId(1)),
        *etcd_actions,
        Replicate(),
        *connecting,
        *restarting,
        Replicate(),
        *waiting,
        *plane_actions,
    )


def full_layer(
    extra: Iterable[Controller] = (),
    stock: Iterable[Controller] = STOCK,
    *,
    more: Iterable[Row[ControlPlane]] = (),
    begins: Moment = 0,
) -> Model[FullState]:
    """Build the ``full`` model with the ``stock`` controllers and ``extra`` ones, such as a user's.

    ``more``: additional control plane rules. ``begins``: the initial clock time. Raises
    ``ValueError`` if two controllers have the same name.
    """
    cast = cast_of(stock, extra)
    rules = (*plane_rules(cast), *more)
    catch_up = next(rule for rule in rules if rule.action is CatchUp)

    def start(config: FullConfig) -> FullState:
        world = start_full(cast, config, begins)
        for _ in range(config.kube.warm_up):
            world = fair_round(layer, world)
        return world

    layer = Model(
        name="full",
        config=FullConfig,
        start=start,
        rules=(
            *own_rules(catch_up),
            *(_lifted(row) for row in rules),
            *etcd_rules(),
        ),
        components=(
            Component("raft", _group),
            Component("etcd", _etcd),
            Component("kube", _plane),
            Component("full", lambda world: world),
        ),
        recovery=calm_full,
        shape=form_of,
        alike=lambda one, two: go_on_alike(one.plane, two.plane),
        symmetries=(of_members(_group), *(each.lift(_plane) for each in SYMMETRIES)),
    )
    return layer


FULL: Model[FullState] = full_layer()
