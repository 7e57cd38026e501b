"""The model refines the proofs, injected bugs do not, and what is not covered is reported."""

import json
import subprocess
import sys

import pytest
from hypothesis import settings
from hypothesis.stateful import run_state_machine_as_test

from tests.stateful.clients.kubectl.test_kubectl_requests import service
from tests.stateful.traffic_apps import write
from tests.support.paths import ROOT
from wavetank import (
    Budget,
    Defect,
    KubeConfig,
    Replacement,
    defect_named,
    hunt,
    model_named,
    refinement_invariants,
)
from wavetank.cli import main
from wavetank.core.models import variants_of
from wavetank.core.proofs.refinement import summarize_refinement_coverage
from wavetank.model.raft.group.config import REPLICATION_ONLY_CONFIG
from wavetank.search.hunts.hunt import HuntOptions
from wavetank.search.hunts.request import HuntRequest
from wavetank.stateful import KubeMachine, RaftMachine
from wavetank.stateful.passes.statistics import pop_totals

QUICK = HuntOptions(polishes=False, shrinks=False)


def hunt_refinement(model, config, steps, defect=None):
    built_model = model_named(model)
    return hunt(
        built_model,
        config or built_model.config(),
        refinement_invariants(built_model),
        budget=Budget(steps=steps),
        seed=0,
        defect=defect,
        ground=QUICK,
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "variant", "steps"),
    [
        ("raft", "replication", 600),
        ("raft", "torn-writes", 400),
        ("raft", "lagging-follower-async-writes", 400),
        ("kube", "pdb_drains", 500),
    ],
)
def test_the_model_refines_the_proofs(model, variant, steps):
    result = hunt_refinement(model, variants_of(model)[variant], steps)
    assert not result.traces
    assert all(
        units["steps"]["covered"] > 100
        for units in summarize_refinement_coverage(result.refinement).values()
    )


@pytest.mark.costly
def test_a_sync_that_only_writes_the_revision_refines_the_rolling_update():
    assert not hunt_refinement("kube", defect_named("F1").config, 3000).traces


@pytest.mark.costly
@pytest.mark.parametrize(
    ("defect", "proof"),
    [
        *((name, "raft") for name in ("R2", "R3", "R18", "W1")),
        ("B1", "replicas"),
        ("B7", "rolling_update"),
        ("F1", "evictions"),
        ("A10", "compare_and_swap"),
    ],
)
def test_a_catalogued_bug_breaks_the_refinement(defect, proof):
    bug = defect_named(defect)
    result = hunt_refinement(bug.model, bug.config, 20_000, bug)
    assert [trace.invariant for trace in result.traces] == [f"refines_{proof}"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("module", "function", "wrong", "evidence"),
    [
        ("quorum", "quorum_size", lambda voters: 1, "a quorum voted for it"),
        ("log", "is_up_to_date", lambda log, term, index: True, "the candidate is up to date"),
    ],
)
def test_a_raft_bug_is_named_by_the_guard_that_it_violates(module, function, wrong, evidence):
    replaces = (Replacement(f"wavetank.model.raft.{module}", function, wrong),)
    bug = Defect(id="X", name="x", title="", source="", model="raft", breaks=(), replaces=replaces)
    (trace,) = hunt_refinement("raft", REPLICATION_ONLY_CONFIG, 20_000, bug).traces
    assert evidence in trace.evidence[0]


@pytest.mark.slow
def test_a_membership_change_is_counted_as_not_covered(capsys):
    command = ["hunt", "--variant", "membership", "--refine", "--steps", "500", "--no-save"]
    assert main([*command, "--format=json"]) == 0
    runs = json.loads(capsys.readouterr().out)["refinement"]["raft"]["runs"]
    assert runs["not_covered"]["a membership change"] > 0


@pytest.mark.slow
def test_workers_report_their_share(wavetank):
    done = wavetank("hunt", "--plain", "--refine", "--steps", "100", "--jobs", "1", "--no-save")
    assert "refinement of raft: covered" in done.stdout


@pytest.mark.costly
def test_a_failure_is_shrunk_saved_and_replayed(tmp_path, capsys):
    command = ["hunt", "--defect", "R3", "--invariant", "refines_raft", "--steps", "2000"]
    assert main([*command, "--save", str(tmp_path)]) == 1
    (saved,) = tmp_path.iterdir()
    capsys.readouterr()
    main(["replay", str(saved)])
    assert "refines_raft is violated" in capsys.readouterr().out


@pytest.mark.slow
def test_explore_checks_every_transition(capsys):
    assert main(["explore", "members=1", "--refine", "--format=json"]) == 0
    assert json.loads(capsys.readouterr().out)["refinement"]["raft"]["steps"]["covered"] > 0
    assert main(["explore", "--defect", "R2", "--invariant", "refines_raft", "--no-save"]) == 1


@pytest.mark.costly
def test_state_machine_checks_refinement_on_request():
    class Clean(RaftMachine):
        refine = True

    class Broken(Clean):
        defect = "R3"
        only_invariants = ()

    few = settings(max_examples=2, stateful_step_count=8, database=None, derandomize=True)
    pop_totals()
    run_state_machine_as_test(Clean, settings=few)
    assert "refinement of raft: covered" in "\n".join(pop_totals()[0].describe())
    with pytest.raises(AssertionError, match="refines_raft"):
        run_state_machine_as_test(Broken, settings=settings(few, max_examples=20))
    pop_totals()


@pytest.mark.costly
def test_refinement_changes_no_action():
    plain, refined = (
        HuntRequest.of(model="raft", budget="300", seed=3, refine=each).carry_out()
        for each in (False, True)
    )
    assert (plain.kinds, plain.episodes) == (refined.kinds, refined.episodes)
    assert refined.refinement
    assert not plain.refinement


@pytest.mark.costly
def test_a_plain_hunt_imports_neither_z3_nor_a_proof():
    code = (
        "import sys; from wavetank.cli import main; main(['hunt', '--plain', '--steps', '20']);"
        "assert not [m for m in sys.modules if m == 'z3' or 'invariants.proofs.' in m]"
    )
    subprocess.run([sys.executable, "-c", code], cwd=ROOT, check=True, capture_output=True)


def test_a_restore_of_etcd_is_counted_as_not_covered():
    summary = summarize_refinement_coverage(
        hunt_refinement("kube", defect_named("A11").config, 20).refinement
    )
    assert summary["compare_and_swap"]["steps"]["covered"] == 0
    assert summary["evictions"]["steps"]["covered"] == 0


@pytest.mark.slow
def test_the_version_in_a_services_update_is_not_that_of_its_allocation(tank_simulation, tmp_path):
    class Updates(KubeMachine):
        config = KubeConfig(apply_with="update")
        refine = True

    services = [service(name, type="ClusterIP") for name in "ab"]
    cluster = tank_simulation(write(tmp_path, services), machine=Updates)
    assert cluster.kubectl.apply(service("a"))
    assert cluster.kubectl.apply(service("b"))
