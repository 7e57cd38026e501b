"""The ``tank_simulation`` fixture in a user's project."""

import asyncio
import json

import pytest

from tests.checks.small_inputs import as_text, claim, claim_volumes, workload
from tests.docs.output import assert_documented
from tests.stateful.options.test_assumptions import web
from tests.support.apart import run_pytest_in_fork
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.stateful import KubeMachine

pytestmark = pytest.mark.slow

TESTS = """
from hypothesis.stateful import invariant
from wavetank import Deployment, evolve
from wavetank.stateful import KubeMachine

class Shop(KubeMachine):
    start_converged = True

    @invariant()
    def three_are_ready(self):
        assert len(self.state.ready_pods("web")) == 3

def test_own_invariant(tank_simulation):
    cluster = tank_simulation(machine=Shop)
    cluster.run_for(30)
    cluster.inject("crash_node", "n2")
    cluster.run_for(600)

def test_rejected(tank_simulation):
    cluster = tank_simulation()
    web = cluster.state.get(Deployment, "web")
    cluster.kubectl.apply(evolve(web, spec=evolve(web.spec, replicas=-1)))

class Tidy(KubeMachine):
    start_converged = True

    def teardown(self):
        assert len(self.state.ready_pods("web")) == 3, "not tidy"

def test_teardown(tank_simulation):
    tank_simulation(machine=Tidy).kubectl.scale("web", 1)

def test_typo(tank_simulation):
    tank_simulation(start_convergd=False)
"""


@pytest.mark.costly
def test_simulation_fixture_failures_are_explained(tmp_path):
    (tmp_path / "test_plain.py").write_text(TESTS)
    output = run_pytest_in_fork(tmp_path, "-q", "test_plain.py").stdout.str()
    assert "4 failed" in output and "not tidy" in output
    assert "three_are_ready is violated in" in output and "node n2 loses power" in output
    assert "test_rejected tested nothing: the API server rejected all its requests" in output
    assert "did you mean 'start_converged'" in output


OUTAGE = """
def test_outage(tank_simulation):
    healthy, cluster = tank_simulation(), tank_simulation()
    cluster.kubectl.scale("web", 1)
    cluster.run_for(60)
    cluster.inject("crash_node", cluster.state.ready_pods("web")[0].spec.node_name)
    cluster.run_for(20)
    assert cluster.state.get("Service", "web")
    assert (
        cluster.state.serving_pods("web")
    )
"""


@pytest.mark.costly
def test_a_failed_plain_test_prints_its_steps_and_saves_a_trace(tmp_path, capsys, monkeypatch):
    (tmp_path / "test_plain.py").write_text(OUTAGE)
    result = run_pytest_in_fork(tmp_path, "-q")
    result.stdout.fnmatch_lines(["test_outage fails in *", "*loses power*", "*80 s in all*"])
    result.stdout.fnmatch_lines(["*> ReplicaSet web-1: spec.replicas: 3 → 1*"])
    with monkeypatch.context() as patch:
        patch.delenv("WAVETANK_FULL_REPORTS")
        assert_documented(run_pytest_in_fork(tmp_path, "-q", "test_plain.py").stdout.str())
    (path,) = (tmp_path / "traces").iterdir()
    saved = json.loads(path.read_text())
    assert saved["evidence"] == [
        "test_plain.py:9: assert cluster.state.serving_pods('web')",
        "serving_pods('web') is ()",
    ]
    assert [name.split()[0] for name in saved["objects_read"]] == ["Deployment", "Pod"]

    run_pytest_in_fork(tmp_path, "-q", "traces").assert_outcomes(failed=1)
    capsys.readouterr()
    assert main(["replay", str(path)]) == 3
    output = capsys.readouterr().out
    assert "assertion not checked" in output and "pytest test_plain.py::test_outage" in output
    assert "model has changed" not in output
    assert main(["show", str(path)]) == 0
    assert "serving_pods(" in path.with_suffix(".html").read_text()
    assert main(["shrink", str(path)]) == 2


