"""Section 6 and dissertation, chapter 4: what a change makes of a configuration, or why not.

The rules of etcd-io/raft's ``confchange``: what may be done in one step, what needs two.
"""

import pytest

from tests.model.raft.paper.vocabulary import (
    ADD,
    LEARN,
    LEAVE,
    REMOVE,
    UPDATE,
    ConfChangeTransition,
)
from tests.model.raft.paper.vocabulary import conf_change as asked
from wavetank.model.raft.conf_change import ConfChangeSingle, Configuration
from wavetank.model.raft.membership import (
    ConfChangeRejected,
    ConfigAndProgress,
    apply_simple_change,
    compute_conf_change,
    leave_joint,
    restore_configuration,
)

THREE = Configuration((1, 2, 3), (), (4,))
JOINT = Configuration((1, 2, 3), (1, 4, 5), (6,))


def after_conf_change(configuration: Configuration, *singles, **how) -> Configuration | str:
    """The configuration after a change, or the words with which it is refused."""
    changed = compute_conf_change(
        restore_configuration(configuration, 7), asked(*singles, **how), 7
    )
    return changed.why if isinstance(changed, ConfChangeRejected) else changed.configuration


def test_6_leader_tracks_progress_for_every_member() -> None:
    """Section 6: voters of both halves and learners; nothing is known of any of them yet."""
    roster = restore_configuration(JOINT, 7)
    assert list(roster.progress) == [1, 2, 3, 4, 5, 6]
    assert {peer: each.learner for peer, each in roster.progress.items()} == {
        **dict.fromkeys((1, 2, 3, 4, 5), False),
        6: True,
    }
    assert {(each.match, each.next, each.active) for each in roster.progress.values()} == {
        (0, 7, True)
    }


@pytest.mark.parametrize(("last", "following"), [(0, 1), (1, 1), (2, 2)])
def test_6_new_member_is_probed_from_the_last_index(last: int, following: int) -> None:
    """Section 6 (etcd): next is the last index, and at least 1, for it is beyond match."""
    roster = restore_configuration(THREE, last)
    assert {each.next for each in roster.progress.values()} == {following}
    changed = compute_conf_change(roster, asked((ADD, 9)), last)
    assert isinstance(changed, ConfigAndProgress)
    assert (changed.progress[9].next, changed.progress[9].match) == (following, 0)
    assert changed.progress[9].active


@pytest.mark.parametrize(
    ("singles", "result"),
    [
        (((ADD, 5),), Configuration((1, 2, 3, 5), (), (4,))),
        (((ADD, 4),), Configuration((1, 2, 3, 4))),
        (((REMOVE, 3),), Configuration((1, 2), (), (4,))),
        (((REMOVE, 4),), Configuration((1, 2, 3))),
        (((LEARN, 5),), Configuration((1, 2, 3), (), (4, 5))),
        (((LEARN, 3),), Configuration((1, 2), (), (3, 4))),
        (((LEARN, 4),), THREE),
        (((UPDATE, 3),), THREE),
    ],
)
def test_4_1_simple_change_adds_promotes_demotes_or_removes_a_member(
    singles, result: Configuration
) -> None:
    """Dissertation, 4.1: one member is added, promoted, demoted or removed."""
    assert after_conf_change(THREE, *singles) == result


def test_4_1_simple_change_of_two_voters_is_refused() -> None:
    """Dissertation, 4.1: majorities of the two configurations might not overlap."""
    two = (ConfChangeSingle(ADD, 5), ConfChangeSingle(ADD, 6))
    roster = restore_configuration(THREE, 7)
    assert apply_simple_change(roster, two, 7) == ConfChangeRejected(
        "more than one voter changed without entering joint config"
    )
    replaced = (ConfChangeSingle(ADD, 5), ConfChangeSingle(REMOVE, 3))
    assert isinstance(apply_simple_change(roster, replaced, 7), ConfChangeRejected)
    back_and_forth = (ConfChangeSingle(ADD, 5), ConfChangeSingle(REMOVE, 5))
    assert apply_simple_change(roster, back_and_forth, 7) == roster
    learners = (ConfChangeSingle(LEARN, 5), ConfChangeSingle(LEARN, 6), ConfChangeSingle(ADD, 4))
    changed = apply_simple_change(roster, learners, 7)
    assert isinstance(changed, ConfigAndProgress)
    assert changed.configuration == Configuration((1, 2, 3, 4), (), (5, 6))


