"""Hunts and checks of one fixed cluster play timelines, decide deadlines and say what they did."""

import json

import pytest

from wavetank.core.variants.restrictions import Restrictions
from wavetank.search.hunts import parallel
from wavetank.search.hunts.parallel import ParallelHunt, run_parallel_hunt, run_task
from wavetank.search.hunts.request import HuntRequest
from wavetank.search.hunts.run_shrinker import RunShrinker
from wavetank.search.timelines.search import TimelineSearch

pytestmark = pytest.mark.slow

APP = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: REPLICAS
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: web, image: "web:1", readinessProbe: {tcpSocket: {port: 80}}}]
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        labelSelector: {matchLabels: {app: web}}
"""
QUOTA = """
apiVersion: v1
kind: ResourceQuota
metadata: {name: pods}
spec: {hard: {pods: "2"}}
"""
READY = """
@always("kube")
def two_pods_are_ready(cluster):
    assert len(cluster.ready_pods("web")) >= 2
"""
ANSWERS = """
@always("kube", within_seconds=90)
def web_answers(cluster):
    assert cluster.serving_pods("web")

@sometimes("kube")
def nine_pods(cluster):
    return len(cluster.ready_pods("web")) == 9
"""
ROLLOUT = """
@always("kube", within_seconds=300)
def a_rollout_ends(cluster):
    wanted = cluster.get(Deployment, "web").spec.template.spec.containers[0].image
    images = [pod.spec.containers[0].image for pod in cluster.ready_pods("web")]
    assert images == [wanted] * 2 or EXCUSED
"""
CRASH = ("--start-converged", "--faults", "crash_node=1", "--user-operations", "none")
ROLL = ("--start-converged", "--faults", "none", "--user-operations", "rollout")


@pytest.fixture
def project(tmp_path, wavetank):
    """``project(command, invariants, *options)`` runs on the app, and returns its JSON report."""

    def run(command, invariants, *options, replicas=2, more=""):
        app = APP.replace("REPLICAS", str(replicas))
        (tmp_path / "app.yaml").write_text(f"{app}---{more}")
        header = "from wavetank import Deployment, always, sometimes\n"
        (tmp_path / "claims.py").write_text(header + invariants)
        done = wavetank(command, "app.yaml", "--with", "claims.py", "--format", "json", *options)
        assert done.stdout, done.stderr
        return json.loads(done.stdout)

    return run


@pytest.fixture
def no_shrinking(monkeypatch):
    """Each attempt to shrink a missed deadline plays all its seconds again."""
    monkeypatch.setattr(RunShrinker, "shrink", lambda shrinker, run: run)


def violated_invariants(report):
    return [each["invariant"] for each in report["counterexamples"]]


@pytest.mark.costly
@pytest.mark.parametrize("seed", ["2", "6", "7"])
def test_the_effect_of_a_node_crash_is_found_with_any_seed(project, seed):
    report = project("hunt", READY, *CRASH, "--steps", "200", "--seed", seed)
    assert violated_invariants(report) == ["two_pods_are_ready"]


@pytest.mark.costly
def test_check_finds_the_effect_of_a_node_crash(project):
    assert violated_invariants(project("check", READY, *CRASH, "--steps", "500")) == [
        "two_pods_are_ready"
    ]


@pytest.mark.costly
def test_one_replica_misses_the_deadline_also_in_replay(project, wavetank):
    report = project("hunt", ANSWERS, *CRASH, "--steps", "500", replicas=1)
    assert violated_invariants(report) == ["web_answers"]
    replayed = wavetank("replay", *report["saved"], "--with", "claims.py")
    assert "and the limit is 90 s" in replayed.stdout


@pytest.mark.costly
def test_two_spread_replicas_meet_the_deadline_and_report_coverage(project):
    report = project("hunt", ANSWERS, *CRASH, "--steps", "1200")
    assert not violated_invariants(report)
    assert report["timelines"]["singles"] == {"played": 3, "left": 0, "left_is_estimate": False}
    assert report["timelines"]["summary"].startswith("all 3 single disturbances")
    assert list(report["faults_injected"]) == ["crash_node"]
    assert report["own_targets_missed"] == ["nine_pods"]


@pytest.mark.costly
@pytest.mark.parametrize("driver", ["walk", "machine"])
def test_a_rollout_of_a_good_image_ends_in_time(project, driver):
    claim = ROLLOUT.replace("EXCUSED", "wanted in cluster.config.bad_images")
    report = project("hunt", claim, *ROLL, "--steps", "1000", "--driver", driver)
    assert not violated_invariants(report) and report["actions"]["roll_out"]


@pytest.mark.costly
@pytest.mark.usefixtures("no_shrinking")
def test_rollout_of_a_bad_image_misses_the_deadline(project):
    report = project("hunt", ROLLOUT.replace("EXCUSED", "False"), *ROLL, "--steps", "1000")
    assert violated_invariants(report) == ["a_rollout_ends"]


@pytest.mark.costly
@pytest.mark.usefixtures("no_shrinking")
def test_rollout_blocked_by_a_quota_misses_the_deadline(project):
    claim = ROLLOUT.replace("EXCUSED", "wanted in cluster.config.bad_images")
    report = project("hunt", claim, *ROLL, "--steps", "1000", more=QUOTA)
    assert violated_invariants(report) == ["a_rollout_ends"]


def test_a_timeline_that_the_budget_cuts_short_is_not_counted(project):
    report = project("hunt", ANSWERS, *CRASH, "--steps", "30")
    assert report["timelines"]["singles"]["played"] == 0
    assert not report["timelines"]["complete"]


@pytest.mark.parametrize(
    "options", [{"model": "raft"}, {"model": "kube"}, {"model": "kube", "plain": True}]
)
def test_other_hunts_run_no_timelines(options):
    assert HuntRequest.of(**options).new_timelines() is None


class InlinePool:
    """Runs each task at once, as a worker would."""

    def __init__(self):
        self.results = []

    def give(self, task):
        self.results.append(run_task(task))

    def wait(self, seconds):
        return self.results.pop() if self.results else None

    def close(self):
        self.results.clear()


@pytest.mark.costly
def test_pooled_and_sequential_tasks_continue_the_same_search(tmp_path, monkeypatch):
    (tmp_path / "app.yaml").write_text(APP.replace("REPLICAS", "1"))
    monkeypatch.setattr(parallel, "MAX_TASK_STEPS", 200)
    played, play = [], TimelineSearch._play

    def record(search, *arguments):
        play(search, *arguments)
        played.append(search.timeline)

    monkeypatch.setattr(TimelineSearch, "_play", record)
    restrictions = Restrictions(True, {"crash_node": 1}, ())
    words = {"manifests": (str(tmp_path),), "budget": "1200", "restrictions": restrictions}
    whole = ParallelHunt(HuntRequest.of(**words), words)
    alone = run_parallel_hunt(None, whole)
    assert len(set(played)) == len(played) > 4
    pooled = run_parallel_hunt(InlinePool(), whole)
    assert (pooled.kinds, pooled.timelines) == (alone.kinds, alone.timelines)
