"""A warning has the name of its difference, and an ordinary filter can select that name."""

import pickle
import re

import pytest

from tests.checks import small_inputs as small
from tests.stateful.differences.runs import workload
from tests.support.apart import run_pytest_in_fork
from wavetank.stateful.differences.listed import EARLY, HARMLESS, LISTED
from wavetank.stateful.differences.warned import SHORT_NAMES, WARNED

MEETS_TWO = """
def test_db(tank_simulation):
    cluster = tank_simulation("db.yaml")
    more = {"status": {"allocatable": {"pods": "500"}}}
    assert cluster.kubectl.patch("node/n2", more, subresource="status")
    assert cluster.inject("cut_node", "n1")
    cluster.run_for(45)
    assert cluster.state.objects("Node")
"""
BOTH = {"silent-node", "raised-allocatable"}


def test_names_are_unique_and_need_no_escaping_in_a_filter():
    entries = (*WARNED, *LISTED, *EARLY, *HARMLESS)
    assert len({each.name for each in entries}) == len(entries)
    assert all(re.fullmatch("[a-z-]+", each.name) and each.source for each in entries)


def test_a_cause_from_a_worker_keeps_its_name():
    [cause] = pickle.loads(pickle.dumps(set(SHORT_NAMES.named(["text"]))))
    assert (cause, cause.name) == ("text", SHORT_NAMES.name)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("configured", "option", "shown"),
    [
        ("default:.*", "default::FutureWarning", BOTH),
        ("ignore:silent-node", "default::FutureWarning", {"raised-allocatable"}),
        ("default", "ignore:raised-allocatable", {"silent-node"}),
        ("default", "ignore:test_db", set()),
        ("ignore:.*a write raised", "default::FutureWarning", {"silent-node"}),
    ],
)
def test_a_filter_accepts_one_difference(tmp_path, configured, option, shown):
    (tmp_path / "db.yaml").write_text(small.as_text([workload()]))
    (tmp_path / "test_db.py").write_text(MEETS_TWO)
    (tmp_path / "pyproject.toml").write_text(
        f'[tool.pytest.ini_options]\nfilterwarnings = ["{configured}"]'
    )
    result = run_pytest_in_fork(tmp_path, "-W", option)
    result.assert_outcomes(passed=1, warnings=len(shown))
    assert set(re.findall(r"WeakPassWarning: test_db: .* \[(.*)]", result.stdout.str())) == shown
