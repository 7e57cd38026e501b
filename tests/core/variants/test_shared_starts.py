"""A warm-up that tests share gives the states that each would compute."""

from itertools import islice

import pytest

from tests.core.variants.shared_starts import shared_starts  # noqa: F401
from wavetank.core.variants.control_plane import with_control_plane
from wavetank.core.variants.restrictions import Restrictions
from wavetank.core.variants.warm_ups import WarmUps
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.full import FULL
from wavetank.model.assembled.kube import KUBE


@pytest.mark.slow
@pytest.mark.usefixtures("shared_starts")
@pytest.mark.parametrize("model", [KUBE, FULL], ids=["kube", "full"])
def test_clusters_with_other_limits_share_their_rounds(model):
    planes = []
    for faults, operations in ({"lose_zone": 1}, []), ({}, ["drain", "replace_node"]):
        limits = Restrictions(faults=faults, user_operations=operations)
        config = limits.apply(model, with_control_plane(model.config()))
        cold, _, warm = islice(WarmUps(model).states(config), 3)
        assert warm == run_fair_round(model, run_fair_round(model, cold))
        planes.append(getattr(warm, "plane", warm))
    assert planes[0].machines is planes[1].machines
