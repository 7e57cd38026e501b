"""``--from``: the new version of an operator takes over what the old one has created."""

import pytest

from tests.programs.operators.support import CASES, case_config, database_operator, find_scenario
from wavetank.cli import main
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.runner import PythonRunner
from wavetank.search.hunts.budget import Budget


def upgrade_hunt(tmp_path, option, controllers="none"):
    runner = PythonRunner(
        database_operator(tmp_path, option), old_program=database_operator(tmp_path)
    )
    return OperatorHunt(runner, case_config(controllers=controllers), has_upgrade=True)


@pytest.mark.slow
def test_a_restart_of_pods_is_reported_with_its_cause(tmp_path):
    hunt = upgrade_hunt(tmp_path, "new_image", "*")
    assert hunt.judged(find_scenario(hunt, "upgrades"), ()).cluster.broken == ()
    (note,) = hunt.notes
    assert "restarts Pod default/home-0: StatefulSet default/home changes in spec.template" in note


@pytest.mark.slow
def test_finalizer_of_the_old_version_must_be_removed(tmp_path):
    hunt = upgrade_hunt(tmp_path, "new_finalizer")
    assert "before it tested the upgrade" in hunt.go(Budget(seconds=0), 0).doubts[0]
    cluster = hunt.judged(find_scenario(hunt, "upgrades", "deletes Site"), ()).cluster
    assert cluster.broken == ("operator_eventually_removes_its_finalizer",)


@pytest.mark.parametrize(
    ("old", "message"), [("", "is empty"), ("'old", "quotation"), ("./absent", "cannot execute")]
)
def test_invalid_old_command_is_reported(old, message, capsys):
    assert main(["hunt", "--operator", str(CASES / "site.yaml"), "--from", old, "--", "true"]) == 2
    assert message in capsys.readouterr().err
