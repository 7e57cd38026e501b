"""A seed makes the same actions as in release c07ea808, unless Hypothesis chooses them.

A correction of the model changes the runs that meet it. Each correction is therefore undone here,
so that any other change of the actions fails.
"""

import pytest

from tests.compat.fixtures import EXHAUSTIVE, SECOND, frozen
from tests.compat.observe import hunted_actions
from wavetank.core.defects.source_edit import SourceEdit, apply_edits

OLD_REQUEUE = SourceEdit("wavetank.model.client.life", "due", " if key not in process.muted", "")
"""That release requeued an owner when its expectations expired, which enabled other actions."""

OLD_RECONNECT = SourceEdit(
    "wavetank.model.assembled.full",
    "full_recovery_round",
    "if can_commit_through(state.etcd.group, each)",
    "",
)
"""Before 0.6.0, a recovery round left an API server on any voter, even one that stays down.

It now moves the server to a voter that follows the leader. A walk takes its work from that round,
and draws whether to delay each step, so one more ``ConnectApiServer`` shifts all later draws.
"""

OF_THIRD_RELEASE = {("kube", "walk", 3, 3000): {"actions": 3619, "digest": "3b431f427bf14e76"}}
"""Hunts that the new invariants of release 3644b9e3 changed, as that release makes them."""


def is_quick(world, driver, seed, steps, defect=None):
    return seed == 0 and not defect and driver == "walk"


@pytest.mark.slow
@pytest.mark.parametrize(
    "old",
    [
        row
        for row in frozen(SECOND, "actions")
        if row["hunt"]["driver"] in ("walk", "explore") and (EXHAUSTIVE or is_quick(**row["hunt"]))
    ],
    ids=lambda row: "-".join(map(str, row["hunt"].values())),
)
def test_a_seed_makes_the_same_actions(old):
    hunt = old["hunt"]
    with apply_edits([OLD_REQUEUE, OLD_RECONNECT]):
        # That release generated no configurations of `network`.
        found = hunted_actions(**hunt, generates=hunt["world"] != "network")
    expected = OF_THIRD_RELEASE.get(tuple(hunt.values()), old)
    assert found == {"actions": expected["actions"], "digest": expected["digest"]}
