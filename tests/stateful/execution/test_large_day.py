"""The shortcuts for large clusters change no step, state or verdict of a run."""

from collections import Counter
from contextlib import contextmanager

import pytest
from hypothesis.stateful import invariant

from tests.support.fleets import document, service, write
from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.runs import idle_processes
from wavetank.core.runs.run import Run
from wavetank.invariants.invariant import InvariantViolation
from wavetank.model.controllers import node_lifecycle
from wavetank.model.machines.commands import SetForwardingRules
from wavetank.model.services import proxy
from wavetank.stateful import KubeMachine, NetworkMachine, requests_succeed
from wavetank.stateful.execution import shared_turns

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning"),
]

NODES = shared_turns.MIN_NODES
RESOURCES = {"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "110"}}
CLUSTER = [
    *(document("v1", "Node", f"n{n + 1}", status=RESOURCES) for n in range(NODES)),
    *service("web"),
    *service("bare", {"lifecycle": {}}),
]


@pytest.fixture
def start(tank_simulation, tmp_path):
    def start(*documents, **options):
        path = write(tmp_path, [*CLUSTER, *documents])
        return tank_simulation(path, durations={"startup": 3, "endpoints": 2}, **options)

    return start


@pytest.fixture
def shared(monkeypatch):
    """The numbers of turns that were taken together, by component."""
    counts = Counter()
    take_together = Run.take_together

    def count(run, actions, transition):
        counts.update(each.process.rpartition("-")[0] for each in actions)
        take_together(run, actions, transition)

    monkeypatch.setattr(Run, "take_together", count)
    return counts


@contextmanager
def without_shortcuts():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(shared_turns, "MIN_NODES", NODES + 1)
        patch.setattr(idle_processes, "MIN_PROCESSES", 1000)
        yield


def snapshot(cluster):
    """Return the steps so far, and the state. Its store has the history of all writes."""
    run = cluster._wavetank.run
    return list(run.actions), run.state, run.readings.monitors


def deploy(cluster, name):
    assert cluster.kubectl.set_image(name, f"{name}:2")
    assert cluster.kubectl.rollout_status(name)


def node_of_web(cluster):
    return max(pod.spec.node_name for pod in cluster.state.serving_pods("web"))


def failure_of(cluster, play):
    with pytest.raises(AssertionError) as caught:
        play(cluster)
    return str(caught.value), snapshot(cluster)


def play_day(cluster):
    """Yield a snapshot after each event of a short day, which ends with a failure."""
    cluster.claim(requests_succeed("web"))
    assert cluster.kubectl.scale("web", 3)
    deploy(cluster, "web")
    yield snapshot(cluster)
    drained = node_of_web(cluster)
    assert cluster.kubectl.drain(drained)
    cluster.run_for(23)
    assert not cluster.state.pods_on_node(drained)
    yield snapshot(cluster)
    for fault in "crash_node", "cut_node":
        with cluster.unchecked():
            assert cluster.inject(fault, lost := node_of_web(cluster))
            cluster.run_for(67)
        assert cluster.state.get("Node", lost).status.ready == "Unknown"
        yield snapshot(cluster)
    cluster.run_for(330)  # the pods of both nodes are evicted
    with cluster.unchecked():  # the partitioned node returns with old rules
        cluster.heal()
        cluster.run_for(60)
    yield snapshot(cluster)
    cluster.claim(requests_succeed("bare"))
    yield failure_of(cluster, lambda cluster: deploy(cluster, "bare"))


@pytest.mark.costly
def test_a_day_is_the_same_with_and_without_the_shortcuts(start, shared):
    with without_shortcuts():
        expected = list(play_day(start()))
    assert not shared
    cluster = start()
    for number, (one, other) in enumerate(zip(play_day(cluster), expected, strict=True)):
        is_same = one == other  # pytest would take minutes to explain a difference
        assert is_same, f"the runs differ after event {number}"
    turns = Counter(
        getattr(each, "process", "").rpartition("-")[0] for each in cluster._wavetank.run.actions
    )
    assert shared["kubelet"] > turns["kubelet"] / 2
    assert shared["kube-proxy"] > turns["kube-proxy"] / 2


def test_a_bug_of_one_nodes_proxy_fails_at_the_same_step(start, shared, monkeypatch):
    for_node = proxy._SharedRules.for_node

    def without_rules_on_n9(rules, node):
        written = for_node(rules, node)
        return SetForwardingRules(written.service) if node.metadata.name == "n9" else written

    def play(cluster):
        cluster.claim(requests_succeed("*"))
        with monkeypatch.context() as patch:
            patch.setattr(proxy._SharedRules, "for_node", without_rules_on_n9)
            deploy(cluster, "web")

    with without_shortcuts():
        expected = failure_of(start(), play)
    cluster = start()
    is_same = failure_of(cluster, play) == expected
    assert is_same
    assert shared["kube-proxy"]
    assert cluster._wavetank.run.actions[-1].process == "kube-proxy-n9"


def test_a_failure_is_found_after_a_single_shared_turn(start, shared, monkeypatch):
    for_node = proxy._SharedRules.for_node
    last = f"n{NODES}"

    def without_rules_on_last_node(rules, node):
        written = for_node(rules, node)
        return SetForwardingRules(written.service) if node.metadata.name == last else written

    cluster = start()
    cluster.claim(requests_succeed("*"))
    assert cluster.inject("crash_process", f"kube-proxy-n{NODES - 2}")
    monkeypatch.setattr(proxy._SharedRules, "for_node", without_rules_on_last_node)
    assert cluster.kubectl.scale("web", 3)
    with pytest.raises(AssertionError, match="no rules"):
        cluster.run_for(20)
    assert shared["kube-proxy"]
    assert cluster._wavetank.run.actions[-1].process == f"kube-proxy-{last}"


@pytest.mark.costly
def test_a_bug_of_kube_proxy_breaks_its_invariant(start):
    local = service("local")
    local[1]["spec"]["internalTrafficPolicy"] = "Local"
    cluster = start(*local, machine=NetworkMachine)
    with put_back(defect_named("N3")), pytest.raises(InvariantViolation, match="kube_proxy_rules"):
        deploy(cluster, "local")


@pytest.mark.parametrize("seconds", [4, 80], ids=["too early", "too late"])
def test_a_bug_of_the_node_lifecycle_is_found(start, shared, monkeypatch, seconds):
    cluster = start()
    cluster.run_for(10)
    assert shared["kubelet"]
    monkeypatch.setattr(node_lifecycle, "tolerated_silence", lambda view, memory: seconds)
    assert cluster.inject("crash_node", "n9")
    with pytest.raises(InvariantViolation, match=r"node_.*(fresh_lease|on_time)"):
        cluster.run_for(70)


@pytest.mark.costly
def test_a_users_invariant_sees_every_turn(start, shared):
    class Watched(KubeMachine):
        start_converged = True

        @invariant()
        def leases_are_read(self):
            leases = self.state.objects("Lease")
            renewed.add(sum(each.spec.renew_time == self.state.clock for each in leases))

    renewed = set()
    start(machine=Watched).run_for(10)
    assert renewed == set(range(NODES + 1))
    assert not shared


def test_a_users_condition_stops_between_two_heartbeats(start):
    cluster = start()
    began = cluster.state.clock

    def is_renewed(node):
        return cluster.state.get("Lease", node).spec.renew_time > began

    assert cluster.run_until(lambda: is_renewed("n3"), within=10)
    assert not is_renewed("n4")


def test_proxies_take_their_own_turns_under_a_claim_with_needs(start, shared):
    cluster = start()
    cluster.claim(requests_succeed("web", needs={"web": ["bare"]}))
    assert cluster.kubectl.scale("web", 3)
    cluster.run_for(20)
    assert shared.keys() == {"kubelet"}


def test_a_policy_that_arrives_late_sees_every_heartbeat(start, shared):
    rule = {"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["leases"]}
    spec = {
        "matchConstraints": {"resourceRules": [rule]},
        "validations": [{"expression": "object.metadata.name != 'n9'"}],
    }
    binding = {"policyName": "mute", "validationActions": ["Deny"]}
    group = "admissionregistration.k8s.io/v1"
    cluster = start()
    cluster.run_for(10)
    assert shared["kubelet"]
    assert cluster.kubectl.apply(document(group, "ValidatingAdmissionPolicy", "mute", spec=spec))
    assert cluster.kubectl.apply(
        document(group, "ValidatingAdmissionPolicyBinding", "mute", spec=binding)
    )
    cluster.run_for(10)
    n8, n9 = (cluster.state.get("Lease", node).spec.renew_time for node in ("n8", "n9"))
    assert n9 == n8 - 10
