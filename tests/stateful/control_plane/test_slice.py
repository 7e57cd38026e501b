"""Claims about etcd are searched on a slice, unless the test could observe what it leaves out."""

from contextlib import contextmanager, suppress

import pytest
from attrs import asdict, evolve
from hypothesis import settings
from hypothesis.stateful import invariant

from tests.stateful.apps import counterexample, run_test
from wavetank import ControlPlaneConfig
from wavetank.engine.slices import ETCD_SLICE
from wavetank.search.reduction.reads import OutsideSlice
from wavetank.stateful import RunbookMachine, controllers_reconcile, procedure, writes_succeed
from wavetank.stateful.context.current_test import running
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.searches.timeline_client import MachineClient

pytestmark = pytest.mark.slow


class OneHost(RunbookMachine):
    control_plane = ControlPlaneConfig(hosts=1, spare_members=0)
    vary = ()
    max_disturbances = 1
    timeline_jobs = 1
    fix_seconds = 0

    writes_resume = writes_succeed(within=10)


class ThreeHosts(OneHost):
    control_plane = ControlPlaneConfig(hosts=3, spare_members=0)
    writes_resume = writes_succeed(within=2)


@invariant()
def own_invariant(self):
    assert self.state.leader()


@pytest.mark.parametrize(
    ("members", "is_sliced"),
    [
        ({"faults": {"crash_host": 1, "cut": 1}, "user_operations": ["defrag"]}, True),
        ({"faults": {"slow_disk": 1}}, False),
        ({"user_operations": ["snapshot_restore"]}, False),
        ({"control_plane": ControlPlaneConfig(hosts=1, quota="1Mi")}, False),
        ({"margins": True}, False),
        ({"vary": ["durations"]}, False),
        ({"reconciles": controllers_reconcile(within=30)}, False),
        ({"own_invariant": own_invariant}, False),
    ],
)
def test_options_and_claims_decide_on_the_slice(members, is_sliced):
    machine = type("Tested", (OneHost,), members)()
    assert MachineClient(machine, settings()).budget.reads_only_etcd == is_sliced


@pytest.fixture(scope="module")
def three_hosts():
    return MachineTest(ThreeHosts)


@contextmanager
def on_slice(test):
    with running(test), test.cluster.setups.reduced(ETCD_SLICE):
        yield test.machine()


@pytest.mark.parametrize(
    "use",
    [
        lambda machine: machine.kubectl,
        lambda machine: machine.workers,
        lambda machine: machine.api_client().list(cached=True),
        lambda machine: machine.api_client("cp1").watched(),
        lambda machine: machine.state.get("Node", "n2"),
        lambda machine: machine.state.etcd,
        lambda machine: machine.state.host("cp1"),
        lambda machine: machine.hosts.status("cp1"),
        lambda machine: machine.hosts.wait_until_ready("cp1"),
        lambda machine: machine.inject("slow_disk", 1),
        lambda machine: machine.inject("lose_zone", "zone-of-workers"),
        lambda machine: machine.hosts.add("n3"),
        lambda machine: machine.etcdctl.compact(),
        lambda machine: machine.etcdctl.get().revision,
        lambda machine: machine.etcdctl.endpoint_status().db_size_in_use,
        lambda machine: asdict(machine.etcdctl.endpoint_status()),
        lambda machine: machine.etcdctl.endpoint_status() == machine.etcdctl.endpoint_status(),
        lambda machine: machine.etcdctl.snapshot_restore(machine.etcdctl.snapshot_save()),
    ],
)
def test_a_run_leaves_the_slice_before_it_observes_more(three_hosts, use):
    with on_slice(three_hosts) as machine, pytest.raises(OutsideSlice):
        use(machine)


def test_an_answer_can_be_logged_on_the_slice_and_read_after_it(three_hosts):
    with on_slice(three_hosts) as machine:
        answer = machine.etcdctl.endpoint_status()
        assert answer and answer.leader and "members=(1, 2, 3)" in f"{answer}"
    assert answer.revision and answer in {evolve(answer)}


def test_an_outage_near_the_limit_leaves_the_slice(three_hosts):
    with on_slice(three_hosts) as machine:
        machine.check_invariants()
        assert machine.inject("crash", machine.state.leader())
        with pytest.raises(OutsideSlice) as raised:
            machine.run_for(10)
    assert raised.value.need.everything == "has an outage near the limit of writes_resume"


@pytest.mark.costly
def test_a_pass_says_what_was_left_out():
    class Defragment(OneHost):
        @procedure
        def defragment(self):
            assert self.hosts.is_ready("cp1") and self.etcdctl.defrag()

    assert "the scheduler and 1 of 3 kubelets, without workloads" in run_test(Defragment)
    assert "slice" not in run_test(type("Whole", (Defragment,), {"reduce": False}))


def test_a_failure_is_reported_on_the_whole_cluster():
    trace = counterexample(type("Crash", (OneHost,), {"faults": {"crash_host": 1}}))
    assert len(trace.config.kube.nodes) == 3


def test_a_failure_that_needs_a_missing_node_is_found():
    class Reads(OneHost):
        @procedure
        def check(self):
            self.run_for(1)
            assert "n3" not in self.state.plane.nodes, "n3 exists"

    assert "n3 exists" in "\n".join(counterexample(Reads).evidence)


def test_a_handler_for_every_exception_does_not_keep_a_run_on_the_slice():
    class Catches(OneHost):
        @procedure
        def write(self):
            self.run_for(1)
            with suppress(BaseException):
                self.api_client().list(cached=True)

    assert "whole cluster, because the test reads an API server's cache" in run_test(Catches)


@pytest.mark.costly
def test_requests_of_a_procedure_without_claims_stay_on_the_slice(tmp_path):
    class Writes(RunbookMachine):
        control_plane = OneHost.control_plane
        max_disturbances = 1
        timeline_jobs = 1

        @procedure
        def write(self):
            assert self.api_client().create("marker").code in (201, 409)

    assert "on a slice with etcd" in run_test(Writes)
    (tmp_path / "app.yaml").write_text(
        "{apiVersion: v1, kind: ConfigMap, metadata: {name: marker}}"
    )
    with_manifests = type("WithManifests", (Writes,), {"manifests": str(tmp_path / "app.yaml")})
    assert "whole cluster, because the test calls api_client" in run_test(with_manifests)
