"""The fault ``kill_pod``, and the runs of containers that ``container_runs`` returns."""

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import counterexample
from tests.stateful.concurrency.machines import Kube, failure_of, replays, summary_of
from tests.support.budgets import limit_search
from wavetank import Behaviour, KubeConfig
from wavetank.stateful import KubeMachine, WeakPassWarning
from wavetank.stateful.execution import container_history

pytestmark = pytest.mark.slow

BEHAVIOURS = {"etl:1": Behaviour(ends_after=60)}


def pod(policy="Never"):
    spec = {"restartPolicy": policy, "containers": [{"name": "c", "image": "etl:1"}]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "etl"}, "spec": spec}


def job(**spec):
    spec["template"] = {"spec": pod()["spec"]}
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "etl"}, "spec": spec}


def exits(cluster, name="etl"):
    return [(each.exit_code, each.reason) for each in cluster.container_runs(name)]


@pytest.fixture(autouse=True)
def small_budget(monkeypatch):
    limit_search(monkeypatch, 5_000)


@pytest.fixture
def cluster(tank_simulation):
    """It checks the model's own invariants too."""
    return tank_simulation(config=KubeConfig(objects=()), behaviours=BEHAVIOURS, check_model=True)


@pytest.mark.parametrize(
    ("policy", "reason", "status", "runs"),
    [
        ("Never", "OOMKilled", ("Failed", ""), [(137, "OOMKilled")]),
        ("OnFailure", "OOMKilled", ("Succeeded", ""), [(137, "OOMKilled"), (0, "Completed")]),
        ("OnFailure", "Evicted", ("Failed", "Evicted"), [(143, "Evicted")]),
    ],
)
def test_only_an_oom_kill_follows_the_restart_policy(cluster, policy, reason, status, runs):
    cluster.kubectl.create(pod(policy))
    cluster.run_for(20)
    assert exits(cluster) == [(None, "")]
    assert cluster.inject("kill_pod", "default/etl", reason)
    killed_at = cluster.state.clock
    cluster.run_for(100)
    found = cluster.state.get("Pod", "etl").status
    assert (found.phase, found.reason) == status
    assert exits(cluster) == runs
    assert cluster.container_runs()[0].finished_at == killed_at
    assert not cluster.inject("kill_pod", "default/etl", reason)


def test_one_pod_is_rejected_and_never_starts(cluster):
    assert cluster.inject("reject_pod")
    cluster.kubectl.create(job())
    cluster.run_for(120)
    rejected, second = cluster.state.objects("Pod")
    assert (rejected.status.phase, rejected.status.reason) == ("Failed", "OutOfpods")
    assert not rejected.status.container_statuses
    [run] = cluster.container_runs("etl:1", "c")
    assert (run.pod, run.node) == (second.metadata.name, second.spec.node_name)
    assert (run.exit_code, run.finished_at - run.started_at) == (0, 60)


@pytest.mark.costly
@pytest.mark.parametrize("kept_steps", [1, 2000])
def test_runs_outlive_their_pods_and_nodes(cluster, monkeypatch, kept_steps):
    monkeypatch.setattr(container_history, "MAX_PENDING_STEPS", kept_steps)
    cluster.kubectl.create(job(ttlSecondsAfterFinished=0))
    cluster.run_for(20)
    cluster.kubectl.delete(f"pod/{cluster.state.objects('Pod')[0].metadata.name}")
    cluster.run_for(30)
    cluster.inject("crash_node", cluster.state.objects("Pod")[0].spec.node_name)
    cluster.run_for(10)
    cluster.heal()
    cluster.run_for(200)
    assert not cluster.state.objects("Pod")
    assert exits(cluster) == [(143, "Error"), (255, "NodeLost"), (0, "Completed")]


@pytest.mark.costly
def test_the_initial_pods_count_and_a_wrong_name_is_reported():
    class Example(Kube):
        config = KubeConfig()

    def go(self):
        self.run_for(1)
        assert [each.exit_code for each in self.container_runs("default/web")] == [None] * 3
        assert not self.container_runs("wbe")

    with pytest.warns(WeakPassWarning, match=r"container_runs\('wbe'\) never matched"):
        summary_of(go, Example)


class Launcher(Kube):
    config = KubeConfig(objects=())
    behaviours = BEHAVIOURS
    faults = {"kill_pod": 1}


@pytest.mark.costly
@pytest.mark.parametrize(
    ("fate", "cause"),
    [
        ("OOMKilled", "is OOMKilled"),
        ("Evicted", "is evicted"),
        ("OutOfpods", "reject the next pod"),
    ],
)
def test_the_search_hits_the_pod_of_a_new_job_in_each_way(fate, cause):
    def go(self):
        self.kubectl.create(job(backoffLimit=0))
        self.run_for(70)
        [found] = self.state.objects("Pod")
        assert fate not in (found.status.reason, *(each.reason for each in self.container_runs()))

    trace = failure_of(go, Launcher)
    assert cause in str(trace.explanation)
    assert replays(trace, go, Launcher)


def test_a_machine_blames_the_fault_and_not_a_limit():
    class Web(KubeMachine):
        start_converged = True
        faults = {"kill_pod": 1}
        user_operations = []

        @invariant()
        def all_pods_serve(self):
            assert len(self.state.serving_pods("web")) == 3

    explanation = str(counterexample(Web).explanation)
    assert "was OOMKilled" in explanation and "limit" not in explanation
