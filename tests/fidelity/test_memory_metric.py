"""An autoscaler's memory metric reads the memory that a test declares.

A real cluster skips these tests. The expected counts follow ``GetResourceReplicas`` in
pkg/controller/podautoscaler/replica_calculator.go, and ``metrics/client.go`` beside it.
"""

import json

import pytest

from tests.fidelity.objects import manifest, workload
from wavetank import Behaviour, InvariantViolation
from wavetank.core.defects.bank import defect_named, put_back
from wavetank.programs.kubernetes.metrics import serve_metrics

pytestmark = pytest.mark.slow


def container(name, **fields):
    requests = {"cpu": "100m", "memory": "1000Mi"}
    return {"name": name, "image": f"{name}:1", "resources": {"requests": requests}, **fields}


def metric(name="memory", percent=50, container=None, average=None):
    target = {"type": "Utilization", "averageUtilization": percent}
    if average:
        target = {"type": "AverageValue", "averageValue": average}
    source = {"name": name, "target": target}
    if container:
        return {"type": "ContainerResource", "containerResource": source | {"container": container}}
    return {"type": "Resource", "resource": source}


def autoscaler(*metrics):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    spec = {"scaleTargetRef": target, "maxReplicas": 4, "metrics": list(metrics)}
    spec["behavior"] = {"scaleDown": {"stabilizationWindowSeconds": 60}}
    return manifest("HorizontalPodAutoscaler", "web", "autoscaling/v2", spec=spec)


def web(*others, **pod):
    return workload(replicas=2, pod={"containers": [container("app"), *others], **pod})


def using(**sizes):
    return {f"{name}:1": Behaviour(memory=size) for name, size in sizes.items()}


def replicas(state):
    return state.get("Deployment", "web").spec.replicas


def utilization(state):
    (status,) = state.get("HorizontalPodAutoscaler", "web").status.current_metrics
    source = status.get("resource") or status.get("containerResource")
    return source and source["current"]["averageUtilization"]


@pytest.mark.parametrize(
    ("measured", "size", "expected"),
    [
        (metric(), "600Mi", 4),
        (metric(), "540Mi", 2),
        (metric(), "200Mi", 1),
        (metric(average="300Mi"), "400Mi", 4),
    ],
)
def test_the_replicas_follow_the_memory(start, measured, size, expected):
    cluster = start(web(), autoscaler(measured), behaviours=using(app=size))
    cluster.run_for(120)
    assert replicas(cluster.state) == expected


@pytest.mark.parametrize(
    ("name", "expected"), [(None, 30), ("app", 20), ("proxy", 70), ("undeclared", None)]
)
def test_a_metric_reads_one_container_or_the_sum(start, name, expected):
    init = [container("setup"), container("proxy", restartPolicy="Always")]
    cluster = start(
        web(container("undeclared"), initContainers=init),
        autoscaler(metric(container=name, percent=70)),
        behaviours=using(app="200Mi", proxy="700Mi"),
    )
    cluster.run_for(30)
    assert utilization(cluster.state) == expected


def test_a_leak_scales_up_when_it_exceeds_the_tolerance(start):
    leaking = {"app:1": Behaviour(memory="400Mi", leaks="1Mi")}
    cluster = start(web(), autoscaler(metric()), behaviours=leaking)
    assert cluster.run_until(lambda state: replicas(state) == 3, within=3600)
    assert 160 <= cluster.state.clock <= 180  # 56 % is the first whole number above 1.1 * 50 %
    assert cluster.converge()


def test_the_metric_follows_a_change_of_behaviour(start):
    cluster = start(web(), autoscaler(metric()), behaviours=using(app="500Mi"))
    cluster.run_for(600)
    assert cluster.kubectl.set_behaviour("app:1", memory="750Mi")
    assert cluster.run_until(lambda state: replicas(state) == 3, within=15)


def test_a_load_and_a_usage_take_precedence(start):
    cluster = start(web(), autoscaler(metric()), behaviours=using(app="500Mi"))
    assert cluster.kubectl.set_load("web", memory="900Mi")
    cluster.run_for(15)
    assert utilization(cluster.state) == 45
    usage = {"metadata": {"annotations": {"usage.wavetank.dev/memory": "530Mi"}}}
    for pod in cluster.state.pods_of("web"):
        assert cluster.kubectl.patch(f"pod/{pod.metadata.name}", usage)
    cluster.run_for(15)
    assert utilization(cluster.state) == 53


def test_declared_memory_lets_a_second_metric_scale_down(start):
    cluster = start(web(), autoscaler(metric(), metric("cpu")), behaviours=using(app="100Mi"))
    cluster.run_for(120)
    assert replicas(cluster.state) == 2  # the CPU is unknown
    assert cluster.kubectl.set_load("web", cpu="10m")
    assert cluster.run_until(lambda state: replicas(state) == 1, within=120)


def test_a_custom_metric_named_memory_is_another_metric(start):
    target = {"type": "AverageValue", "averageValue": "1Mi"}
    custom = {"type": "Pods", "pods": {"metric": {"name": "memory"}, "target": target}}
    cluster = start(web(), autoscaler(custom), behaviours=using(app="900Mi"))
    cluster.run_for(60)
    assert replicas(cluster.state) == 2


def test_the_pods_of_a_partitioned_node_have_no_metric(start):
    cluster = start(web(), autoscaler(metric()), behaviours=using(app="500Mi"))
    for node in ("n1", "n2"):
        assert cluster.inject("cut_node", node)
    cluster.run_for(15)
    assert utilization(cluster.state) is None


def test_a_real_autoscaler_is_served_the_same_memory(start):
    objects = web(container("proxy")), autoscaler(metric(), metric("cpu"))
    cluster = start(*objects, behaviours=using(app="1Ki", proxy="2Ki"))

    def served():
        path = "/apis/metrics.k8s.io/v1beta1/namespaces/default/pods?labelSelector=app%3Dweb"
        pod, _ = json.loads(serve_metrics(cluster.state, path).content)["items"]
        return {each["name"]: each["usage"] for each in pod["containers"]}

    assert served() == {"app": {"memory": "1024000m"}, "proxy": {"memory": "2048000m"}}
    assert cluster.kubectl.set_load("web", cpu="100m")
    assert served() == {
        "app": {"cpu": "50m", "memory": "1024000m"},
        "proxy": {"cpu": "0m", "memory": "2048000m"},
    }
    assert cluster.kubectl.set_load("web", memory="8")
    assert served() == {"app": {"cpu": "50m", "memory": "4000m"}}


@pytest.mark.parametrize("measured", [metric(), metric(container="app")])
def test_memory_that_is_declared_elsewhere_excuses_no_scale_down(start, measured):
    other = workload(name="other", replicas=1, pod={"containers": [container("cache")]})
    sidecars = [container("cache")] if "containerResource" in measured else []
    with put_back(defect_named("U99514")):  # scales down although a metric is missing
        cluster = start(
            web(*sidecars),
            other,
            autoscaler(measured, metric("cpu")),
            behaviours=using(cache="100Mi"),
        )
        assert cluster.kubectl.set_load("web", cpu="10m")
        with pytest.raises(InvariantViolation, match="its metric memory is unavailable"):
            cluster.run_for(120)
