"""One Raft member, alone: a node with its disk and its application (etcdserver ``raft.go``).

Rules of this file: what a member holds on disk (``Disk``) and in memory (``Memory``) are values of
different types. :func:`step_member` knows no group: a member and what happens to it give the
member afterwards, the messages that it sends to others, and what could be seen. After every input
the node's Ready is taken at once and its order is kept (``model/raft/ready.py``): what the Ready
says is written and nothing else, what promises nothing leaves, the rest waits until the disk has
synced; committed entries wait to be applied.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from enum import Enum
from typing import Any

from attrs import frozen

from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.configure import apply_conf_change
from wavetank.model.raft.group.application import VALUES, Application, ValueList
from wavetank.model.raft.group.disk import (
    Disk,
    Write,
    left_after_crash,
    recovered,
    torn_by_crash,
    with_ready,
)
from wavetank.model.raft.group.observed import (
    Applied,
    Crashed,
    Handled,
    Promised,
    ReadConfirmed,
    Restarted,
    Restored,
    progress_between,
)
from wavetank.model.raft.log import Entry, Snapshot
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import NONE, Applying, Node, NodeConfig, ReadOnly, Stable
from wavetank.model.raft.read import read_index
from wavetank.model.raft.ready import (
    RawNode,
    Ready,
    apply_response,
    hard_state,
    has_ready,
    is_promise,
    leaves_at_once,
    soft_state,
    take_ready,
    waits_for_sync,
)
from wavetank.model.raft.start import start_node
from wavetank.model.raft.step import step
from wavetank.model.raft.timers import tick, time_out
from wavetank.model.sorts import MemberId
from wavetank.model.world import Observation


@frozen(slots=False)
class Memory:
    """What a crash loses: the running node, and what it has asked for that is not done yet.

    ``node``: the node itself; its Ready is always taken.
    ``writes``: what the disk is still to hold, oldest first; all is synced together, with
    asynchronous storage writes one by one.
    ``told``: with those, what the disk has told the node and the node has not heard yet.
    ``to_apply``: the entries that were handed out for applying, in order.
    ``state``: the application's, with all applied that is not in ``to_apply``.
    ``asked``: the reads of its own clients that are not confirmed yet, each with the latest context
    it was asked under.
    """

    node: Node
    writes: tuple[Write, ...] = ()
    told: tuple[Message, ...] = ()
    to_apply: tuple[Entry, ...] = ()
    state: Any = ()
    asked: FrozenMap[str, str] = FrozenMap()


@frozen
class Member:
    """One member.

    ``disk``: what Raft has written.
    ``memory``: None while it is down.
    ``saved``: what its application has on disk of its own; a crash leaves it.
    ``application``: what it does with what is committed.
    """

    disk: Disk
    memory: Memory | None
    saved: Hashable = None
    application: Application = VALUES


class Local(Enum):
    """What can happen to a member that no message brings."""

    TICK = "its clock ticks"
    TIME_OUT = "its election timer fires"
    SYNC = "its disk has done its oldest write"
    HEAR_DISK = "its node hears what its disk has told it"
    APPLY = "its application applies the next entry that it was handed"

    __hash__ = object.__hash__


_TICK, _TIME_OUT = (Message(kind, NONE, NONE) for kind in (MessageType.BEAT, MessageType.HUP))

Input = Message | Local
"""What can happen to a member: a message, from another or from its own application, or that."""


@frozen
class Outcome:
    """What became of a member: itself, the messages ``sent`` to others in order, what was seen.

    ``member``: what it is now. ``observed``: what the outside could see, in order.
    """

    member: Member
    sent: tuple[Message, ...] = ()
    observed: tuple[Observation, ...] = ()


def new_member(
    member_id: MemberId, config: NodeConfig, disk: Disk, saved: Hashable, application: Application
) -> Member:
    """A member that is started for the first time; its disk says how its group begins."""
    node = start_node(member_id, config, disk.synced)
    memory = Memory(node, state=_booted(member_id, disk.synced, saved, application))
    return Member(disk, memory, saved, application)


def _booted(member_id: MemberId, stable: Stable, saved: Hashable, application: Application) -> Any:
    return application.restore(application.boot(member_id, saved), stable.snapshot)


def step_member(member: Member, given: Input) -> Outcome:
    """The member after something has happened to it. It must be up."""
    memory = member.memory
    assert memory is not None
    doing = _Doing(member)
    match given:
        case Local.TICK:
            doing.absorb(doing.handled(memory.node, _TICK, tick(memory.node)))
        case Local.TIME_OUT:
            doing.absorb(doing.handled(memory.node, _TIME_OUT, time_out(memory.node)))
        case Local.SYNC:
            doing.release()
        case Local.HEAR_DISK:
            doing.hear_disk()
        case Local.APPLY:
            doing.apply()
        case _:
            doing.absorb(doing.handled(memory.node, given, step(memory.node, given)))
    return doing.outcome()


def read_asked(member: Member, read: str, context: str) -> Outcome:
    """The application asks for a linearizable read, and remembers under which context it did."""
    doing = _Doing(member)
    memory = doing.memory
    doing.memory = evolve(memory, asked=memory.asked.set(read, context))
    message = Message(MessageType.READ_INDEX, doing.id, doing.id, context=context)
    doing.absorb(doing.handled(memory.node, message, read_index(memory.node, context)))
    return doing.outcome()


def restart_member(member: Member, member_id: MemberId, config: NodeConfig) -> Outcome:
    """The member runs again, from what is on its disk."""
    stable = recovered(member.disk)
    node = start_node(member_id, config, stable)
    state = _booted(member_id, stable, member.saved, member.application)
    memory = Memory(node, state=state)
    disk = Disk(stable, stable)
    doing = _Doing(Member(disk, memory, member.saved, member.application))
    doing.seen.append(Restarted(member_id, stable.snapshot))
    doing.take(node, node)
    return doing.outcome()


def crash_member(member: Member, member_id: MemberId, kept: str) -> Outcome:
    """The member loses its memory; ``kept`` as in :func:`left_after_crash`."""
    disk = left_after_crash(member.disk, kept)
    return Outcome(evolve(member, disk=disk, memory=None), (), (Crashed(member_id),))


def tear_member(member: Member, member_id: MemberId) -> Outcome:
    """The member loses its memory in the middle of writing its last new entry."""
    disk = torn_by_crash(member.disk)
    return Outcome(evolve(member, disk=disk, memory=None), (), (Crashed(member_id),))


def snapshot_of(member: Member) -> Snapshot:
    """A snapshot of all that was applied: the application's, and the configuration as of then."""
    memory = member.memory
    assert memory is not None
    return _snapshot(memory, member.application)


