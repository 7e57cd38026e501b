"""Users' subclasses of the machines: options, rules, failures and their traces."""

import attrs
import pytest
from hypothesis import Phase, assume, note, seed, settings
from hypothesis import strategies as st
from hypothesis.errors import InvalidDefinition
from hypothesis.stateful import (
    Bundle,
    consumes,
    initialize,
    invariant,
    precondition,
    rule,
    run_state_machine_as_test,
)

from tests.stateful.apps import deployment, node
from wavetank import ConfigMap, Deployment, Job, Node, Pod, RaftConfig
from wavetank.core.errors import BadInput
from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named
from wavetank.core.runs.run import Run
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.invariants import InvariantViolation
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.stateful import EtcdMachine, FullMachine, KubeMachine, NetworkMachine, RaftMachine
from wavetank.stateful.any_model import machine_for
from wavetank.stateful.options.setup import load_machine_setup

pytestmark = pytest.mark.slow

JOB = """
apiVersion: batch/v1
kind: Job
metadata: {name: backup}
spec:
  template:
    spec: {restartPolicy: Never, containers: [{name: backup, image: backup:1}]}
"""


@pytest.fixture(autouse=True)
def _keep_out_of_the_summary(monkeypatch):
    monkeypatch.setattr("wavetank.stateful.run_start.count_run", lambda *_: None)


def run(machine, examples=40):
    """Run with ordinary settings, which include Hypothesis's shrink phase."""
    wanted = settings(max_examples=examples, stateful_step_count=15, database=None, deadline=None)
    try:
        run_state_machine_as_test(seed(0)(machine), settings=wanted)
    finally:
        assert Phase.shrink in wanted.phases


def replayable_failure_trace(machine, error=AssertionError):
    """Return the machine's trace, after checking that it replays from its file's text."""
    with pytest.raises(error) as caught:
        run(machine)
    trace = load_trace(dump_trace(caught.value.wavetank_trace), "trace.json")
    assert replay(trace).outcome == "same"
    return trace


class QuietMachine(KubeMachine):
    start_converged = True
    faults = {}
    user_operations = []
    only_invariants = ["scheduler"]


@pytest.mark.costly
def test_a_false_invariant_is_shrunk_to_its_cause():
    class Rollouts(QuietMachine):
        user_operations = ["rollout"]

        @invariant()
        def at_most_three_pods(self):
            assert len(self.state.objects(Pod)) <= 3, "a surge pod"

    trace = replayable_failure_trace(Rollouts)
    assert trace.invariant == "at_most_three_pods"
    assert type(trace.actions[0]).kind() == "roll_out" and len(trace.actions) <= 6
    assert trace.evidence[0].endswith('assert len(self.state.objects(Pod)) <= 3, "a surge pod"')
    assert trace.evidence[1] == "a surge pod"


@pytest.mark.costly
def test_restrictions_hold_in_every_run(app):
    kinds = set()

    class Drains(app(deployment(), node("n1"), node("n2"), machine=QuietMachine)):
        faults = {"crash_node": 1}
        user_operations = ["drain"]

        def teardown(self):
            rows = [self.current_run.model.rule_of(action) for action in self.current_run.actions]
            assert sum(row.fault is not None for row in rows) <= 1
            kinds.update(row.name for row in rows)

    run(Drains, 6)
    assert {"drain", "crash_node"} <= kinds
    assert not kinds & {"scale", "roll_out", "delete_pod", "cordon", "crash", "cut_node"}


@pytest.mark.costly
def test_without_faults_no_node_is_lost_however_slow_its_kubelet_is():
    class Slow(QuietMachine):
        only_invariants = None

        @initialize()
        def wait(self):
            for _ in range(3):
                assert self.take(PassTime(60))
                self.take(CatchUp("node-lifecycle-controller"))
            assert all(pod.status.ready for pod in self.state.objects(Pod))

    run(Slow, 2)

    class Crashed(QuietMachine):
        vary = ["durations"]  # the assertion expects one pod on each node

        @initialize()
        def wait(self):
            self.inject("crash_node", "n1")
            for _ in range(3):
                self.take(PassTime(60))
                for process in ("kubelet-n2", "kubelet-n3", "node-lifecycle-controller"):
                    self.take(CatchUp(process))
            assert [p.spec.node_name for p in self.state.objects(Pod) if not p.status.ready] == [
                "n1"
            ]

    run(Crashed, 2)


@pytest.mark.costly
def test_rules_with_their_own_state_are_shrunk_and_replayed():
    class Scaling(QuietMachine):
        @initialize(start=st.integers(1, 2))
        def begin(self, start):
            self.wanted = [start]

        @precondition(lambda self: len(self.wanted) < 5)
        @rule(replicas=st.integers(0, 4))
        def scale(self, replicas):
            note(f"scaling to {replicas}")
            assume(replicas != 3)
            self.kubectl.scale("web", replicas)
            self.wanted.append(replicas)

        @invariant()
        def scaled_at_most_once(self):
            assert len(self.wanted) <= 2

    trace = replayable_failure_trace(Scaling)
    assert [call.rule for call in trace.machine.calls] == ["begin", "scale", "scale"]
    assert len(trace.actions) <= 2


@pytest.mark.costly
def test_an_assert_in_a_rule_keeps_the_objects_that_it_drew():
    class Deleting(QuietMachine):
        @rule(data=st.data())
        def delete_a_pod(self, data):
            pod = data.draw(st.sampled_from(self.state.objects(Pod)))
            self.kubectl.delete(pod)
            assert pod.spec.node_name != "n2"

    (call,) = replayable_failure_trace(Deleting).machine.calls
    assert call.text.startswith("delete_a_pod(data=[Pod default/web-")


