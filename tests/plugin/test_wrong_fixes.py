"""A replay does not approve a change with which the same disturbances still fail."""

import json

import pytest

from tests.support.apart import run_pytest_in_fork

pytestmark = pytest.mark.slow

MANIFEST = """
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: web:1
        readinessProbe: {tcpSocket: {port: 8080}}
"""
WITH_HOOK = MANIFEST + "        lifecycle: {preStop: {sleep: {seconds: 5}}}\n"
TWO_REPLICAS = WITH_HOOK.replace("replicas: 1", "replicas: 2")
BUDGET = """---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}
"""

MACHINE = """
from wavetank.stateful import KubeMachine, requests_succeed

class Drain(KubeMachine):
    manifests = "all.yaml"
    start_converged = True
    faults = {}
    user_operations = ["drain"]
    max_user_operations = 1

    a_pod_answers = requests_succeed("web", allow_partial=True)

TestDrain = Drain.TestCase
"""


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    folder = tmp_path_factory.mktemp("drain")
    (folder / "all.yaml").write_text(MANIFEST)
    (folder / "test_drain.py").write_text(MACHINE)
    run_pytest_in_fork(folder, "--tank-fix-seconds=0").assert_outcomes(failed=1)
    (trace,) = (folder / "traces").iterdir()
    return json.loads(trace.read_text())


@pytest.fixture
def replay_with(saved, tmp_path, wavetank):
    def replay(manifest, machine=MACHINE, **fields):
        (tmp_path / "all.yaml").write_text(manifest)
        (tmp_path / "test_drain.py").write_text(machine)
        (tmp_path / "traces").mkdir()
        (tmp_path / "traces/drain.json").write_text(json.dumps(saved | fields))
        return wavetank("replay", "traces/drain.json", "--with", "test_drain.py")

    return replay


@pytest.mark.costly
def test_a_fix_that_needs_a_quick_start_fails(replay_with, tmp_path):
    done = replay_with(WITH_HOOK)
    assert done.returncode == 1
    assert "no longer fails" not in done.stdout
    assert "with start-up 30 s" in done.stdout.splitlines()[-1]
    result = run_pytest_in_fork(tmp_path, "traces")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["the saved steps hold, but *start-up 30 s*", "*only 1 replica*"])


@pytest.mark.costly
def test_a_fix_that_postpones_the_failure_fails(replay_with):
    done = replay_with(WITH_HOOK.replace("seconds: 5", "seconds: 1"))
    assert done.returncode == 1
    assert "with start-up 0 s" in done.stdout.splitlines()[-1]


@pytest.mark.costly
def test_a_fix_that_needs_a_lucky_placement_fails(replay_with):
    done = replay_with(TWO_REPLICAS)
    assert done.returncode == 1
    assert "placement=" in done.stdout.splitlines()[-1]


@pytest.mark.costly
def test_a_real_fix_holds_and_says_what_was_played(replay_with):
    done = replay_with(TWO_REPLICAS + BUDGET)
    assert done.returncode == 0
    assert "sets of assumptions" in done.stdout.splitlines()[-1]


@pytest.mark.costly
def test_only_the_assumptions_of_the_test_are_tried(replay_with):
    machine = MACHINE.replace("faults = {}", "faults = {}; vary = ()")
    assert replay_with(WITH_HOOK, machine).returncode == 0


def test_a_trace_of_an_earlier_format_is_judged_alike(replay_with):
    done = replay_with(WITH_HOOK, version=11)
    assert done.returncode == 1
    assert "with start-up 30 s" in done.stdout.splitlines()[-1]


@pytest.mark.costly
def test_a_change_that_only_moves_the_pod_fails(replay_with, tmp_path):
    done = replay_with(MANIFEST + "      nodeSelector: {kubernetes.io/hostname: n2}\n")
    assert done.returncode == 1
    assert "n2 (instead of n1)" in done.stdout.splitlines()[-1]
    result = run_pytest_in_fork(tmp_path, "traces")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["the saved steps hold, but *n2 (instead of n1)*"])


@pytest.mark.costly
def test_a_search_that_is_cut_short_does_not_pass(replay_with, tmp_path, monkeypatch):
    monkeypatch.setattr("wavetank.core.traces.targets.MAX_RUNS", 1)
    done = replay_with(TWO_REPLICAS + BUDGET)
    assert done.returncode == 3
    assert "no longer fails" not in done.stdout
    assert "undecided" in done.stdout.splitlines()[-1]
    result = run_pytest_in_fork(tmp_path, "traces")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["drain.json is undecided: *limit of 1 run*"])
