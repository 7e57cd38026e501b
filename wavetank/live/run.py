"""A run: a cluster, clients and watches, faults for a while, then peace, and what is left."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from random import Random
from threading import Event as Flag
from threading import Thread, Timer

from attrs import frozen

from wavetank.live.asking import hash_of, status_of
from wavetank.live.clients import ANSWER_MOST, Asker, answer_of
from wavetank.live.faults import restore, strike
from wavetank.live.leases import hold_leases, note_the_calm
from wavetank.live.links import Links
from wavetank.live.members import Member, three_members
from wavetank.live.notes import Line, Notes
from wavetank.live.watchers import PATIENCE, Watcher, changes_at
from wavetank.model.etcd.lease_requests import LeaseLeases, LeaseLeasesReply, LeaseRevoke
from wavetank.model.etcd.requests import Compact, Range
from wavetank.real_etcd.client import Client
from wavetank.real_etcd.server import version_of

PEACE_MOST = 30.0
"""Seconds that the cluster has to become whole after the last fault."""


@frozen
class Plan:
    """What to do: for so many ``seconds``, from which ``seed``, with which ``faults``.

    ``clients`` in all, each with a request every ``pace`` seconds on average, about ``keys`` keys
    at a time. ``local_reads``: reads are of one member's own store, which promises less than is
    asked of them then: so one sees what a violation looks like. ``slow_applies``: writes take
    members long to apply, so that faults strike in the middle of that.
    """

    seconds: float = 20.0
    seed: int = 0
    faults: tuple[str, ...] = ()
    clients: int = 6
    keys: int = 3
    pace: float = 0.02
    local_reads: bool = False
    slow_applies: bool = False


def live(plan: Plan, binary: Path, tell: Callable[[str], None] = lambda _: None) -> list[Line]:
    """Run the plan; its history. An interrupt ends the faults at once, and is a line of it."""
    links, notes, random = Links(), Notes(), Random(plan.seed)
    with three_members(binary, links) as members:
        statuses = {member.name: status_of(member.address) for member in members}
        links.names = {said.member: name for name, said in statuses.items() if said is not None}
        notes.tell(
            "cluster", "began", etcd=version_of(binary), seed=plan.seed, clients=plan.clients
        )
        watchers = [Watcher(f"the watch at {each.name}", each.address, notes) for each in members]
        of_deletes = Watcher("the watch of deletes", members[0].address, notes, ("put",))
        with _threads(Flag(), [watcher.watch for watcher in (*watchers, of_deletes)]):
            try:
                with _threads(Flag(), list(_work(plan, members, links, notes, random))):
                    _wait(
                        plan.seconds, lambda left: tell(f"{len(notes.lines):,} lines, {left:.0f} s")
                    )
            except KeyboardInterrupt:
                notes.tell("cluster", "interrupted")
            restore(members, links)
            tell("the faults are over")
            revisions = _peace(members, watchers)
        if revisions is not None:
            _take_stock(members, revisions, notes)
    return notes.lines


def _work(
    plan: Plan, members: Sequence[Member], links: Links, notes: Notes, random: Random
) -> Iterator[Callable[[Flag], None]]:
    for number in range(plan.clients):
        asker = _asker(plan, number, members, notes, random)
        yield partial(asker.work, keys=plan.keys, pace=plan.pace)
    yield partial(strike, members, links, plan.faults, Random(random.getrandbits(32)), notes)
    for each in members:
        yield partial(
            hold_leases,
            f"holder at {each.name}",
            each.address,
            Random(random.getrandbits(32)),
            notes,
        )
    yield partial(note_the_calm, [each.address for each in members], notes)


def _asker(
    plan: Plan, number: int, members: Sequence[Member], notes: Notes, random: Random
) -> Asker:
    member = members[number % len(members)]
    own = Random(random.getrandbits(32))
    name, local = f"c{number + 1}", plan.local_reads
    return Asker(
        name,
        member.name,
        member.address,
        own,
        notes,
        lambda: member.starts,
        local,
        plan.slow_applies,
    )


@contextmanager
def _threads(over: Flag, work: Sequence[Callable[[Flag], None]]) -> Iterator[None]:
    """The work is done in threads while the block runs; they are told when it is ``over``."""
    threads = [Thread(target=each, args=(over,), daemon=True) for each in work]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        over.set()
        for thread in threads:
            thread.join()


def _wait(seconds: float, tell: Callable[[float], None]) -> None:
    until = time.monotonic() + seconds
    while (left := until - time.monotonic()) > 0:
        tell(left)
        time.sleep(min(0.5, left))


def _peace(members: Sequence[Member], watchers: Sequence[Watcher]) -> list[int] | None:
    """The members' revisions once all have applied the same and told it; None if they never do."""
    until = time.monotonic() + PEACE_MOST
    while time.monotonic() < until:
        is_still = _without_leases(members[0])
        statuses = [said for member in members if (said := status_of(member.address))]
        if is_still and len(statuses) == len(members) and len({s.applied for s in statuses}) == 1:
            revisions = [status.revision for status in statuses]
            if all(w.revision >= at for w, at in zip(watchers, revisions, strict=True)):
                return revisions
        time.sleep(0.1)
    return None


def _without_leases(member: Member) -> bool:
    """Whether no lease is left that could change the store; those that are, are revoked."""
    with closing(Client(member.address, ANSWER_MOST)) as client:
        listed = answer_of(client, Range("l")) and answer_of(client, LeaseLeases())
        if not isinstance(listed, LeaseLeasesReply):
            return False
        ended = [answer_of(client, LeaseRevoke(lease)) for lease in listed.leases]
    return not ended


def _take_stock(members: Sequence[Member], revisions: Sequence[int], notes: Notes) -> None:
    """What each member stores; then a compaction, and a watch from before it."""
    common = min(revisions)
    for member, revision in zip(members, revisions, strict=True):
        events, hashed = changes_at(member.address, revision), hash_of(member.address, common)
        if events is not None and hashed is not None:
            notes.tell(
                member.name, "stored", revision=revision, upto=common, hash=hashed, events=events
            )
    with closing(Client(members[0].address)) as client:
        if common > 2 and answer_of(client, Compact(common)):
            notes.tell("cluster", "compacted", revision=common)
            late = Watcher("a watch from the beginning", members[0].address, notes)
            over = Flag()
            timer = Timer(PATIENCE, over.set)
            timer.start()
            late.once(over)
            timer.cancel()
