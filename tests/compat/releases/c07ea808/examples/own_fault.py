"""A fault of your own: wavetank hunt --world raft --with examples/own_fault.py"""

from wavetank import (
    Action,
    RaftGroup,
    Transition,
    add_rule,
    evolve,
    fault_rule,
    founding_disk,
    frozen,
)


@frozen
class LoseDisk(Action):
    """A member that is down comes back with an empty disk."""

    member: int

    def sentence(self) -> str:
        return f"member {self.member} loses its disk"


def lose(group: RaftGroup, action: LoseDisk) -> Transition[RaftGroup]:
    member = evolve(group.members[action.member], disk=founding_disk(group.config))
    return Transition(evolve(group, members=group.members.set(action.member, member)))


def is_up(group: RaftGroup, action: LoseDisk) -> str | None:
    return None if group.node(action.member) is None else "it is up"


add_rule("raft", fault_rule("crash", LoseDisk, lose, lambda g: (tuple(g.members),), is_up))