@pytest.mark.parametrize(
    ("singles", "result"),
    [
        (
            ((LEARN, 2), (LEARN, 3)),
            Configuration((1,), (1, 2, 3), (4,), (2, 3), auto_leave=True),
        ),
        (
            ((LEARN, 3), (REMOVE, 4)),
            Configuration((1, 2), (1, 2, 3), (), (3,), auto_leave=True),
        ),
        (
            ((REMOVE, 1), (ADD, 4)),
            Configuration((2, 3, 4), (1, 2, 3), (), auto_leave=True),
        ),
        (
            ((LEARN, 2), (LEARN, 3), (REMOVE, 2)),
            Configuration((1,), (1, 2, 3), (4,), (3,), auto_leave=True),
        ),
        (
            ((LEARN, 2), (LEARN, 3), (ADD, 2)),
            Configuration((1, 2), (1, 2, 3), (4,), (3,), auto_leave=True),
        ),
    ],
)
def test_6_multiple_changes_enter_a_joint_configuration(singles, result: Configuration) -> None:
    """Section 6: the old voters are the outgoing half, the changes make the incoming one."""
    assert after_conf_change(THREE, *singles) == result
    changed = compute_conf_change(restore_configuration(THREE, 7), asked(*singles), 7)
    assert isinstance(changed, ConfigAndProgress)
    assert list(changed.progress) == list(result.members())


def test_6_leave_joint_drops_outgoing_only_members() -> None:
    """Section 6: the outgoing half is gone, who waited to be a learner is one."""
    joint = Configuration((1, 2), (1, 3, 4, 5), (6,), (3, 5), auto_leave=True)
    left = leave_joint(restore_configuration(joint, 7))
    assert isinstance(left, ConfigAndProgress)
    assert left.configuration == Configuration((1, 2), (), (3, 5, 6))
    assert {peer: each.learner for peer, each in left.progress.items()} == {
        1: False,
        2: False,
        3: True,
        5: True,
        6: True,
    }


@pytest.mark.parametrize(
    ("configuration", "singles", "how", "why"),
    [
        (
            JOINT,
            ((ADD, 9),),
            ConfChangeTransition.AUTO,
            "can't apply simple config change in joint config",
        ),
        (JOINT, ((ADD, 8), (ADD, 9)), ConfChangeTransition.AUTO, "config is already joint"),
        (JOINT, ((ADD, 9),), ConfChangeTransition.EXPLICIT, "config is already joint"),
        (THREE, (), ConfChangeTransition.AUTO, "can't leave a non-joint config"),
        (Configuration((1,)), ((REMOVE, 1),), ConfChangeTransition.AUTO, "removed all voters"),
        (Configuration((1,)), ((LEARN, 1),), ConfChangeTransition.AUTO, "removed all voters"),
        (
            THREE,
            ((REMOVE, 1), (REMOVE, 2), (LEARN, 3)),
            ConfChangeTransition.AUTO,
            "removed all voters",
        ),
        (
            Configuration((), (), (1,)),
            ((ADD, 2),),
            ConfChangeTransition.EXPLICIT,
            "can't make a zero-voter config joint",
        ),
    ],
)
def test_6_invalid_conf_change_is_refused(configuration, singles, how, why: str) -> None:
    """Section 6 (etcd): no second joint configuration, no way out of none, and always a voter."""
    assert after_conf_change(configuration, *singles, how=how) == why
    assert (asked(*singles, how=how) == LEAVE) is (singles == ())
