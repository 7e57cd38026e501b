"""Slow containers raise no false alarm, and exempt no other workload from the built-in checks."""

import pytest

from tests.stateful.apps import BUDGET, deployment
from tests.stateful.options.test_assumptions import LIVENESS, PROBE, web
from wavetank import Behaviour
from wavetank.invariants.kube.oracle.pod_health import can_be_ready, stays_healthy
from wavetank.stateful import KubeMachine
from wavetank.stateful.execution.recovery import end_run

pytestmark = pytest.mark.slow

NODE = """
apiVersion: v1
kind: Node
metadata: {name: n1}
status: {allocatable: {cpu: 4, memory: 8Gi, pods: 20}}
"""
GRACE = "\n      terminationGracePeriodSeconds: 900"
UNCHECKED = {"only_invariants": []}


def workload(kind, replicas=1, probe=PROBE):
    text = web(probe, replicas=replicas, pod=GRACE).replace("Deployment", kind)
    if kind != "Deployment":
        text = text.replace("  strategy: {type: RollingUpdate}\n", "")
    return text.replace(f"  replicas: {replicas}\n", "") if kind == "DaemonSet" else text


def ready_images(cluster):
    return [pod.spec.containers[0].image for pod in cluster.state.serving_pods("web")]


@pytest.mark.costly
def test_a_rollout_to_a_slow_behaviour_completes(tank_simulation, app):
    slow = {"web:v2": Behaviour(opens_after=900)}
    cluster = tank_simulation(app(NODE, workload("Deployment")).manifests, behaviours=slow)
    cluster.kubectl.set_image("web", "web:v2")
    end_run(cluster._wavetank)
    assert ready_images(cluster) == ["web:v2"]


def test_a_long_probe_delay_is_waited_for(tank_simulation, app):
    probe = "readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 800}"
    manifests = app(NODE, workload("Deployment", probe=probe)).manifests
    cluster = tank_simulation(manifests, durations={"startup": 1})
    cluster.kubectl.set_image("web", "web:v2")
    end_run(cluster._wavetank)
    assert ready_images(cluster) == ["web:v2"]


@pytest.mark.parametrize(
    ("kind", "options"),
    [
        ("StatefulSet", {"durations": {"startup": 900, "shutdown": 600}}),
        ("DaemonSet", {"durations": {"startup": 900, "shutdown": 600}}),
        ("DaemonSet", {"behaviours": {"web:v2": Behaviour(opens_after=900)}}),
        ("Deployment", {"behaviours": {"web:v2": Behaviour(opens_after=400)}, **UNCHECKED}),
    ],
)
def test_teardown_sees_the_end_of_a_slow_rollout(app, tank_simulation, kind, options):
    seen = []

    class Released(KubeMachine):
        start_converged, faults = True, {}

        def teardown(self):
            seen.append(ready_images(self))

    cluster = tank_simulation(app(NODE, workload(kind)).manifests, machine=Released, **options)
    cluster.kubectl.set_image("web", "web:v2")
    end_run(cluster._wavetank)
    assert seen == [["web:v2"]]


@pytest.mark.costly
def test_a_drain_that_waits_for_slow_replacements_is_not_blocked(tank_simulation, app):
    budget = BUDGET.replace("minAvailable: 2", "maxUnavailable: 1")
    manifests = app(NODE, workload("Deployment", replicas=2), budget).manifests
    cluster = tank_simulation(manifests, durations={"startup": 1900})
    assert cluster.kubectl.replace_node("n1")


@pytest.mark.parametrize(
    ("probes", "startup", "is_healthy"),
    [(PROBE, 900, True), (LIVENESS, 5, True), (LIVENESS, 60, False), (PROBE, 7200, False)],
)
def test_a_start_up_exempts_only_a_workload_that_may_never_be_ready(
    tank_simulation, app, probes, startup, is_healthy
):
    other = web(probes).replace("web", "web-api")
    manifests = app(NODE, web(probes), other, deployment("db")).manifests
    state = tank_simulation(manifests, durations={"web": {"startup": startup}}).state
    for name, expected in {"web": is_healthy, "web-api": True, "db": True}.items():
        pod = state.serving_pods(name)[0]
        assert can_be_ready(state, state.get("Deployment", name)) == expected
        assert stays_healthy(state, pod.spec, "default", pod) == expected
