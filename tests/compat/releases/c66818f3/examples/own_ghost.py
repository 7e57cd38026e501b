"""Example of a ghost (history) variable: wavetank hunt --model raft --with examples/own_ghost.py"""

from collections.abc import Iterator

from wavetank import BecameLeader, RaftGroup, always, ghost


@ghost("raft", start=lambda group: tuple[int, ...](), sees=(BecameLeader,))
def who_has_led(
    led: tuple[int, ...], before: RaftGroup, seen: BecameLeader, after: RaftGroup
) -> tuple[int, ...]:
    """The members elected leader so far, in order."""
    return (*led, seen.member)


@always("raft", source="our operations handbook, page 4", ghosts=(who_has_led,))
def leadership_comes_back_to_nobody(group: RaftGroup, led: tuple[int, ...]) -> Iterator[str]:
    """A former leader is never elected again after another member has been leader."""
    if len(led) > 2 and led[-1] != led[-2] and led[-1] in led[:-2]:
        yield f"member {led[-1]} is elected again after member {led[-2]}"
