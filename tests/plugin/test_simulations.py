"""The ``tank_simulation`` fixture in a user's project."""

from tests.apart import run_pytest_in_fork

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


def test_simulation_fixture_failures_are_explained(tmp_path):
    (tmp_path / "test_plain.py").write_text(TESTS)
    output = run_pytest_in_fork(tmp_path, "-q", "test_plain.py").stdout.str()
    assert "4 failed" in output and "not tidy" in output
    assert "30 s  node n2 loses power" in output and "the test fails, after" in output
    assert "test_rejected tested nothing: the API server rejected all its requests" in output
    assert "did you mean 'start_converged'" in output
