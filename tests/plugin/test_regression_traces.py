"""From a failing machine in a user's project to a saved trace that passes once the cause is
fixed.
"""

import json

import pytest

from tests.support.apart import run_pytest_in_fork
from tests.support.paths import ROOT
from wavetank import read_trace

MANIFEST = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 2}}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: web:1}]}
"""

MACHINE = """
from hypothesis import settings
from hypothesis.stateful import invariant
from wavetank import Pod
from wavetank.stateful import KubeMachine

@settings(max_examples=5, stateful_step_count=5, derandomize=True)
class Shop(KubeMachine):
    manifests = "k8s/"
    start_converged = True
    faults = {}
    user_operations = ["rollout"]

    @invariant()
    def a_pod_serves(self):
        pods = self.state.objects(Pod)
        assert any(p.status.ready and not p.metadata.deletion_timestamp for p in pods)

TestShop = Shop.TestCase
"""


@pytest.fixture
def project(tmp_path):
    for name, text in {"k8s/web.yaml": MANIFEST, "tests/test_shop.py": MACHINE}.items():
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_text(text)
    (tmp_path / "pytest.ini").write_text("[pytest]\n")
    return tmp_path


@pytest.mark.slow
def test_fail_replay_fix_and_pass(project, wavetank):
    result = run_pytest_in_fork(project)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(
        [
            "a_pod_serves is violated in ? steps:",
            "    test_shop.py:17: assert any(*",
            "  Configuration: model kube, 3 nodes, Deployment web (2 replicas)*",
            "  1. *web:*",
            "Shop (kube): * run*, * steps, * invariant* checked",
            "  replay: wavetank replay *.json --with *tests/test_shop.py",
        ]
    )
    (trace,) = map(str, (project / "traces").iterdir())
    with_class = ("--with", "tests/test_shop.py")
    assert wavetank("replay", trace, *with_class).returncode == 1
    assert wavetank("show", trace, *with_class, "-o", "page.html").returncode == 0
    without = wavetank("replay", trace)
    assert without.returncode == 2 and "--with tests/test_shop.py" in without.stderr
    run_pytest_in_fork(project, "traces").assert_outcomes(failed=1)

    (project / "k8s/web.yaml").write_text(MANIFEST.replace("Unavailable: 2", "Unavailable: 0"))
    assert wavetank("replay", trace, *with_class).returncode == 0
    run_pytest_in_fork(project).assert_outcomes(passed=2)

    (project / "tests/test_shop.py").write_text(MACHINE.replace("a_pod_serves", "renamed"))
    result = run_pytest_in_fork(project, "traces")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*Shop has no invariant or rule 'a_pod_serves'*"])


@pytest.mark.slow
def test_a_trace_follows_a_renamed_test_if_only_one_machine_fits(project):
    run_pytest_in_fork(project, "--tank-fix-seconds=0").assert_outcomes(failed=1)
    old = project / "tests/test_shop.py"
    old.write_text(MACHINE.replace("Shop", "Store"))
    (project / "tests/test_other.py").write_text(
        MACHINE.replace("Shop", "Other").replace("a_pod_serves", "unrelated")
    )
    run_pytest_in_fork(project, "traces").stdout.fnmatch_lines(["a_pod_serves: still violated"])

    old.rename(project / "tests/test_store.py")
    (project / "k8s/web.yaml").write_text(MANIFEST.replace("Unavailable: 2", "Unavailable: 0"))
    result = run_pytest_in_fork(project, "traces")
    result.assert_outcomes(passed=1)
    result.stdout.fnmatch_lines(["*Shop in tests/test_shop.py is gone; using Store in *store.py"])

    (project / "tests/test_other.py").write_text(MACHINE.replace("Shop", "Other"))
    result = run_pytest_in_fork(project, "tests/test_store.py", "traces", "-k", "not TestStore")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*one of: Store in tests/test_store.py, Other in *"])


@pytest.mark.slow
def test_replay_takes_the_renamed_file_of_a_test(project, wavetank):
    run_pytest_in_fork(project, "--tank-fix-seconds=0").assert_outcomes(failed=1)
    (trace,) = map(str, (project / "traces").iterdir())
    (project / "tests/test_store.py").write_text(MACHINE.replace("Shop", "Store"))
    replay = ("replay", trace, "--with", "tests/test_store.py")
    assert wavetank(*replay).returncode == 2  # its own file still exists
    (project / "tests/test_shop.py").unlink()
    done = wavetank(*replay)
    assert done.returncode == 1 and "using Store" in done.stderr


@pytest.mark.slow
def test_a_trace_causes_no_import(project):
    run_pytest_in_fork(project).assert_outcomes(failed=1)
    (trace,) = (project / "traces").iterdir()
    (project / "tests/test_shop.py").unlink()
    (project / "elsewhere.py").write_text("open('imported', 'w')\n" + MACHINE)
    data = json.loads(trace.read_text())
    data["machine"]["file"] = data["made_by"]["extensions"] = "elsewhere.py"
    trace.write_text(json.dumps(data))
    result = run_pytest_in_fork(project, "traces")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*the trace needs --with elsewhere.py*"])
    assert not (project / "imported").exists()


@pytest.mark.slow
def test_replay_takes_several_files(wavetank):
    traces = [str(path) for path in sorted((ROOT / "traces").glob("raft-R3-*.json"))]
    done = wavetank("replay", *traces, "missing.json")
    assert done.returncode == 1 and "missing.json" in done.stderr
    assert done.stdout.splitlines()[-1].endswith(f"{len(traces)} violated, 1 unreadable")


@pytest.mark.slow
def test_hunts_take_a_driver_and_restrictions(tmp_path):
    result = run_pytest_in_fork(
        tmp_path,
        *(
            "--tank-defect",
            "B1",
            "--tank-invariant",
            "replicaset_creates_no_surplus_pods",
            "--tank-driver",
            "machine",
            "--tank-steps",
            "5000",
        ),
        *("--tank-start-converged", "--tank-faults", "none", "--tank-user-operations", "scale"),
        *("--tank-seed", "2"),
    )
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["  1. a user scales *", "*driver: Hypothesis*"])
    (saved,) = (tmp_path / "traces").glob("*.json")
    config = read_trace(saved).config
    assert not any(config.faults.values()) and config.user_operations == ("scale",)
