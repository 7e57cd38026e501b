"""A controller's timelines run without nodes and workloads, unless the test could observe them."""

import pytest

from tests.support.apart import run_pytest_in_fork
from tests.support.store_controllers import write_project

pytestmark = pytest.mark.slow

TEST = """
import time
import mine
from hypothesis import settings
from hypothesis.stateful import invariant
from wavetank import *
from wavetank.stateful import *


class Stores(KubeMachine):
    manifests = "k8s"
    hunt_steps = 0
    fix_seconds = 0
    vary = ()
    max_disturbances = 1
    faults = {{"refuse_write": 1}}
    user_operations = []
{body}

TestStores = Stores.TestCase
TestStores.settings = settings(max_examples=2, stateful_step_count=5, deadline=None)
"""

ON_SLICE = "these timelines ran on a slice without nodes, workloads or their controllers"

WARM = "    start_converged = True"

CLAIMS_ABOUT_CHILDREN = """
    @invariant()
    def children_have_owners(self):
        assert all(each.metadata.owner_references for each in self.state.objects(ConfigMap))

    @invariant()
    @within_seconds(60)
    def a_child_appears(self):
        assert self.state.get(ConfigMap, "main-a")

    @invariant()
    @for_each("Store.example.com")
    def has_a_size(self, key):
        assert self.state.get(mine.STORE, key).spec["size"]


@always("kube")
def few_children(cluster):
    "There are at most two ConfigMaps."
    if len(cluster.objects(ConfigMap)) > 2:
        yield "too many"
"""

READS_NODES = """
@always("kube")
def has_nodes(cluster):
    "There are at most three nodes."
    if len(cluster.nodes) > 3:
        yield "too many"
"""

REMEMBERS = """
@history("kube", start=0, sees=(ApiEvent,))
def few_writes(count, write):
    "There are at most 1,000 writes."
    if count > 1000:
        yield "too many"
    return count + 1
"""


def method(statement):
    return f"    @invariant()\n    def looks(self):\n        assert {statement}"


@pytest.fixture
def run(tmp_path):
    def run(body="", controller="never updates", *, is_fixed=True, owns=""):
        write_project(tmp_path, controller, is_fixed=is_fixed, has_web=True, owns=owns)
        (tmp_path / "test_stores.py").write_text(TEST.format(body=body))
        return run_pytest_in_fork(tmp_path, "test_stores.py", "--tank-jobs", "1", "-v")

    return run


def output_of_pass(result):
    result.assert_outcomes(passed=1)
    return result.stdout.str()


@pytest.mark.costly
def test_claims_about_the_controllers_objects_stay_on_the_slice(run):
    output = output_of_pass(run(CLAIMS_ABOUT_CHILDREN, owns="Service, Secret"))
    assert ON_SLICE in output
    assert "single disturbances and the random runs (reduce = False searches it)" in output


@pytest.mark.costly
@pytest.mark.parametrize(
    ("body", "controller", "reason"),
    [
        ("", "reads what it does not watch", "has a controller that uses Deployment objects"),
        (WARM, "looks for a workload only once", "has a controller that uses Deployment objects"),
        (method("len(self.state.objects(Pod)) < 9"), "never updates", "reads Pod objects"),
        (method("self.state.clock >= 0"), "never updates", "reads state.clock"),
        (method("time.time()"), "never updates", "reads the time"),
        (READS_NODES, "never updates", "reads state.nodes"),
    ],
    ids=["request", "warm-up", "query", "clock", "time", "function"],
)
def test_a_test_that_depends_on_more_gets_the_whole_cluster(run, body, controller, reason):
    output = output_of_pass(run(body, controller))
    assert f"the timelines ran on the whole cluster, because the test {reason}" in output
    assert ON_SLICE not in output


@pytest.mark.costly
@pytest.mark.parametrize(
    ("body", "owns"),
    [("", "Node"), ("", "EndpointSlice"), ("    reduce = False", ""), (REMEMBERS, "")],
    ids=["nodes", "endpoints", "option", "history"],
)
def test_some_tests_never_begin_on_the_slice(run, body, owns):
    assert "timelines ran on" not in output_of_pass(run(body, owns=owns))


@pytest.mark.costly
def test_a_fault_at_a_request_is_repeated_at_the_same_request_of_the_whole_cluster(
    run, monkeypatch
):
    def no_second_search(*_, **__):
        raise RuntimeError("the whole cluster had to be searched")

    monkeypatch.setattr("wavetank.engine.reduction.new_timeline_search", no_second_search)
    result = run(controller="creates the second with the first", is_fixed=False)
    result.stdout.fnmatch_lines(["*ConfigMap default/main-b is missing*", "*3 nodes*"])
