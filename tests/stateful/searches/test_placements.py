"""Verdicts that depend on where pods start, and on the room that neighbours of each kind take."""

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import counterexample, deployment, run_test, violated_claim
from tests.stateful.explanation.test_fixes import applied_fix
from tests.stateful.searches.test_reduction import (
    IDLE,
    machine,
    names,
    nodes,
    plan_for_web,
    workload,
)
from wavetank.stateful import within_seconds

pytestmark = pytest.mark.usefixtures("whole_search")

SPREAD = """
      topologySpreadConstraints:
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: DoNotSchedule
        labelSelector: {matchLabels: {app: web}}"""
HONOURED = "\n        nodeTaintsPolicy: Honor\n        matchLabelKeys: [pod-template-hash]"
CRASH = {"faults": {"crash_node": 1}, "user_operations": [], "vary": ("placement",)}


def sections(trace):
    return {each.title: each.lines for each in trace.explanation}


@pytest.mark.costly
@pytest.mark.parametrize(
    ("pod", "history"),
    [(SPREAD, "Deployment web had a rollout"), (SPREAD + HONOURED, "node n2 was drained")],
)
def test_history_defeats_a_spread_although_the_test_allows_no_operation(app, pod, history):
    trace = counterexample(machine(app(*nodes(2), deployment("web", 2, pod=pod)), **CRASH))
    assert history in " ".join(sections(trace)["Assumed"])


@pytest.mark.costly
@pytest.mark.parametrize("pod", ["", SPREAD + HONOURED])
def test_the_spread_over_two_nodes_has_min_domains_and_names_its_price(
    app, pod, monkeypatch, tmp_path
):
    monkeypatch.chdir(tmp_path)
    tested = machine(app(*nodes(2), deployment("web", 2, pod=pod)), fix_seconds=3600, **CRASH)
    lines = applied_fix(tested)
    assert lines[0] == f"Deployment web: a {'stricter ' * bool(pod)}spread over nodes"
    assert lines[2].endswith("except as noted")
    assert "with minDomains, a pod stays Pending" in lines[3]


@pytest.mark.costly
def test_a_random_run_finds_a_placement_that_is_not_unlucky_and_shrinks_it(app):
    def avoids_n3(self):
        assert all(pod.spec.node_name != "n3" for pod in self.state.pods_of("web"))

    base = app(*nodes(), workload("web"), workload("zebra"))
    tested = machine(base, avoids_n3, faults={}, user_operations=[], vary=("placement",))
    trace = counterexample(tested, max_examples=100)
    assert trace.machine.assumptions == ("placement=moved to n3 (Deployment web)",)


# Neighbours that grow. Each leaves web room until it does.


def neighbour(kind, cpu, spec="", policy="Always"):
    template = f"""{{metadata: {{labels: {{app: other}}}}, spec: {{restartPolicy: {policy},
    containers: [{{name: other, image: "other:v1", readinessProbe: {{tcpSocket: {{port: 80}}}},
    resources: {{requests: {{cpu: {cpu}}}}}}}]}}}}"""
    body = f"selector: {{matchLabels: {{app: other}}}}, template: {template}"
    if kind.endswith("Job"):
        body = f"template: {template}"
        body = f"jobTemplate: {{spec: {{{body}}}}}" if kind == "CronJob" else body
    group = "batch" if kind.endswith("Job") else "apps"
    return f"\napiVersion: {group}/v1\nkind: {kind}\nmetadata: {{name: other}}\nspec: {{{body}, {spec}}}\n"  # noqa: E501


SURGE = "updateStrategy: {rollingUpdate: {maxSurge: 100%, maxUnavailable: 0}}"
AUTOSCALER = """
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: other}
spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: other}, maxReplicas: 3}
"""
DOUBLES = "replicas: 2, strategy: {rollingUpdate: {maxSurge: 100%, maxUnavailable: 0}}"
EVERY_MINUTE = 'schedule: "* * * * *"'


@pytest.mark.slow
@pytest.mark.parametrize(
    ("documents", "options", "is_rival"),
    [
        ([neighbour("DaemonSet", "900m", SURGE)], {}, True),
        ([neighbour("DaemonSet", "300m")], {}, False),
        ([neighbour("StatefulSet", "500m", "replicas: 3")], {}, True),
        ([neighbour("Deployment", "500m")], {}, False),
        ([neighbour("Deployment", "500m"), AUTOSCALER], {}, True),
        ([neighbour("Job", "500m", "parallelism: 2", "Never")], {}, True),
        ([neighbour("CronJob", "10m", EVERY_MINUTE, "Never")], {}, False),
        (
            [neighbour("CronJob", "10m", EVERY_MINUTE, "Never")],
            {"durations": {"other": {"run": (0, 10_000)}}},
            True,
        ),
    ],
)
def test_the_growth_of_each_kind_counts_against_the_room(app, documents, options, is_rival):
    base = app(*nodes(3, cpu=2), workload("web", cpu="300m"), *documents, *IDLE)
    plan = plan_for_web(base, 2, user_operations=["rollout", "drain"], **options)
    assert ("other" in names(plan.kept)) == is_rival


@pytest.mark.costly
@pytest.mark.parametrize("reduce", [True, False])
@pytest.mark.parametrize(
    ("other", "operations", "holds"),
    [
        (neighbour("DaemonSet", "800m", SURGE), ["rollout"] * 2, False),
        (neighbour("Deployment", "800m", DOUBLES), ["rollout"] * 2, False),
        (neighbour("StatefulSet", "1600m"), ["scale"] * 2, False),
        (neighbour("CronJob", "1600m", EVERY_MINUTE, "Never"), ["rollout"], False),
        (neighbour("Job", "100m", "parallelism: 2", "Never"), ["rollout"], True),
    ],
    ids=["DaemonSet", "Deployment", "StatefulSet", "CronJob", "Job"],
)
def test_a_slice_and_the_whole_cluster_agree(app, other, operations, holds, reduce):
    class Crowded(app(*nodes(2, cpu=2), workload("web", 2, cpu="300m"), other, *IDLE[:2])):
        faults, user_operations, vary = {}, operations, ()
        max_user_operations = max_disturbances = len(operations)
        durations = {"other": {"run": 120}} if "Job" in other else {}

        @invariant()
        @within_seconds(30)
        def is_scheduled(self):
            assert all(pod.spec.node_name for pod in self.state.pods_of("web"))

    Crowded.reduce = reduce
    if holds:
        run_test(Crowded)
    else:
        assert violated_claim(Crowded) == "is_scheduled"
