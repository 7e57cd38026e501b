"""Runs with a second operator process: upgrades and failover."""

import shlex
import sys

import pytest

from tests.programs.operators.support import CASES, case_config, find_scenario
from tests.support.paths import ROOT
from tests.support.real_programs import require_program, slow
from wavetank.cli import main
from wavetank.core.traces.replay import replay
from wavetank.programs.operators.process.hunt import ProcessHunt

ONE_LEADER = "operator_has_one_active_leader"


@pytest.fixture(autouse=True)
def short_waits(monkeypatch):
    monkeypatch.setattr("wavetank.programs.operators.process.hunt.MIN_QUIET_PERIOD_S", 0.1)
    monkeypatch.setattr("wavetank.programs.operators.process.hunt.REPRODUCTION_RUNS", 1)


def command(name, *options):
    return [sys.executable, "-SB", str(CASES / name), *options]


@pytest.mark.costly
@pytest.mark.parametrize(("option", "broken"), [("keeps_working", (ONE_LEADER,)), ("exits", ())])
def test_a_former_leader_must_stop(option, broken, monkeypatch):
    monkeypatch.setattr("wavetank.programs.operators.process.replicas.SUCCESSOR_WRITE_DELAY_S", 60)
    hunt = ProcessHunt(command("elected.py", option), case_config(), patience=0.3)
    plan = find_scenario(hunt, "creates")
    faults = tuple(f for f in hunt._order.single_faults[plan.operations] if f.what == "failover")
    cluster = hunt.judged(plan, faults).cluster
    assert cluster.broken == broken
    supplied, failover = hunt.notes
    assert supplied.startswith("supplied: the service account's token")
    assert failover == "failover: a second replica took over Lease default/sites"
    for name in broken:
        assert "the former leader creates ConfigMap default/home" in cluster.evidence(name)[0]
        assert replay(cluster.trace(name)).outcome == "same"


@pytest.mark.costly
def test_an_upgrade_that_changes_an_immutable_field_is_found_and_retested(tmp_path, capsys):
    old, new = command("database.py"), command("database.py", "new_selector")
    options = ["--patience", "0.3", "--from", shlex.join(old)]
    hunt = ["hunt", "--operator", str(CASES / "site.yaml"), "--controllers", "none", "--runs", "2"]
    assert main([*hunt, "--save", str(tmp_path), *options, "--", *new]) == 1
    output = capsys.readouterr().out
    assert "a user upgrades the operator" in output and "HTTP 422" in output and "--from" in output

    (trace,) = map(str, tmp_path.glob("*.json"))
    assert main(["replay", trace]) == 1
    assert main(["replay", trace, "--operator", "--", *old]) == 2
    assert main(["replay", trace, *options, "--operator", "--", *old]) == 0


@slow
def test_the_leader_election_of_client_go_passes(tmp_path, capsys):
    script = ROOT / "examples" / "process_operator" / "rollout.yaml"
    options = ["--script", str(script), "--controllers", "*,-deployment,-replicaset", "--no-save"]
    options += ["--faults", "failover", "--runs", "3", "--idle", "1h"]
    manager = [
        require_program("kube-controller-manager"),
        "--kubeconfig={kubeconfig}",
        "--secure-port=0",
    ]
    manager += ["--controllers=deployment,replicaset", f"--flex-volume-plugin-dir={tmp_path}"]
    assert main(["hunt", "--operator", *options, "--", *manager]) == 0
    assert "took over Lease kube-system/kube-controller-manager" in capsys.readouterr().out
