# lose_disk.py
from wavetank import Action, Transition, add_rule, evolve, fault_rule, founding_disk, frozen


@frozen
class LoseDisk(Action):
    member: int

    def sentence(self):
        return f"member {self.member} loses its disk"


def lose(group, action):
    member = evolve(group.members[action.member], disk=founding_disk(group.config))
    return Transition(evolve(group, members=group.members.set(action.member, member)))


def domains(group):
    """The possible values of each field of the action."""
    return (tuple(group.members),)


def why_not(group, action):
    """None if the action is enabled, otherwise the reason."""
    return None if group.node(action.member) is None else "the member is up"


add_rule("raft", fault_rule("crash", LoseDisk, lose, domains, why_not))
