"""A test that meets a difference is undecided, until a warning filter ignores its name."""

import pickle
import re

import pytest

from tests.checks import small_inputs as small
from tests.stateful.differences.runs import workload
from tests.support.apart import run_pytest_in_fork
from wavetank.stateful.differences.detected import DETECTED, UNDECLARED_OVERLOAD
from wavetank.stateful.differences.listed import EARLY, FIXED_UPSTREAM, HARMLESS, LISTED

BURSTS = """
import pytest
from hypothesis import settings
from hypothesis.stateful import rule

from wavetank.stateful import KubeMachine
from wavetank.stateful.differences import controllers

controllers.MAX_PODS_AT_ONCE = 1
pytestmark = pytest.mark.filterwarnings({mark!r})

def test_db(tank_simulation):
    cluster = tank_simulation("db.yaml")
    cluster.kubectl.scale("db", 3)
    assert cluster.run_until(lambda state: len(state.pods_of("db")) == 3, within=30)

class Database(KubeMachine):
    manifests = "db.yaml"
    start_converged = True
    max_disturbances = 0
    vary = ()

    @rule()
    def grow(self):
        self.kubectl.scale("db", 3)
        self.run_for(5)

TestDatabase = Database.TestCase
TestDatabase.settings = settings(TestDatabase.settings, max_examples=2, stateful_step_count=2)
"""
OTHER = "default::FutureWarning"


def test_names_are_unique_and_need_no_escaping_in_a_filter():
    entries = (*DETECTED, *FIXED_UPSTREAM, *LISTED, *EARLY, *HARMLESS)
    assert len({each.name for each in entries}) == len(entries)
    assert all(re.fullmatch("[a-z-]+", each.name) and each.source for each in entries)


def test_a_cause_from_a_worker_keeps_its_name():
    [cause] = pickle.loads(pickle.dumps({UNDECLARED_OVERLOAD.cause("text")}))
    assert cause.name == UNDECLARED_OVERLOAD.name


@pytest.mark.costly
@pytest.mark.parametrize(
    ("configured", "option", "mark", "passes"),
    [
        ("ignore:.*", "ignore", "ignore::wavetank.stateful.WeakPassWarning", False),
        ("ignore:silent-node", OTHER, OTHER, False),
        ("ignore:pod-rate-limit", OTHER, "ignore:silent-node", True),
        (OTHER, "ignore:pod-rate-limit", OTHER, True),
        (OTHER, OTHER, "ignore:pod-rate-limit", True),
        ("ignore:pod-rate-limit", OTHER, "error:pod-rate-limit", False),
    ],
)
def test_a_filter_accepts_one_difference(tmp_path, configured, option, mark, passes):
    (tmp_path / "db.yaml").write_text(small.as_text([workload()]))
    (tmp_path / "test_db.py").write_text(BURSTS.format(mark=mark))
    (tmp_path / "pyproject.toml").write_text(
        f'[tool.pytest.ini_options]\nfilterwarnings = ["{configured}"]'
    )
    result = run_pytest_in_fork(tmp_path, "-W", option, "--tank-jobs=1")
    result.assert_outcomes(**{"passed" if passes else "failed": 2})
    assert ("add the warning filter ignore:pod-rate-limit" in result.stdout.str()) is not passes
