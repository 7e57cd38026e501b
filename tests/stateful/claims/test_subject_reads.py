"""``@for_each`` skips only subjects whose result cannot have changed."""

import re
from collections import Counter
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import pytest
from hypothesis.stateful import invariant

from tests.support.fleets import document, service, write
from wavetank.stateful import KubeMachine, for_each, within_seconds
from wavetank.stateful.claims import subject_reads
from wavetank.stateful.claims.own_invariants import UserInvariantChecker
from wavetank.stateful.execution import shared_turns

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning"),
]

RESOURCES = {"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "110"}}
NAMES = ("a", "b", "c")
CLUSTER = [
    *(document("v1", "Node", f"n{n + 1}", status=RESOURCES) for n in range(3)),
    *(each for name in NAMES for each in service(name)),
]
LIMITS = {"pods": 1}
OUTSIDE = SimpleNamespace()


@pytest.fixture
def start(tank_simulation, tmp_path, monkeypatch):
    monkeypatch.setattr(shared_turns, "MIN_NODES", 2)
    monkeypatch.setattr(subject_reads, "MIN_SUBJECTS", 1)

    def start(check, seconds=None):
        class Fleet(KubeMachine):
            start_converged = True
            faults = {}
            check_model = False
            least = 1

            def __init__(self):
                super().__init__()
                self.wanted = [1]

            def pods(self, name):
                return self.state.serving_pods(name)

        def holds(self, name):
            check(self, name)

        timed = holds if seconds is None else within_seconds(seconds)(holds)
        body = {"__module__": __name__, "holds": invariant()(for_each("Deployment")(timed))}
        machine = type("Fleet", (Fleet,), body)
        durations = {"startup": 3, "endpoints": 2}
        return tank_simulation(write(tmp_path, CLUSTER), machine=machine, durations=durations)

    return start


def has_pods(self, name):
    assert len(self.pods(name)) >= self.least * self.wanted[0] * LIMITS["pods"]


def all_serve(self, name):
    assert len(self.state.serving_pods(name)) == len(self.state.pods_of(name))


def none_serves_unready(self, name):
    assert len(self.state.serving_endpoints(name)) >= len(self.state.ready_pods(name))


def neighbour_is_small(self, name):
    assert name != "default/a" or self.state.get("Deployment", "b").spec.replicas < 4


def few_have_the_label(self, name):
    assert len(self.state.objects("Pod", labels={"app": name.split("/")[1]})) < 4


def no_flag(self, name):
    assert self.state.get("ConfigMap", "flag") is None


def later_branch(self, name):
    if self.state.get("ConfigMap", "flag"):
        assert len(self.state.pods_of(name)) < 4


def is_early(self, name):
    assert self.state.clock < 25


def leases_agree(self, name):
    leases = self.state.objects("Lease", "kube-node-lease")
    assert len({each.spec.renew_time for each in leases}) == 1


def reads_by_another_name(self, name):
    assert not hasattr(OUTSIDE, "cluster") or len(OUTSIDE.cluster.state.pods_of(name)) < 4


def reads_a_file(self, name):
    assert Path(LIMITS.get("file", __file__)).stat().st_size


def scale(cluster):
    cluster.kubectl.scale("b", 4)


def flag_then_scale(cluster):
    cluster.kubectl.apply(document("v1", "ConfigMap", "flag"))
    cluster.run_for(1)
    scale(cluster)


def crash(cluster):
    cluster.inject("crash_node", cluster.state.pods_of("b")[0].spec.node_name)


def wait(cluster):
    pass


def outcome(start, check, change, seconds):
    cluster = start(check, seconds)
    with pytest.raises(AssertionError, match="for Deployment") as caught:
        cluster.run_for(1)
        change(cluster)
        cluster.run_for(60)
    message = re.sub(r"0x\w+", "", str(caught.value))
    return cluster._wavetank.step_count, cluster.state.clock, message


@pytest.mark.costly
@pytest.mark.parametrize(
    ("check", "change", "seconds"),
    [
        (all_serve, crash, None),
        (all_serve, scale, 1),
        (none_serves_unready, crash, 20),
        (neighbour_is_small, scale, None),
        (few_have_the_label, scale, None),
        (no_flag, flag_then_scale, None),
        (later_branch, flag_then_scale, 7),
        (is_early, wait, 3),
        (leases_agree, wait, None),
        (has_pods, lambda cluster: setattr(cluster, "least", 9), None),
        (has_pods, lambda cluster: setattr(type(cluster), "least", 9), 5),
        (has_pods, lambda cluster: cluster.wanted.insert(0, 9), None),
        (has_pods, lambda cluster: setattr(cluster, "pods", lambda name: ()), None),
    ],
)
def test_failure_is_that_of_evaluating_every_subject(start, monkeypatch, check, change, seconds):
    followed = outcome(start, check, change, seconds)
    monkeypatch.setattr(subject_reads, "MIN_SUBJECTS", 99)
    assert followed == outcome(start, check, change, seconds)


def test_change_of_a_global_is_seen(start, monkeypatch):
    outcome(start, has_pods, lambda _: monkeypatch.setitem(LIMITS, "pods", 9), None)


def test_read_through_another_reference_is_seen(start, monkeypatch):
    def change(cluster):
        monkeypatch.setattr(OUTSIDE, "cluster", cluster, raising=False)
        cluster.run_for(1)
        scale(cluster)

    outcome(start, reads_by_another_name, change, None)


def test_change_of_a_file_is_seen(start, monkeypatch, tmp_path):
    (path := tmp_path / "flag").write_text("x")
    monkeypatch.setitem(LIMITS, "file", str(path))
    outcome(start, reads_a_file, lambda _: path.write_text(""), None)


@pytest.mark.parametrize("keeps", ["iterator", "list", "variable"])
def test_method_with_a_memory_is_called_after_every_step(start, keeps):
    iterator = count()
    calls = []
    number = 0

    def with_iterator(self, name):
        assert next(iterator) < 30

    def with_list(self, name):
        calls.append(name)
        assert len(calls) < 30

    def with_variable(self, name):
        nonlocal number
        number += 1
        assert number < 30

    outcome(start, locals()[f"with_{keeps}"], wait, None)


@pytest.mark.parametrize("check", [has_pods, few_have_the_label, none_serves_unready])
def test_rollout_evaluates_only_its_own_subject(start, monkeypatch, check):
    cluster = start(check, 90)
    cluster.run_for(5)
    subjects = Counter()
    evaluate = UserInvariantChecker._evaluate

    def counted(self, name, key, *args):
        subjects[key] += 1
        evaluate(self, name, key, *args)

    assert cluster.kubectl.set_image("b", "b:v2")
    cluster.run_for(1)
    monkeypatch.setattr(UserInvariantChecker, "_evaluate", counted)
    cluster.run_for(60)
    assert subjects.keys() == {"holds default/b"}
    assert cluster._wavetank.own_invariants.sees_only_objects
