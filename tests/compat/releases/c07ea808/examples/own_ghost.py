"""What has happened so far: wavetank hunt --world raft --with examples/own_ghost.py"""

from collections.abc import Iterator

from wavetank import BecameLeader, RaftGroup, always, ghost


@ghost("raft", start=lambda group: (), sees=(BecameLeader,))
def who_has_led(
    led: tuple[int, ...], before: RaftGroup, seen: BecameLeader, after: RaftGroup
) -> tuple[int, ...]:
    """Who was elected so far, in order."""
    return (*led, seen.member)


@always("raft", source="our operations handbook, page 4", ghosts=(who_has_led,))
def leadership_comes_back_to_nobody(group: RaftGroup, led: tuple[int, ...]) -> Iterator[str]:
    """Nobody who has led, and another after them, leads again."""
    if len(led) > 2 and led[-1] != led[-2] and led[-1] in led[:-2]:
        yield f"member {led[-1]} leads again, after {led[-2]}"
