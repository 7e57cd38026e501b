"""A machine tries both ends of a heartbeat's age and of a restart's jitter."""

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant

from tests.checks import small_inputs as small
from tests.stateful.kubelet.test_node_rules import app
from tests.stateful.kubelet.test_node_rules import start as start
from wavetank import Behaviour
from wavetank.core.errors import BadInput
from wavetank.stateful import KubeMachine, procedure
from wavetank.stateful.runner import run_machine_test

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning"),
]


def one_replica():
    workload = app("db")[0]
    return workload | {"spec": workload["spec"] | {"replicas": 1}}


def loses_readiness(cluster, fault, seconds):
    [pod] = cluster.state.pods_of("db")
    node = pod.spec.node_name
    assert cluster.inject(fault, f"kubelet-{node}" if fault == "crash_process" else node)
    is_noticed = cluster.run_until(lambda state: not state.ready_pods("db"), within=seconds)
    assert cluster.heal()
    return bool(is_noticed or cluster.run_until(lambda s: not s.ready_pods("db"), within=30))


@pytest.mark.parametrize("fault", ["cut_node", "crash_process"])
@pytest.mark.parametrize(
    ("durations", "seconds", "is_noticed"),
    [({}, 48, False), ({"heartbeat_age": 10}, 41, True), ({"heartbeat_age": 10}, 35, False)],
)
def test_an_old_heartbeat_shortens_the_silence(start, fault, durations, seconds, is_noticed):
    cluster = start(one_replica(), durations=durations)
    assert loses_readiness(cluster, fault, seconds) is is_noticed


def test_an_old_heartbeat_does_not_affect_a_healthy_node(start):
    cluster = start(one_replica(), durations={"heartbeat_age": 10})
    assert not cluster.run_until(lambda state: not state.ready_pods("db"), within=200)


def restarts(state):
    [pod] = state.pods_of("db")
    return pod.status.container_statuses[0].restart_count


@pytest.mark.parametrize(
    ("jitter", "waits"), [(0, [10, 20, 40, 80]), (30, [15, 30, 60, 110]), (8, [15, 28, 48, 88])]
)
def test_the_jitter_is_at_most_half_of_the_back_off(start, jitter, waits):
    cluster = start(one_replica(), durations={"restart_jitter": jitter})
    [pod] = cluster.state.pods_of("db")
    found = []
    for count in range(5):
        since = cluster.state.clock
        assert cluster.inject("container_crashes", f"default/{pod.metadata.name}")
        assert cluster.run_until(lambda state, count=count: restarts(state) > count, within=200)
        found.append(cluster.state.clock - since)
        cluster.run_for(1)
    assert found == [0, *waits]


@pytest.mark.parametrize(
    ("durations", "message"),
    [({"heartbeat_age": 11}, "up to 10"), ({"db": {"restart_jitter": 1}}, "to the cluster")],
)
def test_invalid_offsets(start, durations, message):
    with pytest.raises(BadInput, match=message):
        start(one_replica(), durations=durations)


@pytest.fixture
def base(tmp_path):
    path = tmp_path / "db.yaml"
    path.write_text(small.as_text([one_replica()]))

    class Database(KubeMachine):
        manifests = path
        start_converged = True
        user_operations = ()
        max_disturbances = 1
        margins = False

    return Database


def run(machine):
    few = settings(machine.TestCase.settings, max_examples=2, stateful_step_count=5, database=None)
    run_machine_test(machine, few)


def report_of(machine):
    with pytest.raises(AssertionError) as failure:
        run(machine)
    return "\n".join(failure.value.__notes__)


def partition(base, seconds, **options):
    @invariant()
    def stays_ready(self):
        assert self.state.ready_pods("db")

    faults = {"faults": {"cut_node": 1}, "fault_seconds": {"cut_node": seconds}}
    return type("Partition", (base,), {"stays_ready": stays_ready, **faults, **options})


@pytest.mark.costly
def test_a_machine_fails_if_an_old_heartbeat_would(base):
    assert "last heartbeat 10 s before it falls silent" in report_of(partition(base, 48))


@pytest.mark.costly
@pytest.mark.parametrize(("seconds", "durations"), [(30, {}), (48, {"heartbeat_age": 0})])
def test_a_machine_passes_if_no_allowed_heartbeat_is_too_old(base, seconds, durations):
    run(partition(base, seconds, durations=durations))


@pytest.mark.costly
def test_a_machine_fails_if_the_jitter_would(base):
    class CrashLoop(base):
        start_converged = False
        faults = {}
        behaviours = {"db:1": Behaviour(ends_after=5, exit_code=1)}

        @invariant()
        def waits_little(self):
            for pod in self.state.pods_of("db"):
                for status in pod.status.container_statuses:
                    if status.restart_count == 2 and status.state.running:
                        ended = status.last_state.terminated.finished_at
                        assert status.state.running.started_at - ended < 13

    assert "restart jitter of half the back-off" in report_of(CrashLoop)


@pytest.mark.parametrize(("durations", "evicted"), [({}, 0), ({"heartbeat_age": 10}, 1)])
def test_one_node_can_be_tainted_as_all_become_unreachable(start, durations, evicted):
    nodes = small.node("n1"), small.node("n2")
    cluster = start(*nodes, one_replica(), durations=durations, check_model=True)
    assert cluster.inject("cut_node", "n1")
    assert cluster.inject("cut_node", "n2")
    cluster.run_for(400)
    taints = [each for node in cluster.state.objects("Node") for each in node.spec.taints]
    pods = cluster.state.objects("Pod")
    assert sum(each.effect == "NoExecute" for each in taints) == evicted
    assert sum(each.metadata.deletion_timestamp is not None for each in pods) == evicted
    assert cluster.heal()
    cluster.run_for(60)
    assert not any(node.spec.taints for node in cluster.state.objects("Node"))


@pytest.mark.costly
def test_a_machine_fails_if_the_race_with_a_full_disruption_would(base):
    base.manifests.write_text(small.as_text([small.node("n1"), small.node("n2"), one_replica()]))

    class Isolated(base):
        faults = {}

        @procedure
        def isolate(self):
            self.inject("cut_node", "n1")
            self.inject("cut_node", "n2")
            self.run_for(400)

        @invariant()
        def nothing_is_evicted(self):
            assert not any(each.metadata.deletion_timestamp for each in self.state.objects("Pod"))

    assert "last heartbeat 10 s before it falls silent" in report_of(Isolated)
