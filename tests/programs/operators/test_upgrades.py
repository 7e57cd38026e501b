"""``--from``: the new version of an operator takes over what the old one has created."""

import pytest

from tests.programs.operators.support import CASES, case_config, database, scenario
from wavetank.cli import main
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.runner import PythonRunner
from wavetank.search.hunts.budget import Budget


def upgrade_to(tmp_path, option, controllers="none"):
    runner = PythonRunner(database(tmp_path, option), old_program=database(tmp_path))
    return OperatorHunt(runner, case_config(controllers=controllers), has_upgrade=True)


@pytest.mark.slow
def test_a_restart_of_pods_is_reported_with_its_cause(tmp_path):
    hunt = upgrade_to(tmp_path, "new_image", "*")
    assert hunt.judged(scenario(hunt, "upgrades"), ()).tank.broken == ()
    (note,) = hunt.notes
    assert "restarts Pod default/home-0: StatefulSet default/home changes in spec.template" in note


@pytest.mark.slow
def test_the_finalizer_of_the_old_version_must_go_too(tmp_path):
    hunt = upgrade_to(tmp_path, "new_finalizer")
    assert "before it tested the upgrade" in hunt.go(Budget(seconds=0), 0).doubts[0]
    tank = hunt.judged(scenario(hunt, "upgrades", "deletes Site"), ()).tank
    assert tank.broken == ("operator_eventually_removes_its_finalizer",)


@pytest.mark.parametrize(
    ("old", "message"), [("", "is empty"), ("'old", "quotation"), ("./absent", "cannot execute")]
)
def test_an_invalid_old_command(old, message, capsys):
    assert main(["hunt", "--operator", str(CASES / "site.yaml"), "--from", old, "--", "true"]) == 2
    assert message in capsys.readouterr().err
