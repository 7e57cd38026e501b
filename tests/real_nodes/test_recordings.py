"""The model does what three real nodes did, apart from exactly the listed differences."""

import pytest

from tests.real_nodes.suite import CAUSES, FILES, RECORDINGS, SCENARIOS, compare, listed
from tools.real_nodes.recorder import REQUEST_PERIOD_MS


@pytest.mark.costly
@pytest.mark.parametrize("name", SCENARIOS)
def test_only_the_listed_differences_remain(name, tank_simulation, tmp_path):
    found, timelines = compare(name, tank_simulation, tmp_path)
    print(timelines)
    assert found == listed(name)


def test_scenario_names_are_unique():
    assert len(SCENARIOS) == sum(map(len, FILES.values()))


def test_every_scenario_is_recorded_as_it_is_written():
    recorded = {(each.scenario, each.digest) for each in RECORDINGS}
    assert recorded == {(name, each.digest) for name, each in SCENARIOS.items()}


def test_the_client_sent_requests_throughout_every_recording():
    for each in RECORDINGS:
        planned = SCENARIOS[each.scenario].seconds * 1000 / REQUEST_PERIOD_MS
        assert each.requests > 0.9 * planned, each.scenario


def test_every_listed_difference_has_a_cause_and_a_scenario():
    for cause in CAUSES:
        assert cause.keys() <= {"kubernetes", "model", "always", "racy"}
        assert cause["kubernetes"] and cause["model"]
        names = {*cause.get("always", ()), *cause.get("racy", ())}
        assert names and names <= SCENARIOS.keys()
