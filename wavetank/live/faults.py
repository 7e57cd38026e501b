"""Fault injection for real etcd members: one fault at a time, chosen from a seed."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from random import Random
from threading import Event as Flag

from attrs import frozen

from wavetank.live.links import CLIENTS, Links
from wavetank.live.members import Member
from wavetank.live.notes import Notes

Undo = Callable[[], None]


@frozen
class Hit:
    """The target of a fault: one ``member``, the ``others``, and the ``links`` between them."""

    member: Member
    others: Sequence[Member]
    links: Links


def _kill(hit: Hit) -> Undo:
    hit.member.kill()
    return hit.member.start


def _kill_all(hit: Hit) -> Undo:
    members = (hit.member, *hit.others)
    for each in members:
        each.kill()

    def start_all() -> None:
        for each in members:
            each.start()

    return start_all


def _pause(hit: Hit) -> Undo:
    hit.member.pause()
    return hit.member.go_on


def _isolate(hit: Hit) -> Undo:
    names = [each.name for each in hit.others]
    hit.links.cut = frozenset(
        {(hit.member.name, name) for name in names} | {(name, hit.member.name) for name in names}
    )
    return hit.links.heal


def _deafen(hit: Hit) -> Undo:
    hit.links.cut = frozenset((each.name, hit.member.name) for each in hit.others)
    return hit.links.heal


def _lose_answers(hit: Hit) -> Undo:
    hit.links.cut = frozenset({(hit.member.name, CLIENTS)})
    return hit.links.heal


def _slow(hit: Hit) -> Undo:
    hit.links.slow = {(hit.member.name, each.name): 0.1 for each in hit.others}
    return hit.links.heal


KINDS: dict[str, Callable[[Hit], Undo]] = {
    "kill": _kill,
    "kill-all": _kill_all,
    "pause": _pause,
    "isolate": _isolate,
    "deafen": _deafen,
    "lose-answers": _lose_answers,
    "slow": _slow,
}
"""Faults by name: kill and restart one member or all, pause one, partition it in both directions or
inbound only, hold back its responses to clients, or delay its messages to its peers.
"""

LASTS = (0.3, 2.5)
"""Minimum and maximum duration of a fault, in seconds."""
RESTS = (0.3, 1.5)
"""Minimum and maximum time between two faults, in seconds."""


def strike(
    members: Sequence[Member],
    links: Links,
    kinds: Sequence[str],
    random: Random,
    notes: Notes,
    over: Flag,
) -> None:
    """Inject faults until ``over`` is set, undoing each before the next."""
    while kinds and not over.wait(random.uniform(*RESTS)):
        kind, member = random.choice(kinds), random.choice(members)
        others = [each for each in members if each is not member]
        notes.note("faults", "info", kind, value=member.name)
        undo = KINDS[kind](Hit(member, others, links))
        over.wait(random.uniform(*LASTS))
        undo()
        notes.note("faults", "info", "heal", value=member.name)


def restore(members: Sequence[Member], links: Links) -> None:
    """Heal all links, and resume or restart every member."""
    links.heal()
    for member in members:
        member.go_on()
        member.start()
