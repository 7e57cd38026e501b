"""The example database is a cache: what earlier releases have stored there does no harm."""

from base64 import b64decode
from pathlib import Path

import pytest
from hypothesis import settings
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import invariant, run_state_machine_as_test

from tests.compat.fixtures import FOURTH, NINTH_SUPPLEMENT, RELEASES, distinct_files
from tests.stateful.apps import deployment
from wavetank.stateful import KubeMachine
from wavetank.stateful.passes.statistics import pop_totals
from wavetank.stateful.runner import run_machine_test

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("no_margins", "shared_starts")]

WITH_DATABASES = (*RELEASES[RELEASES.index(FOURTH) :], NINTH_SUPPLEMENT)


def entries_of_releases():
    files = distinct_files(WITH_DATABASES, "example_database/examples/*")
    of_0_10 = Path(__file__).with_name("stored_cases.txt").read_text().split()
    return {each.read_bytes() for each in files} | set(map(b64decode, of_0_10))


class OldDatabase(InMemoryExampleDatabase):
    """Has all those entries under any key, since keys vary with Hypothesis and with the class."""

    def __init__(self):
        super().__init__()
        self.entries = entries_of_releases()
        self.has_been_read = False

    def fetch(self, key):
        self.has_been_read = True
        return [] if key.endswith((b".secondary", b".pareto")) else sorted(self.entries)


def without_runner(machine, wanted):
    run_state_machine_as_test(machine, settings=wanted)


def run_shop(run, folder, *, spread):
    (folder / "web.yaml").write_text(deployment(spread=spread))

    class Shop(KubeMachine):
        manifests = folder
        start_converged = True
        faults = {"crash_node": 1}
        user_operations = ()
        max_disturbances = 1
        fix_seconds = 0

        @invariant()
        def web_is_up(self):
            assert self.state.serving_pods("web"), "web is down"

    database = OldDatabase()
    assert len(database.entries) > 20
    wanted = settings(max_examples=20, stateful_step_count=3, database=database, derandomize=False)
    try:
        run(Shop, wanted)
    finally:
        assert database.has_been_read
        totals = pop_totals()
    return totals[0]


@pytest.mark.parametrize("run", [run_machine_test, without_runner])
def test_old_entries_hide_no_failure(run, tmp_path):
    with pytest.raises(AssertionError, match="web is down"):
        run_shop(run, tmp_path, spread=False)


@pytest.mark.parametrize("run", [run_machine_test, without_runner])
def test_old_entries_leave_a_correct_test_its_pass_and_its_searches(run, tmp_path):
    totals = run_shop(run, tmp_path, spread=True)
    assert totals.timelines is not None
    assert totals.counts.runs
