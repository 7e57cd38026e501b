"""A hunt ends soon after its time limit, and claims nothing that it had no time to establish."""

import sys
from pathlib import Path

import pytest

from tests.programs.operators.support import case_config
from tests.programs.operators.test_accepted_findings import FORGETFUL, write_operator
from tests.programs.operators.test_unapplied_edits import site_hunt
from wavetank.checks.known_findings import KnownFindings
from wavetank.programs.operators import hunt as hunt_module
from wavetank.programs.operators.field_coverage import NOT_REACHED
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.operators.process.parallel import ParallelProcessHunt
from wavetank.programs.operators.process.runner import ProcessRunner
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.operators.runner import PythonRunner
from wavetank.programs.operators.time_limit import OutOfTimeError, time_limit
from wavetank.programs.processes import isolation
from wavetank.search.hunts.budget import Budget
from wavetank.search.hunts.loop import SearchLoop

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("shared_fork_server")]

CORRECT = """
        ensure(site, "/api/v1", "configmaps", data={"size": str(site["spec"]["size"])})
"""
IGNORES_SIZE = """
        is_new(site, "configmaps", data={"size": str(site["spec"]["size"])})
"""
NOTHING_KNOWN = KnownFindings.of("operator", [])


@pytest.fixture
def runs(monkeypatch):
    """The user operations and faults of each run that has ended. Each takes one second."""
    ended = []

    def count(runner):
        run = runner.run

        def counted(self, config, operations, fate):
            outcome = run(self, config, operations, fate)
            ended.append((operations, outcome.faults))
            return outcome

        monkeypatch.setattr(runner, "run", counted)

    count(PythonRunner)
    count(ProcessRunner)
    monkeypatch.setattr(SearchLoop, "seconds", property(lambda self: len(ended)))
    return ended


def python_hunt(folder, body):
    program = OperatorProgram(write_operator(folder, body))
    return OperatorHunt(program, case_config(controllers="garbagecollector"))


def process_hunt(folder, body, monkeypatch, jobs=1):
    monkeypatch.setattr("wavetank.programs.operators.process.hunt.MIN_QUIET_PERIOD_S", 0.1)
    with Path(path := write_operator(folder, body)).open("a") as file:
        file.write("main()\n")
    config = case_config(controllers="garbagecollector")
    return ParallelProcessHunt([sys.executable, "-S", path], config, patience=0.15, jobs=jobs)


def stop_at(monkeypatch, condition):
    """End the time of a hunt, but not its grace period, once the condition holds."""
    monkeypatch.setattr(SearchLoop, "is_out_of_time", property(lambda self: condition()))


def is_edit(run):
    return run[0][-1].method == "PATCH"


@pytest.mark.parametrize("seconds", [2, 3, 4, 5])
def test_only_the_check_for_determinism_follows_the_limit(tmp_path, runs, seconds):
    result = python_hunt(tmp_path, CORRECT).go(Budget(seconds=seconds), 0, known=NOTHING_KNOWN)
    assert len(runs) == seconds + 1
    assert not (result.found or result.differs or result.undecided)


def test_an_edit_that_was_not_compared_is_not_tested(tmp_path, runs, monkeypatch):
    stop_at(monkeypatch, lambda: any(map(is_edit, runs)))
    result = python_hunt(tmp_path, IGNORES_SIZE).go(Budget(seconds=99), 0, known=NOTHING_KNOWN)
    assert not result.found and "before it tested an edit" in result.doubts[0]
    assert [(e.field, e.reason) for e in result.coverage.untested_fields] == [
        ("spec.size", NOT_REACHED)
    ]