@pytest.mark.costly
def test_an_exception_in_a_plain_test_keeps_its_traceback(tmp_path):
    test = "def test_it(tank_simulation):\n    tank_simulation().state.ready_pods('web')[9]"
    (tmp_path / "test_plain.py").write_text(test)
    result = run_pytest_in_fork(tmp_path, "-q")
    result.stdout.fnmatch_lines(["E * IndexError*", "*- counterexample -*", "saved traces/*"])


PASSES = """
def test_crash(tank_simulation):
    cluster = tank_simulation()
    cluster.inject("crash_node", "n1")
    cluster.run_for(10)

def test_slow(tank_simulation):
    tank_simulation("web.yaml", durations={"startup": 45})

def test_fails(tank_simulation):
    tank_simulation().set_load("web", 90)
"""


@pytest.mark.costly
def test_a_pass_says_what_it_assumed(tmp_path):
    (tmp_path / "test_plain.py").write_text(PASSES)
    (tmp_path / "web.yaml").write_text(web("envFrom: [{secretRef: {name: db}}]"))
    output = run_pytest_in_fork(tmp_path, "-q", "test_plain.py").stdout.str()
    crash, slow = (line for line in output.splitlines() if "(kube): 1 run" in line)
    assert_documented(crash)
    assert "start-up 45 s" in slow and slow.endswith("assumed to exist: Secret default/db")
    assert "1 failed, 2 passed" in output and "did you mean 'kubectl.set_load'?" in output


@pytest.mark.costly
def test_passes_with_the_same_assumptions_share_a_line(tmp_path):
    tests = (f"def test_{name}(tank_simulation): tank_simulation().run_for(1)\n" for name in "ab")
    (tmp_path / "test_plain.py").write_text("".join(tests))
    short, verbose = (run_pytest_in_fork(tmp_path, each).stdout.str() for each in ("-q", "-v"))
    assert "2 runs of plain tests; assumed one placement" in short
    assert (short.count("(kube): 1 run"), verbose.count("(kube): 1 run")) == (0, 2)


def test_a_machine_in_place_of_the_manifests_names_the_keyword(tank_simulation):
    with pytest.raises(BadInput, match="pass machine=KubeMachine"):
        tank_simulation(KubeMachine)


def test_a_cluster_can_start_in_a_coroutine(tank_simulation):
    async def scale():
        return tank_simulation().kubectl.scale("web", 2)

    assert asyncio.run(scale())


@pytest.mark.filterwarnings("error::wavetank.stateful.WeakPassWarning")
def test_the_default_storage_class_is_not_taken_for_a_typo(tank_simulation, tmp_path):
    (tmp_path / "app.yaml").write_text(as_text([workload(pod=claim_volumes()), claim()]))
    cluster = tank_simulation(tmp_path / "app.yaml")
    assert cluster.kubectl.patch("pvc/data", {"metadata": {"labels": {"backup": "daily"}}})


VIOLATES_AN_INVARIANT = """
from wavetank import always

@always("kube")
def few_pods(state):
    if len(state.objects("Pod")) > 7:
        yield "too many pods"

def test_it(tank_simulation):
    cluster = tank_simulation()
    cluster.kubectl.set_image("web", "web:2")
    cluster.run_for(5)
    cluster.kubectl.scale("web", 9)
    cluster.run_for(30)
"""


@pytest.mark.costly
def test_a_violated_invariant_is_reported_with_the_tests_own_calls(tmp_path):
    (tmp_path / "test_plain.py").write_text(VIOLATES_AN_INVARIANT)
    lines = run_pytest_in_fork(tmp_path, "-q", "-rN").stdout.lines
    image, scale = (each for each in lines if "a user " in each)
    assert "image web:2 " in image and "to 9 replicas" in scale
    run_pytest_in_fork(tmp_path, "-q", "traces", "--tank-with", "test_plain.py").assert_outcomes(
        failed=1
    )
