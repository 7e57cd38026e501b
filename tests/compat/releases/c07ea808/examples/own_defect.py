"""A bug of your own, put into the model: would the invariants see it, and how soon?

wavetank hunt --with examples/own_defect.py --defect X1
wavetank bench defects X1 --with examples/own_defect.py --by all
"""

from wavetank import Defect, Replacement, add_defect


def half_is_enough(voters: int) -> int:
    """Right for three voters and for five, so a group of three never shows it."""
    return (voters + 1) // 2


add_defect(
    Defect(
        id="X1",
        name="half-is-a-quorum",
        title="Half of an even number of voters count as a majority.",
        source="a review of our own Raft",
        model="raft",
        breaks=("raft_leader_elected_by_voter_quorum",),
        replaces=(Replacement("wavetank.model.raft.quorum", "quorum_size", half_is_enough),),
    )
)
