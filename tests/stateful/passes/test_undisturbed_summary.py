"""A pass without any disturbance does not say that it has tried some."""

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import deployment, run_test
from wavetank.stateful.pass_warnings import NothingTested


@pytest.mark.costly
def test_other_durations_and_placements_name_the_undisturbed_run(app):
    class Shop(app(deployment(replicas=2))):
        faults = {}
        user_operations = []

        @invariant()
        def exists(self):
            assert self.state.get("Deployment", "web")

    with pytest.raises(NothingTested, match="nothing disturbs the cluster"):
        run_test(Shop)
    Shop.start_converged = False
    summary = run_test(Shop)
    assert "sampled: the undisturbed run at 3 points between the corners" in summary
    assert "complete: the undisturbed run from 1 unlucky placement" in summary
    assert "disturbances" not in summary