@pytest.mark.costly
def test_the_limit_keeps_an_edit_that_has_been_judged_as_refused(tmp_path, runs, monkeypatch):
    source = """
    if old and spec["m"] != old["data"]["m"]:
        return ready(False, "Immutable")
    ensure(site, "/api/v1", "configmaps", data={key: str(spec[key]) for key in spec})
    ready(True, "Applied")
    """
    hunt = site_hunt(tmp_path, source, "garbagecollector", **dict.fromkeys("abcmz", "a1"))
    judged = []

    def is_one_run_later():
        if not judged and any(map(hunt.oracle.unapplied_edit, hunt._order.operations)):
            judged.append(len(runs))
        return bool(judged) and len(runs) > judged[0]

    stop_at(monkeypatch, is_one_run_later)
    result = hunt.go(Budget(seconds=99), 0, known=NOTHING_KNOWN)
    assert [each.field for each in result.coverage.assumed_fields] == ["spec.m"]


@pytest.mark.costly
@pytest.mark.parametrize("known", [NOTHING_KNOWN, None])
def test_a_late_violation_is_confirmed_but_not_shrunk(tmp_path, runs, monkeypatch, known):
    hunt = python_hunt(tmp_path, FORGETFUL)
    confirmations = []
    stop_at(monkeypatch, lambda: bool(confirmations))
    run_patiently = hunt.run_patiently
    hunt.run_patiently = lambda plan: confirmations.append(len(runs)) or run_patiently(plan)
    result = hunt.go(Budget(seconds=99), 0, findings=9, known=known)
    assert len(result.counterexamples) == 1 and not result.doubts
    assert "the time limit cut shrinking short" in result.coverage.notes
    assert {plan for plan, _ in runs[confirmations[0] :]} == {result.found.plan.operations}


def test_a_violation_that_outlasts_the_grace_period_rules_out_a_pass(tmp_path, runs, monkeypatch):
    hunt = python_hunt(tmp_path, FORGETFUL)
    monkeypatch.setattr(hunt_module, "GRACE_PERIOD_S", 0)
    stop_at(monkeypatch, lambda: bool(hunt.suspicions()))
    result = hunt.go(Budget(seconds=0), 0, known=NOTHING_KNOWN)
    assert not result.found and result.is_open
    assert result.doubts[0].startswith("suspected, but not confirmed in time: operator_")


@pytest.mark.costly
@pytest.mark.parametrize("jobs", [1, 2])
def test_a_violation_of_a_command_that_was_not_repeated_rules_out_a_pass(
    tmp_path, runs, monkeypatch, jobs
):
    if jobs > 1 and isolation.isolation_unavailable_reason():
        pytest.skip("needs namespaces")
    hunt = process_hunt(tmp_path, FORGETFUL, monkeypatch, jobs)
    hunt.invariants = ["operator_converges_to_fault_free_state"]
    monkeypatch.setattr(hunt_module, "GRACE_PERIOD_S", 0)
    seen = []
    stop_at(monkeypatch, lambda: seen.extend(hunt.suspicions()) or bool(seen))
    result = hunt.go(Budget(seconds=0), 0, known=NOTHING_KNOWN)
    assert not result.found
    assert "not confirmed in time" in result.doubts[0] and "is missing" in result.doubts[0]


@pytest.mark.costly
@pytest.mark.parametrize("is_command", [False, True])
def test_the_limit_ends_a_run_midway(tmp_path, monkeypatch, is_command):
    body = f"        open({str(tmp_path / 'sizes')!r}, 'a').write(str(site['spec']['size']))"
    body += CORRECT
    hunt = process_hunt(tmp_path, body, monkeypatch) if is_command else python_hunt(tmp_path, body)
    operations = hunt.user.scenarios()[0].operations
    edit = next(each for each in hunt.user.scenarios() if is_edit([each.operations]))
    hunt.run(OperatorPlan(0, operations), ())
    (tmp_path / "sizes").unlink()
    with time_limit((tmp_path / "sizes").exists), pytest.raises(OutOfTimeError):
        hunt.run(OperatorPlan(0, edit.operations), ())
    assert set((tmp_path / "sizes").read_text()) <= {"1"} and hunt.runs == 1
