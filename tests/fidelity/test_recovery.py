"""How pods, claims and namespaces recover, or fail to. Each test also passes on a real cluster."""

import json

import pytest

from tests.conformance_list.cluster import Cluster
from tests.conformance_list.objects import container, job, manifest, node, pod, pod_spec, workload
from wavetank import Behaviour, KubeConfig

pytestmark = pytest.mark.slow


@pytest.fixture
def start(tank_simulation, tmp_path):
    def start_cluster(*objects, nodes=None, **options):
        path = tmp_path / "cluster.yaml"
        path.write_text("\n---\n".join(map(json.dumps, [*(nodes or [node("n1")]), *objects])))
        return Cluster(tank_simulation(path, **options))

    return start_cluster


def test_a_drained_pod_with_affinity_to_its_own_label_waits_for_the_flush(start):
    term = {
        "labelSelector": {"matchLabels": {"app": "web"}},
        "topologyKey": "kubernetes.io/hostname",
    }
    affinity = {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    web = workload("Deployment", pods=pod_spec(affinity=affinity), replicas=2)
    cluster = start(web, nodes=[node("n1"), node("n2")], durations={"shutdown": 10})
    old = cluster.ready_pods()
    assert cluster.kubectl.drain(old[0]["spec.nodeName"])
    cluster.wait(lambda: not any(cluster.get(f"Pod/{each.name}") for each in old))
    assert not cluster.run_until(lambda: cluster.ready_pods(), within=275)
    cluster.wait(lambda: len(cluster.ready_pods()) == 2, within=60)


@pytest.mark.costly
def test_a_stateful_set_without_a_partition_recreates_a_lost_pod_in_the_old_version(start):
    strategies = {"bare": {"type": "RollingUpdate"}, "empty": {}, "patched": {}}
    sets = (
        workload("StatefulSet", name, app=name, replicas=3, updateStrategy=strategy)
        for name, strategy in strategies.items()
    )
    cluster = start(*sets, config=KubeConfig(missing_images=("app:typo",)))
    cluster.patch("StatefulSet/patched", {"spec": {"updateStrategy": {"rollingUpdate": None}}})
    for name in strategies:
        assert cluster.kubectl.set_image(name, "app:typo")
    cluster.run_for(15)
    for name in strategies:
        cluster.delete(f"Pod/{name}-0")
    cluster.run_for(15)
    ready = [each.name for each in cluster.ready_pods()]
    assert ready == ["bare-0", "bare-1", "empty-1", "patched-0", "patched-1"]
    assert cluster.get("Pod/empty-0")["spec.containers.0.image"] == "app:typo"
    assert cluster.get("StatefulSet/bare")["spec.updateStrategy"] == {"type": "RollingUpdate"}
    assert cluster.get("StatefulSet/empty")["spec.updateStrategy.rollingUpdate.partition"] == 0


@pytest.mark.parametrize(
    ("period", "threshold", "outage", "recovery"), [(5, 4, 2, 18), (20, 1, 4, 16)]
)
def test_a_pod_passes_its_probes_before_it_is_ready_again(
    start, period, threshold, outage, recovery
):
    probe = {
        "httpGet": {"port": 80},
        "periodSeconds": period,
        "successThreshold": threshold,
        "failureThreshold": 1,
    }
    cluster = start(pod("app", container(readinessProbe=probe)))
    for _ in range(2):
        cluster.wait_for_ready(1)
        assert cluster.inject("lose_readiness", "default/app")
        cluster.wait_for_ready(0)
        cluster.run_for(outage)
        assert cluster.heal()
        assert not cluster.run_until(lambda: cluster.ready_pods(), within=recovery - 5)
        cluster.wait(lambda: cluster.ready_pods(), within=10)


def test_a_claim_is_lost_until_its_volume_returns(start):
    disk = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
    source = {"capacity": {"storage": "1Gi"}, "hostPath": {"path": "/run/disk"}}
    volume = manifest("PersistentVolume", "disk", spec=disk | source)
    request = {"resources": {"requests": {"storage": "1Gi"}}}
    cluster = start(volume, manifest("PersistentVolumeClaim", "data", spec=disk | request))
    claim = "PersistentVolumeClaim/data"
    cluster.wait_for(claim, "status.phase", "Bound")
    cluster.delete("PersistentVolume/disk")
    cluster.patch("PersistentVolume/disk", {"metadata": {"finalizers": None}})
    cluster.wait_for(claim, "status", {"phase": "Lost"}, within=5)

    mounts = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    cluster.apply(pod("app", volumes=mounts))
    cluster.wait(lambda: "bound to non-existent persistentvolume" in str(cluster.get("Pod/app")))

    reserved = {"claimRef": {"namespace": "default", "name": "data"}}
    cluster.apply(manifest("PersistentVolume", "disk", spec=disk | source | reserved))
    cluster.run_for(20)
    assert cluster.get(claim)["status.phase"] == "Lost"  # the reference lacks the claim's UID
    cluster.patch("PersistentVolume/disk", {"spec": {"claimRef": None}})
    cluster.wait_for(claim, "status.phase", "Bound", within=45)
    cluster.wait_for_ready(1)


def test_a_namespace_backs_off_while_a_pod_outlasts_its_grace_period(start):
    def tenant(namespace):
        spec = pod_spec(nodeName="n1", terminationGracePeriodSeconds=4)
        return manifest("Pod", "app", metadata={"namespace": namespace}, spec=spec)

    def failure(namespace):
        return cluster.get(f"Namespace/{namespace}").condition("NamespaceDeletionContentFailure")

    namespaces = manifest("Namespace", "team"), manifest("Namespace", "held")
    cluster = start(*namespaces, tenant("team"), tenant("held"))
    cluster.patch("Pod/app", {"metadata": {"finalizers": ["example.com/hold"]}}, namespace="held")
    assert cluster.inject("cut_node", "n1")
    cluster.delete("Namespace/team")
    cluster.delete("Namespace/held")
    cluster.run_for(55)
    assert failure("team")["reason"] == "ContentDeletionFailed"
    assert "unexpected items still remain" in failure("team")["message"]
    assert failure("held")["status"] == "False"
    cluster.delete("Pod/app", namespace="team", force=True)
    assert not cluster.run_until(lambda: not cluster.get("Namespace/team"), within=15)
    cluster.wait(lambda: not cluster.get("Namespace/team"), within=50)


def test_the_exit_code_decides_the_phase_of_an_evicted_pod(start):
    def small_node(name):
        size = {"cpu": "2", "memory": "1000Mi", "pods": "110"}
        status = {"allocatable": size, "capacity": size | {"memory": "1100Mi"}}
        return manifest("Node", name, status=status)

    def outcome(name):
        [found] = (each for each in cluster.list("Pod") if each.name.startswith(name))
        code = found["status.containerStatuses.0.state.terminated.exitCode"]
        is_disrupted = found.is_true("DisruptionTarget")
        return found["status.phase"], found["status.reason"], code, is_disrupted

    behaviours = {
        "server": Behaviour(memory="1050Mi", stops_in=1, sigterm_exit_code=0),
        "slow": Behaviour(memory="1050Mi", stops_in=5),
        "plain": Behaviour(memory="1050Mi", stops_in=0, ends_after=600),
        "trap": Behaviour(memory="1050Mi", stops_in=0, ends_after=600, sigterm_exit_code=0),
    }
    cluster = start(nodes=[small_node(name) for name in behaviours], behaviours=behaviours)
    for name in ("server", "slow"):
        cluster.apply(pod(name, container(image=name), nodeName=name))
    for name in ("plain", "trap"):
        pods = pod_spec(container(image=name), nodeName=name, restartPolicy="Never")
        cluster.apply(job(name, pods, backoffLimit=0))
    cluster.run_for(35)
    assert {name: outcome(name) for name in behaviours} == {
        "server": ("Succeeded", None, 0, True),
        "slow": ("Failed", "Evicted", 137, True),
        "plain": ("Failed", "Evicted", 143, True),
        "trap": ("Succeeded", None, 0, True),
    }
    assert cluster.get("Job/trap").is_true("Complete")
