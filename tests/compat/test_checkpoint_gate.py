"""A checkpoint of format 2 opens although its configuration does not state a feature gate."""

import pytest

from wavetank.core.errors import BadInput
from wavetank.search.explore.search import checkpoint

GATE_ON = {"feature_gates": {"MaxUnavailableStatefulSet": True}}
NO_GATES = {"feature_gates": {}}
OFF_BY_FLAG = {"flags": {"statefulset-ignores-max-unavailable": 1}}


@pytest.fixture(params=["kube", "full"])
def reopen(request, tmp_path, monkeypatch):
    def about(cluster, code):
        config = cluster if request.param == "kube" else {"kube": cluster}
        bounds = [request.param, config, []]
        return {"bounds": bounds, "settings": config, "invariants": [], "code": code}

    def inherited_states(version, saved, wanted):
        with monkeypatch.context() as patch:
            patch.setattr(checkpoint, "CHECKPOINT_VERSION", version)
            first = checkpoint.Checkpoint(tmp_path, about(saved, "old"))
            first._write({"distinct": 7}, [])
            first.close()
        second = checkpoint.Checkpoint(tmp_path, about(wanted, "new"))
        second.close()
        return second.inherited

    return inherited_states


@pytest.mark.parametrize(
    ("saved", "wanted"),
    [
        ({}, GATE_ON),
        (NO_GATES, GATE_ON),
        (NO_GATES | OFF_BY_FLAG, NO_GATES | {"flags": {}}),
        (GATE_ON | OFF_BY_FLAG, NO_GATES | {"flags": {}}),
    ],
)
def test_the_states_of_format_2_are_verified_again(reopen, saved, wanted):
    assert reopen(2, saved, wanted) == 7


@pytest.mark.parametrize(
    ("version", "saved"),
    [(3, NO_GATES), (2, {"feature_gates": {"MaxUnavailableStatefulSet": False}})],
)
def test_a_search_that_had_the_gate_off_is_another_search(reopen, version, saved):
    with pytest.raises(BadInput, match="different bounds"):
        reopen(version, saved, GATE_ON)
