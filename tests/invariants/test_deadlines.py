"""``@always(within_seconds=...)`` counts all the time of a fair schedule, and no other time."""

import pytest

from wavetank import always
from wavetank.core.models import model_named
from wavetank.core.runs.fair_schedule import FairSchedule
from wavetank.core.runs.run import Run
from wavetank.core.runs.shrink import shrink
from wavetank.core.variants.restrictions import Restrictions
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import declared_invariants
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.containers import BecomeReady, LoseReadiness
from wavetank.model.cluster.failures import Crash, CrashNode
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.users import DeletePod

FAULTS = {"crash_node": 1, "crash_process": 1, "lose_readiness": 1}


class Cluster:
    """The example cluster, converged, with a deadline on ``holds``."""

    def __init__(self, seconds, holds=None, model="kube", **options):
        count = []

        def all_pods_serve(cluster):
            count.append(len(cluster.serving_pods("web")))
            return count[-1] >= count[0]

        @always("kube", within_seconds=seconds, **options)
        def recovers_in_time(*read):
            if not (holds or all_pods_serve)(*read):
                yield "it has not recovered"

        built_model = model_named(model)
        (own,) = (each for each in declared_invariants() if each.name == "recovers_in_time")
        config = Restrictions(True, FAULTS).apply(built_model, built_model.config())
        self.run = Run(built_model, config, Checker.of(built_model, (own,)))
        self.schedule = FairSchedule(built_model, lambda: self.run.state)
        self.pod = self.plane.objects("Pod")[0]
        self.key = f"default/{self.pod.metadata.name}"

    @property
    def plane(self):
        return getattr(self.run.state, "plane", self.run.state)

    def take(self, *actions):
        return self.follow(actions)

    def follow(self, actions):
        for action in actions:
            before = self.run.state
            if self.run.step(action):
                return self.run.findings[0].evidence
            self.schedule.note(before, action, self.run.state)
        return ()

    def run_for(self, seconds):
        return self.follow(self.schedule.run_for(seconds))


@pytest.mark.slow
@pytest.mark.parametrize("model", ["kube", "network", pytest.param("full", marks=pytest.mark.slow)])
def test_every_second_of_the_fair_schedule_counts(model):
    cluster = Cluster(200, model=model)
    assert not cluster.take(CrashNode(cluster.pod.spec.node_name))
    assert not cluster.run_for(200)
    assert cluster.run_for(1) == ("it has not recovered", "false for 201 s, and the limit is 200 s")


@pytest.mark.slow
def test_time_does_not_count_while_a_component_has_work():
    cluster = Cluster(0)
    cluster.take(DeletePod(cluster.key))
    deadlines = set()
    for action in cluster.schedule.work():
        if action == CatchUp("replicaset-controller") or isinstance(action, BecomeReady):
            deadlines.add(cluster.run.checker.last_deadline(cluster.run.readings))
            assert not cluster.take(PassTime(10))
        assert not cluster.take(action)
    assert any(deadlines)
    assert not cluster.run_for(60)


def test_a_jump_counts_only_up_to_the_next_timer():
    cluster = Cluster(20)
    cluster.run_for(0)
    assert not cluster.take(CrashNode(cluster.pod.spec.node_name), PassTime(310), PassTime(310))
    assert not cluster.run.settle()


def test_a_crashed_process_has_no_work():
    cluster = Cluster(30)
    assert not cluster.take(Crash("replicaset-controller"), DeletePod(cluster.key))
    assert cluster.run_for(31)


def test_a_failing_probe_is_no_work():
    cluster = Cluster(30)
    assert not cluster.take(LoseReadiness(cluster.key))
    assert not cluster.run_for(30)
    assert cluster.run_for(1)


@pytest.mark.slow
def test_the_time_starts_again_once_the_condition_has_held():
    cluster = Cluster(30)
    assert not cluster.take(LoseReadiness(cluster.key)) + cluster.run_for(25)
    assert not cluster.follow(cluster.schedule.heal()) + cluster.run_for(0)
    assert not cluster.take(CrashNode(cluster.pod.spec.node_name)) + cluster.run_for(25)
    assert cluster.run_for(6)


def test_a_condition_that_is_false_at_the_start_has_its_deadline():
    cluster = Cluster(40, lambda key, process: key != "scheduler", each=lambda it: it.processes)
    assert not cluster.run.findings and not cluster.run_for(40)
    assert cluster.run_for(1)


@pytest.mark.slow
def test_shrinking_keeps_the_steps_that_make_time_fair():
    cluster = Cluster(20)
    cluster.take(CrashNode(cluster.pod.spec.node_name))
    assert cluster.run_for(21)
    shrunk = shrink(cluster.run).run
    assert sum(isinstance(action, PassTime) for action in shrunk.actions) > 1
    assert not Run(shrunk.model, shrunk.config, shrunk.checker).follow(
        action for action in shrunk.actions if isinstance(action, PassTime | CrashNode)
    )


@pytest.mark.parametrize(
    ("model", "seconds", "message"),
    [("kube", "90s", "expected whole seconds"), ("raft", 90, "needs a Kubernetes model")],
)
def test_a_bad_deadline_is_rejected(model, seconds, message):
    with pytest.raises(TypeError, match=message):

        @always(model, within_seconds=seconds)
        def in_time(state):
            assert state
