"""An invariant that raises gets a short error, which names the invariant and the test."""

import re
from textwrap import dedent

import pytest

from tests.support.apart import run_pytest_in_fork

pytestmark = pytest.mark.slow

HEAD = """\
import json
from contextlib import suppress
from urllib.request import Request, urlopen

from hypothesis.stateful import rule

from wavetank import KubeConfig
from wavetank.stateful import KubeMachine

MAP = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}
"""
FUNCTION = """
def test_function(tank):
    tank.kubectl.apply(MAP)
"""
MACHINE = """
class Machine(KubeMachine):
    config = KubeConfig(objects=())
    faults = {}

    @rule()
    def write(self):
        self.kubectl.apply(MAP)

TestMachine = Machine.TestCase
"""
SIMULATION = """
def test_simulation(tank_simulation):
    tank_simulation(config=KubeConfig(objects=())).kubectl.apply(MAP)
"""
SERVED = """
def test_served(tank_cluster):
    url = f"{tank_cluster.url}/api/v1/namespaces/default/configmaps"
    with suppress(OSError):
        urlopen(Request(url, json.dumps(MAP).encode(), {"Content-Type": "application/json"}))
"""
ALL_TESTS = {"test_function", "runTest", "test_simulation", "test_served"}

CHECKS = """\
from wavetank import always, eventually, ghost, history, sometimes, transition

def web(cluster):
    return cluster.ready_endpoints("web")

"""
AFTER_A_STEP = """\
@always("kube")
def serves(cluster):
    assert not cluster.get("ConfigMap", "a") or web(cluster)
"""


def run(folder, invariant, tests, *arguments):
    (folder / "conftest.py").write_text(CHECKS + invariant)
    (folder / "test_other.py").write_text(HEAD + tests)
    return run_pytest_in_fork(folder, "-q", *arguments).stdout.str()


def short_errors_in(output):
    """Return the names of the tests that have the whole short error, and no traceback."""
    assert "InvariantRaised" not in output and "undecided" not in output
    pattern = (
        r"(?m)^the invariant serves \(conftest.py:\d+\) raised QueryError in \S+::(\w+):\n"
        r'  conftest.py:4: return cluster.ready_endpoints\("web"\)\n'
        r"  QueryError: no Service 'web' .*\n"
        r"  An imported invariant applies to every test.* if cluster.get\("
    )
    return set(re.findall(pattern, output))


def test_in_the_initial_state_of_each_kind_of_test(tmp_path):
    invariant = '@always("kube")\ndef serves(cluster):\n    assert web(cluster)\n'
    output = run(tmp_path, invariant, FUNCTION + MACHINE + SIMULATION + SERVED)
    assert short_errors_in(output) == ALL_TESTS
    reports = output.partition("short test summary info")[0]  # in CI, pytest repeats them there
    assert "(conftest.py:6)" in reports and len(reports.splitlines()) < 35


def test_after_a_step_of_each_kind_of_test_and_in_its_trace(tmp_path):
    tests = FUNCTION + MACHINE + SIMULATION + SERVED
    assert short_errors_in(run(tmp_path, AFTER_A_STEP, tests)) == ALL_TESTS
    output = run(tmp_path, AFTER_A_STEP, tests, "traces")
    assert short_errors_in(output) == {"serves_holds_now", "test_simulation_holds_now"}
    assert output.count("\nthe invariant serves") == 3


def test_a_plain_test_cannot_swallow_it(tmp_path):
    tests = """
def test_simulation(tank_simulation):
    cluster = tank_simulation(config=KubeConfig(objects=()))
    with suppress(Exception):
        cluster.kubectl.apply(MAP)
    assert cluster.state.objects("Node")
"""
    assert short_errors_in(run(tmp_path, AFTER_A_STEP, tests)) == {"test_simulation"}


@pytest.mark.costly
@pytest.mark.parametrize(
    "invariant",
    [
        '@eventually("kube", within=5)\ndef serves(cluster):\n    assert web(cluster)',
        '@transition("kube")\ndef serves(before, action, after):\n    assert web(after)',
        '@sometimes("kube")\ndef serves(cluster):\n    return bool(web(cluster))',
        '@history("kube", start_from=web)\ndef serves(memory, seen):\n    yield "never"',
        '@always("kube", needs=web)\ndef serves(cluster):\n    assert False',
        '@ghost("kube", start=web)\ndef first(value, before, seen, after):\n    return value\n'
        '@always("kube", ghosts=(first,))\ndef serves(cluster, first):\n    assert first',
    ],
    ids=["eventually", "transition", "sometimes", "history", "needs", "ghost"],
)
def test_in_each_kind_of_invariant(tmp_path, invariant):
    assert short_errors_in(run(tmp_path, invariant, FUNCTION)) == {"test_function"}


def test_the_error_hides_a_secrets_value(tmp_path):
    invariant = """
        @always("kube")
        def is_number(cluster):
            for secret in cluster.objects("Secret"):
                assert int("x" * 150 + str(secret.data["key"]))
        """
    test = """
        def test_secret(tank):
            secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}}
            tank.kubectl.apply(secret | {"data": {"key": "aHVudGVy" + "Mmh1bnRlcjI="}})
        """
    output = run(tmp_path, dedent(invariant), dedent(test))
    assert "the invariant is_number (conftest.py:7) raised ValueError" in output
    assert "aHVudGVyMmh1" not in output


def test_an_invariant_that_holds_leaves_a_failed_assertion_its_report(tmp_path):
    invariant = '@always("kube")\ndef holds(cluster):\n    assert cluster.objects("Node")\n'
    test = """
        def test_race(tank):
            def add_one():
                count = int(json.load(urlopen(url))["data"]["n"])
                tank.kubectl.patch("configmap/a", {"data": {"n": str(count + 1)}})

            url = f"{tank.api_url}/api/v1/namespaces/default/configmaps/a"
            tank.kubectl.apply(MAP | {"data": {"n": "0"}})
            tank.concurrently(add_one, add_one)
            assert tank.state.get("ConfigMap", "a").data["n"] == "2"
        """
    output = run(tmp_path, invariant, dedent(test))
    assert "is overtaken" in output and "undecided" not in output
