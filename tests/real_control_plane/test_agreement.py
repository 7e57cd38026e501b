"""The model does what a real control plane did, apart from exactly the listed differences."""

from functools import partial

import pytest

from tests.core.variants.shared_starts import shared_starts  # noqa: F401
from tests.real_control_plane.suite import CAUSES, FILES, SCENARIOS, listed, recordings_of
from tests.stateful.apps import simulate_documents as simulate_documents
from tools.real_control_plane.comparison import differences
from tools.real_control_plane.replay import simulate

pytestmark = pytest.mark.usefixtures("shared_starts")


@pytest.mark.costly
@pytest.mark.parametrize("name", SCENARIOS)
def test_only_the_listed_differences_remain(name, simulate_documents):
    scenario, runs, found = SCENARIOS[name], {}, {}
    # Recordings with the same start share a simulated run, which must be as long as the longest.
    for real in sorted(recordings_of(name), key=lambda each: -each.seconds):
        if real.before not in runs:
            # The built-in invariants would make the long runs with nodes too slow.
            is_checked = not scenario.nodes or real.seconds <= 100
            start = partial(simulate_documents, check_model=is_checked)
            runs[real.before] = simulate(scenario, real, start)
        for subject, lines in differences(scenario, real, runs[real.before]).items():
            found.setdefault(subject.partition("@")[0], []).extend(f"{subject}: {x}" for x in lines)
    assert found.keys() == listed(name), found


def test_no_difference_is_listed_for_the_basic_stacked_scenarios():
    stacked = [name for name, each in FILES["basics"].items() if each.topology == "stacked"]
    assert len(stacked) == 10 and not any(map(listed, stacked))


def test_every_listed_difference_has_a_cause_and_a_scenario():
    for cause in CAUSES:
        assert cause.keys() == {"real", "model", "differs"}
        assert cause["differs"].keys() <= SCENARIOS.keys()
