"""A world of your own, for exhaustive search: candidates who are too polite to get a lease.

    wavetank explore polite candidates=4 --with examples/own_world.py --symmetry
    wavetank explore polite --with examples/own_world.py --liveness

Never do two lead. But they can give way to each other for ever, which no fixed order of turns
shows. ``parts``, ``touches`` and ``symmetries`` only make the search quicker.
"""

from collections.abc import Iterator
from typing import NewType

from attrs import frozen

from wavetank import (
    Action,
    Component,
    FrozenMap,
    Model,
    Rule,
    Symmetry,
    Transition,
    add_model,
    always,
    eventually,
)

Candidate = NewType("Candidate", int)


@frozen
class Config:
    candidates: int = 2


@frozen
class Lease:
    """Each candidate is idle, asking, yielding or leading."""

    states: FrozenMap[Candidate, str]

    def where(self, who: Candidate, state: str) -> Transition["Lease"]:
        return Transition(Lease(self.states.set(who, state)))


@frozen
class Ask(Action):
    who: Candidate


@frozen
class LookAround(Action):
    who: Candidate


@frozen
class GiveWay(Action):
    who: Candidate


def look_around(lease: Lease, action: LookAround) -> Transition[Lease]:
    is_alone = all(state == "idle" for who, state in lease.states.items() if who != action.who)
    return lease.where(action.who, "leading" if is_alone else "yielding")


def rule(action, state, step, touches=None) -> Rule[Lease]:
    """What any candidate may do who is in this state."""
    return Rule(
        action,
        step,
        domains=lambda lease: (tuple(lease.states),),
        why_not=lambda lease, a: None if lease.states[a.who] == state else f"it is not {state}",
        touches=touches,
    )


def its_own(action: Ask | GiveWay) -> tuple[str]:
    return (f"states.{action.who}",)


add_model(
    Model(
        name="polite",
        config=Config,
        start=lambda config: Lease(FrozenMap({n + 1: "idle" for n in range(config.candidates)})),
        rules=(
            rule(Ask, "idle", lambda lease, a: lease.where(a.who, "asking"), its_own),
            rule(LookAround, "asking", look_around),
            rule(GiveWay, "yielding", lambda lease, a: lease.where(a.who, "idle"), its_own),
        ),
        components=(Component("polite", lambda lease: lease),),
        recovery=lambda lease: tuple(
            do(who) for who in lease.states for do in (Ask, LookAround, GiveWay)
        ),
        parts=("states.*",),
        symmetries=(Symmetry("candidates", Candidate, lambda start: start.states),),
    )
)


@always("polite", source="what a lease is for")
def at_most_one_leads(lease: Lease) -> Iterator[str]:
    """No two candidates lead."""
    leaders = [who for who, state in lease.states.items() if state == "leading"]
    if len(leaders) > 1:
        yield f"candidates {leaders} lead"


@eventually("polite", source="what a lease is for", within=3)
def some_candidate_leads(lease: Lease) -> Iterator[str]:
    """One of the candidates comes to lead."""
    if "leading" not in lease.states.values():
        yield "nobody leads"