@pytest.mark.costly
def test_shrinking_keeps_the_rule_that_fills_a_bundle():
    class Bundles(QuietMachine):
        names = Bundle("names")

        @rule(target=names, name=st.sampled_from("ab"))
        def create(self, name):
            self.kubectl.apply(
                {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}}
            )
            return name

        @rule(name=consumes(names))
        def is_absent(self, name):
            assert name == "a" and self.state.objects(ConfigMap)

    assert [call.rule for call in replayable_failure_trace(Bundles).machine.calls] == [
        "create",
        "is_absent",
    ]


@pytest.mark.costly
def test_a_rules_own_operations_and_faults_are_outside_the_limits():
    class Busy(QuietMachine):
        only_invariants = None
        max_user_operations = 0

        @initialize()
        def work(self):
            assert self.kubectl.apply(JOB) and not self.kubectl.apply(JOB)
            assert self.inject("crash_process", "scheduler")
            assert self.kubectl.set_image("deployment/web", "web:9")
            assert self.kubectl.drain("n1") and self.converge()
            assert self.state.objects(Job)[0].status.succeeded == 1
            assert self.state.objects(Node)[0].spec.unschedulable
            pytest.fail("all done")

    trace = replayable_failure_trace(Busy, pytest.fail.Exception)
    assert trace.evidence[-1] == "Failed: all done"
    model = model_named("kube")
    without_the_class = Run(model, trace.config, load_machine_setup(Busy).start.checker)
    for action in trace.actions:
        assert not without_the_class.step(action)
    assert without_the_class.state.objects(Job)[0].status.succeeded == 1


@pytest.mark.costly
def test_teardown_sees_the_converged_cluster_and_its_failure_is_shrunk():
    class Final(QuietMachine):
        user_operations = ["scale"]

        def teardown(self):
            (web,) = self.state.objects(Deployment)
            assert web.status.ready_replicas == web.spec.replicas
            assert web.spec.replicas == 3

    trace = replayable_failure_trace(Final)
    assert trace.invariant == "teardown" and trace.evidence[0].endswith("web.spec.replicas == 3")
    assert len(trace.actions) == 1


@pytest.mark.costly
def test_a_built_in_invariant_finds_an_injected_bug_and_can_be_deselected():
    class Buggy(RaftMachine):
        defect = "R3"
        only_invariants = ["raft_match_index_is_durable_on_follower"]

    trace = replayable_failure_trace(Buggy, InvariantViolation)
    assert trace.defect == "R3" and trace.config.members == 3 and len(trace.actions) < 15
    assert replay(attrs.evolve(trace, machine=None)).outcome == "same"

    class Skipping(Buggy):
        skip_invariants = ["raft_match_index_is_durable_on_follower"]

    run(Skipping, 5)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("base", "fault"),
    [
        (RaftMachine, ("crash", 2)),
        (EtcdMachine, ("crash", 2)),
        (NetworkMachine, ("crash_node", "n2")),
        (FullMachine, ("raft.crash", 2)),
        (FullMachine, ("crash_node", "n2")),
    ],
)
def test_all_machines_share_the_same_api(base, fault):
    class Mine(base):
        start_converged = True
        faults = {}

        @initialize()
        def strike(self):
            assert not self.inject(*fault)

    trace = replayable_failure_trace(Mine)
    assert trace.invariant == "strike"
    assert attrs.astuple(trace.actions[-1])[0] == fault[1]
    assert replay(attrs.evolve(trace, machine=None, invariant="no_step_raises")).outcome == "holds"


def test_a_subclass_of_a_generated_machine_is_shrunk_too():
    kube = model_named("kube")

    class Mine(machine_for(kube, kube.config(), invariants_for(kube))):
        @invariant()
        def at_most_one_pod(self):
            assert len(self.current_run.state.objects("Pod")) <= 1

    assert len(replayable_failure_trace(Mine).actions) <= 4


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"faults": {"crash_nod": 1}}, "did you mean 'crash_node'"),
        ({"faults": ["crash_node"]}, "faults: expected a dict"),
        ({"user_operations": ["rolout"]}, "did you mean 'rollout'"),
        (
            {"skip_invariants": ["replicaset_converge_to_desired_replicas"]},
            "did you mean 'replicaset_converges_to_desired_replicas'",
        ),
        ({"manifests": "missing/"}, "no such file"),
        ({"manifests": "examples/broken/too-large", "start_converged": True}, "cannot start"),
        ({"config": RaftConfig()}, "expected a KubeConfig"),
    ],
)
def test_a_wrong_option_is_one_clear_error(options, message):
    with pytest.raises(BadInput, match=f"Wrong: .*{message}"):
        run(type(KubeMachine)("Wrong", (KubeMachine,), options))


@pytest.mark.costly
def test_a_misspelt_option_is_an_error():
    class Typo(KubeMachine):
        start_converge = True

    with pytest.raises(BadInput, match="did you mean start_converged"):
        run(Typo)


def test_an_invariant_that_returns_its_verdict_is_rejected():
    class Returns(QuietMachine):
        @invariant()
        def has_pods(self):
            return len(self.state.objects(Pod)) > 9

    with pytest.raises(InvalidDefinition, match="use assert"):
        run(Returns)