def _snapshot(memory: Memory, application: Application) -> Snapshot:
    node = memory.node
    term = node.log.term_at(node.applied)
    assert term is not None
    return Snapshot(node.applied, term, node.configuration, application.snapshot(memory.state))


class _Doing:
    """A member while something happens to it, with what it has sent and shown so far."""

    def __init__(self, member: Member) -> None:
        assert member.memory is not None
        self.member = member
        self.disk = member.disk
        self.memory: Memory = member.memory
        self.id = member.memory.node.id
        self.sent: list[Message] = []
        self.seen: list[Observation] = []

    def outcome(self) -> Outcome:
        """All of it."""
        before = self.member
        if self.memory is before.memory and self.disk is before.disk:
            return Outcome(before, tuple(self.sent), tuple(self.seen))
        member = Member(self.disk, self.memory, before.saved, before.application)
        return Outcome(member, tuple(self.sent), tuple(self.seen))

    def handled(self, before: Node, given: Message, after: Node) -> Node:
        """The node after an input, which is shown where Raft runs alone."""
        if type(self.member.application) is ValueList:
            self.seen.append(Handled(before, given, after))
        return after

    def absorb(self, node: Node) -> None:
        """Put the node back after an input, and do what its Ready asks for."""
        before = self.memory.node
        if node is not before:
            self.take(before, node)

    def take(self, before: Node, node: Node) -> None:
        """Take the Ready of what an input has made of the node."""
        self.seen += progress_between(before, node)
        raw = RawNode(node, soft_state(before), hard_state(before))
        if not has_ready(raw):
            self.memory = evolve(self.memory, node=node)
            return
        ready, raw = take_ready(raw)
        at_once, waiting = _sorted(ready, raw)
        memory = evolve(self.memory, node=raw.node)
        at_once = [self._with_current_state(each, memory) for each in at_once]
        if ready.snapshot is not None:
            # All that waits to be applied is in the snapshot, and its bytes count no longer.
            node = evolve(raw.node, applying=Applying(raw.node.applying.index))
            memory = evolve(memory, node=node, to_apply=())
        elif ready.committed_entries:
            memory = evolve(memory, to_apply=memory.to_apply + ready.committed_entries)
        self.memory = memory
        if ready.read_states:
            self._confirm(ready)
        if self.memory.writes or ready.must_sync or ready.snapshot is not None:
            self._ask(ready, waiting)
        else:
            if ready.hard_state is not None:  # the commit index alone: it may be lost
                self.disk = Disk(self.disk.synced, with_ready(self.disk.written, ready))
            at_once += waiting
        self._send(at_once)

    def _with_current_state(self, message: Message, memory: Memory) -> Message:
        """A MsgSnap with a snapshot of what is applied now, which is never older than the node's.

        The receiver may have become a member since the last snapshot was saved (etcdserver
        ``createMergedSnapshotMessage``).
        """
        if message.type is not MessageType.SNAP:
            return message
        return evolve(message, snapshot=_snapshot(memory, self.member.application))

    def _confirm(self, ready: Ready) -> None:
        """The application learns which reads it may serve, and at which index."""
        memory, node = self.memory, self.memory.node
        on_lease = node.config.read_only is ReadOnly.LEASE_BASED
        contexts = [each.context for each in ready.read_states]
        self.seen.extend(
            ReadConfirmed(self.id, each.context, each.index, node.term, on_lease)
            for each in ready.read_states
        )
        left = {read: under for read, under in memory.asked.items() if under not in contexts}
        state, seen = self.member.application.confirm(memory.state, ready.read_states)
        self.seen.extend(seen)
        self.memory = evolve(memory, asked=FrozenMap(left), state=state)

    def _ask(self, ready: Ready, waiting: list[Message]) -> None:
        """Ask the disk to write what the Ready says, and to let ``waiting`` go once it is there."""
        disk, memory = self.disk, self.memory
        writes = memory.writes
        wanted = with_ready(writes[-1].stable if writes else disk.written, ready)
        if not memory.node.config.async_storage_writes:
            held = _latest(writes[0].messages, waiting) if writes else tuple(waiting)
            writes = (Write(wanted, held),)
        else:
            writes = (*writes, Write(wanted, tuple(waiting)))
        self.disk = Disk(disk.synced, writes[0].stable)
        self.memory = evolve(memory, writes=writes)

    def release(self) -> None:
        """The disk has done the oldest write: what waited for it is sent, the node is told."""
        memory = self.memory
        done, left = memory.writes[0], memory.writes[1:]
        self.disk = Disk(done.stable, left[0].stable if left else done.stable)
        memory = evolve(memory, writes=left)
        for message in done.messages:
            if message.type is MessageType.STORAGE_APPEND_RESP and message.snapshot is not None:
                memory = self._installed(memory, message.snapshot)
                self.seen.append(Restored(self.id, message.snapshot))
        self.memory = memory
        self._send(done.messages)

    def _installed(self, memory: Memory, snapshot: Snapshot) -> Memory:
        """The application's state is that of the snapshot."""
        node = evolve(memory.node, snapshot=snapshot)
        state = self.member.application.restore(memory.state, snapshot)
        return evolve(memory, node=node, state=state)

    def _send(self, messages: Sequence[Message]) -> None:
        """Send messages; those to the member itself arrive at once, but from a slow disk."""
        own: list[Message] = []
        for message in messages:
            (own if message.target == self.id else self.sent).append(message)
            if is_promise(message):
                self.seen.append(Promised(self.id, message))
        if not own:
            return
        if self.memory.node.config.async_storage_writes:
            self.memory = evolve(self.memory, told=(*self.memory.told, *own))
        else:
            self._hear(own)

    def _hear(self, messages: Sequence[Message]) -> None:
        node = self.memory.node
        for message in messages:
            node = self.handled(node, message, step(node, message))
        self.absorb(node)

    def hear_disk(self) -> None:
        """The node hears all that its disk has told it."""
        told = self.memory.told
        self.memory = evolve(self.memory, told=())
        self._hear(told)

    def apply(self) -> None:
        """The application applies the next entry; the node, if that is a configuration change."""
        memory = self.memory
        entries, left = memory.to_apply[:1], memory.to_apply[1:]
        node = memory.node
        if entries[0].change is not None:
            node = apply_conf_change(node, entries[0].change)
        node = step(node, apply_response(node, entries))
        state, seen = self.member.application.apply(memory.state, entries)
        self.memory = evolve(memory, to_apply=left, state=state)
        self.seen.append(Applied(self.id, entries))
        self.seen.extend(seen)
        self.absorb(node)


def _sorted(ready: Ready, raw: RawNode) -> tuple[list[Message], list[Message]]:
    """What a Ready sends: what may leave at once, and what must wait for its writes."""
    at_once: list[Message] = []
    waiting: list[Message] = []
    for message in ready.messages:
        if message.type is MessageType.STORAGE_APPEND:
            for response in message.responses:
                (waiting if waits_for_sync(response) else at_once).append(response)
        elif message.type is not MessageType.STORAGE_APPLY:
            held = not leaves_at_once(message, raw.node.config)
            (waiting if held else at_once).append(message)
    for message in raw.steps_on_advance:
        if message.type is not MessageType.STORAGE_APPLY_RESP:
            (waiting if waits_for_sync(message) else at_once).append(message)
    return at_once, waiting


def _latest(held: tuple[Message, ...], more: list[Message]) -> tuple[Message, ...]:
    """All that waits; of what the disk is to tell the node about its log, only the latest."""
    if any(message.type is MessageType.STORAGE_APPEND_RESP for message in more):
        held = tuple(
            message
            for message in held
            if message.type is not MessageType.STORAGE_APPEND_RESP or message.snapshot is not None
        )
    return (*held, *more)
