"""``check`` finds faults that need two operations or some time, and says what it left out."""

import json

import pytest

from tests.checks.git_inputs import commit, git, write_files
from tests.checks.phases import FIX_TRIALS, HUNT, QUESTIONS, ask_only_for_findings, leave_out
from tests.checks.shared_simulations import shared_simulations as shared_simulations
from tests.checks.timeline_inputs import CASES, cron_job, quota, server
from wavetank.checks.acceptance import accept_findings
from wavetank.checks.entry_point import check
from wavetank.checks.rules.operations import TIMELINE_FINDING_TYPES
from wavetank.cli import main
from wavetank.engine.acceptance.entries import Acceptance
from wavetank.engine.acceptance.finding_ids import Severity
from wavetank.engine.operations.scope import Omission
from wavetank.manifests.gated_fields import override_feature_gates

pytestmark = pytest.mark.slow

PARALLEL, ORDERED = map(CASES["parallel StatefulSet"].manifests, (False, True))
OUTAGE = "overlapping-operations-outage"


@pytest.fixture(autouse=True)
def working_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(autouse=True)
def only_findings(monkeypatch):
    leave_out(monkeypatch, FIX_TRIALS)
    ask_only_for_findings(monkeypatch)


@pytest.fixture
def no_requests_or_faults(monkeypatch):
    leave_out(monkeypatch, QUESTIONS, HUNT)


def checked(documents, **options):
    write_files(documents)
    quick = {"budget": "1", "jobs": 1, "all_traces": False, "questions": False}
    return check(["k8s"], **quick | options)


def timeline_findings(result):
    return [each for each in result.causes if each.is_a(*TIMELINE_FINDING_TYPES)]


def command(capsys, *flags):
    code = main(["check", "k8s", "--steps=1", "--jobs=1", "--no-questions", "--no-patch", *flags])
    return code, capsys.readouterr().out


@pytest.mark.costly
@pytest.mark.parametrize("name", CASES)
@pytest.mark.usefixtures("no_requests_or_faults")
def test_fault_is_reported_with_its_cause(name):
    case = CASES[name]
    (finding,) = timeline_findings(checked(case.manifests(False)))
    assert (finding.type.id, finding.weight) == (case.finding, Severity.WARNING)
    assert case.cause in " ".join(finding.story)


@pytest.mark.costly
@pytest.mark.parametrize("name", CASES)
def test_corrected_twin_is_silent_after_all_its_timelines(name):
    result = checked(CASES[name].manifests(True), questions=True)
    assert not timeline_findings(result)
    assert (result.problems, result.warnings) == (0, 0)
    assert result.timelines.pairs
    assert Omission.LIMIT not in dict(result.timelines.omitted)


@pytest.mark.costly
@pytest.mark.usefixtures("no_requests_or_faults")
def test_parallel_rollout_waits_if_the_cluster_has_the_feature_gate():
    with override_feature_gates("MaxUnavailableStatefulSet=true"):
        result = checked(PARALLEL)
    assert result.timelines.pairs
    assert not timeline_findings(result)


@pytest.mark.usefixtures("no_requests_or_faults")
def test_saved_trace_replays(capsys, tmp_path):
    write_files(PARALLEL)
    command(capsys, "--save-all", "--save=traces")
    (path,) = (e for e in tmp_path.glob("traces/*") if '"timeline"' in e.read_text())
    assert main(["replay", str(path)]) == 1
    assert "db-1 was its last ready pod" in capsys.readouterr().out


@pytest.mark.costly
@pytest.mark.parametrize("name", ["text", "json", "sarif", "junit", "markdown"])
@pytest.mark.usefixtures("no_requests_or_faults")
def test_every_format_says_what_was_played_and_left_out(capsys, name):
    write_files([*server("web"), *cron_job("0 * * * *", "report"), *quota({"pods": "9"})])
    text = " ".join(command(capsys, "--no-save", f"--format={name}")[1].replace("\\", "").split())
    assert "of operations) for 1 workload; not tried: overlapping runs of CronJob" in text


@pytest.mark.usefixtures("no_requests_or_faults")
def test_no_timelines_says_that_none_were_played(capsys, monkeypatch):
    monkeypatch.delenv("WAVETANK_FULL_REPORTS")
    write_files(PARALLEL)
    _, text = command(capsys, "--no-save", "--no-timelines")
    assert OUTAGE not in text
    assert "sequences of operations: none played; not tried: pairs of operations" in text


@pytest.mark.usefixtures("no_requests_or_faults")
def test_limit_names_the_workloads_that_it_left_out(monkeypatch):
    monkeypatch.setattr("wavetank.checks.options.DEFAULT_TIMELINE_STEPS", 300)
    scope = checked(ORDERED).timelines
    assert scope.workloads == ()
    assert (Omission.LIMIT, "StatefulSet default/db") in scope.omitted


def compare(capsys, old, new):
    git("init", "-b", "main")
    commit(old)
    write_files(new)
    code, text = command(capsys, "--no-save", "--base=main", "--format=json")
    data = json.loads(text)
    found = [each["id"] for each in data["causes"] if each["severity"] != "note"]
    return code, found, data["operation_timelines"]["workloads"]


@pytest.mark.costly
def test_base_plays_only_the_touched_workloads(capsys):
    other = server("web", replicas=3)
    _, found, played = compare(capsys, other, [*other, *PARALLEL])
    assert (found, played) == ([OUTAGE], ["StatefulSet default/db"])


@pytest.mark.costly
def test_base_does_not_report_an_old_finding(capsys):
    larger = server("db", "StatefulSet", cpu="200m", podManagementPolicy="Parallel")
    assert compare(capsys, PARALLEL, larger) == (0, [], ["StatefulSet default/db"])


@pytest.mark.costly
def test_base_fails_on_a_cron_job_that_now_fills_the_quota(capsys):
    case = CASES["hourly Jobs fill a CPU quota"]
    code, found, _ = compare(capsys, case.manifests(True), case.manifests(False))
    assert (code, found) == (1, [case.finding])


@pytest.mark.costly
@pytest.mark.parametrize(("kind", "replicas"), [("DaemonSet", 0), ("Deployment", 2)])
@pytest.mark.usefixtures("no_requests_or_faults")
def test_timelines_begin_after_min_ready_seconds(kind, replicas):
    result = checked(server("web", kind, replicas, minReadySeconds=10)[:2])
    assert result.timelines.pairs
    assert not timeline_findings(result)


@pytest.mark.usefixtures("no_requests_or_faults")
def test_accepting_one_pair_of_operations_does_not_hide_another():
    result = checked(PARALLEL)
    for trigger, left in (("rollout then drain", 1), ("drain then rollout", 0), ("", 0)):
        after = accept_findings(result, [Acceptance(OUTAGE, trigger=trigger)])
        assert len(timeline_findings(after)) == left
