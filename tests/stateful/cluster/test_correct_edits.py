"""On the correct model, unusual but legal edits violate no built-in invariant."""

import pytest

from tests.stateful.apps import deployment, node, run_test
from wavetank import Behaviour, encode_object
from wavetank.model.cluster.process_actions import Receive
from wavetank.model.cluster.servers import ServerReceives
from wavetank.stateful import NetworkMachine, procedure

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]

SERVICE = """
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
"""


@pytest.fixture
def start(simulate_documents):
    return lambda *documents, **options: simulate_documents(
        node("n1"), node("n2"), *documents, check_model=True, **options
    )


def set_status(cluster, obj, **status):
    assert cluster.kubectl.patch(obj, {"status": status}, type="merge", subresource="status")


def test_a_node_that_is_shut_down_needs_no_forwarding_rules(app, only_singles):
    class Network(app(node("n1"), node("n2"), SERVICE, machine=NetworkMachine)):
        built_in_rules = False
        vary = ()

        @procedure
        def shut_down(self):
            assert self.workers.shut_down("n2")

    assert "shut_down" in run_test(Network)


def test_a_daemon_pod_that_has_ended_is_deleted_although_it_is_ready(start):
    daemons = deployment().replace("Deployment", "DaemonSet").replace("replicas: 2", "")
    cluster = start(daemons.replace("strategy", "updateStrategy"))
    first, second = cluster.state.pods_of("web")
    assert cluster.inject("crash_process", f"kubelet-{first.spec.node_name}")
    set_status(cluster, first, conditions=[{"type": "Ready", "status": "False"}])
    set_status(cluster, second, phase="Failed")
    cluster.run_for(10)
    assert second.metadata.uid not in {each.metadata.uid for each in cluster.state.objects("Pod")}


@pytest.mark.costly
def test_deployments_that_compare_their_hashes_roll_out(start):
    spread = """
      topologySpreadConstraints:
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector: {matchExpressions: [{key: app, operator: Exists}]}
        matchLabelKeys: [pod-template-hash]"""
    cluster = start(deployment("web", 1, pod=spread), deployment("api", 1, pod=spread))
    for version in range(2, 6):
        assert cluster.kubectl.set_image("web", f"web:v{version}")
        assert cluster.kubectl.rollout_status("web")
    assert cluster.state.get("Deployment", "web").status.collision_count


DATABASE = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: "db:v1", volumeMounts: [{name: data, mountPath: /d}]}]}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
"""


@pytest.mark.parametrize("way", ["taint", "status"])
def test_a_user_may_force_a_volume_from_a_node_that_still_counts_as_ready(start, way):
    cluster = start(DATABASE)
    name = cluster.state.get("Pod", "db-0").spec.node_name
    assert cluster.inject("cut_node", name) and cluster.kubectl.cordon(name)
    if way == "taint":
        taint = {"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}
        assert cluster.kubectl.patch(f"node/{name}", {"spec": {"taints": [taint]}})
    else:
        set_status(cluster, f"node/{name}", volumesInUse=None)
    assert cluster.kubectl.delete("pod/db-0", force=True)
    cluster.run_for(20)
    assert [pod.spec.node_name != name for pod in cluster.state.ready_pods("db")] == [True]


def test_the_api_server_stamps_a_patch_of_a_volumes_phase(start):
    cluster = start(DATABASE)
    cluster.run_for(5)
    set_status(cluster, cluster.state.objects("PersistentVolume")[0], phase="Available")
    cluster.run_for(5)
    assert cluster.state.objects("PersistentVolume")[0].status.phase == "Bound"


def job(**spec):
    pod = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "work:v1"}]}
    spec["template"] = {"spec": pod}
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "work"}, "spec": spec}


CRITERIA_MET = {"type": "SuccessCriteriaMet", "status": "True"}


@pytest.mark.parametrize(
    ("spec", "status", "outcome"),
    [
        ({}, {"succeeded": 2}, "Complete"),
        ({"backoffLimit": 1}, {"failed": 2}, "Failed"),
        ({"completionMode": "Indexed"}, {"succeeded": 2, "completedIndexes": "1,2"}, "Complete"),
        ({"managedBy": "example.com/queue"}, {"conditions": [CRITERIA_MET]}, "SuccessCriteriaMet"),
    ],
)
def test_a_job_builds_on_the_status_that_a_user_writes(start, spec, status, outcome):
    cluster = start(SERVICE, behaviours={"work:v1": Behaviour(ends_after=10)})
    assert cluster.kubectl.apply(job(completions=3, **spec))
    cluster.run_for(2)
    set_status(cluster, "job/work", **status)
    cluster.run_for(15)
    assert cluster.state.get("Job", "work").status.conditions[-1].type == outcome


def test_a_kubelet_replaces_the_status_that_a_user_writes(start):
    cluster = start(deployment(replicas=1))
    (pod,) = cluster.state.pods_of("web")
    status = encode_object(pod)["status"]
    forged = {
        "startTime": "1970-01-01T01:00:00Z",
        "hostIP": "192.0.2.9",
        "containerStatuses": [status["containerStatuses"][0] | {"restartCount": 7}],
    }
    set_status(cluster, pod, **forged)
    cluster.run_for(15)
    restored = encode_object(cluster.state.pods_of("web")[0])["status"]
    assert all(restored[name] == status[name] for name in forged)


@pytest.mark.costly
def test_endpoints_list_a_pod_that_has_an_address_but_no_node(start):
    cluster = start(SERVICE, deployment(replicas=1))
    assert cluster.kubectl.cordon("n1") and cluster.kubectl.cordon("n2")
    assert cluster.kubectl.scale("web", 2)
    cluster.run_for(3)
    (pod,) = (each for each in cluster.state.pods_of("web") if not each.spec.node_name)
    ready = [{"type": "Ready", "status": "True"}]
    set_status(cluster, pod, phase="Running", podIP="192.0.2.9", conditions=ready)
    cluster.run_for(15)
    assert "192.0.2.9" in str(encode_object(cluster.state.get("Endpoints", "web")))


def test_a_deleted_object_is_recognized_after_an_edit_has_changed_the_informers(start):
    cluster = start(SERVICE, deployment(replicas=1))
    (pod,) = cluster.state.pods_of("web")
    assert cluster.kubectl.delete(pod, force=True)
    while not cluster.take(Receive("garbage-collector/Pod")):
        assert cluster.take(ServerReceives("api-1"))
    assert cluster.kubectl.patch("endpoints/web", {"subsets": None}, type="merge")
    name = f"endpointslice/{cluster.state.objects('EndpointSlice', 'default')[-1].metadata.name}"
    assert cluster.kubectl.delete(name)
    assert not cluster.kubectl.delete(name)
    assert cluster.kubectl.last_error.code == 404


@pytest.mark.costly
def test_an_old_and_a_new_pod_may_share_the_address_of_their_node(start):
    web = deployment(replicas=3, pod="\n      hostNetwork: true")
    slow = {image: Behaviour(opens_after=4, stops_in=8) for image in ("web:v1", "web:v2")}
    cluster = start(SERVICE, web, machine=NetworkMachine, behaviours=slow)
    assert cluster.kubectl.set_image("web", "web:v2")
    assert cluster.kubectl.rollout_status("web")


DUMPED_DAEMON = """
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, uid: d1}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec: {containers: [{name: agent, image: "agent:v1"}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: agent-x
  labels: {app: agent}
  ownerReferences: [{apiVersion: apps/v1, kind: DaemonSet, name: agent, uid: d1, controller: true}]
spec: {nodeName: n1, containers: [{name: agent, image: "mirror.example.com/agent:v1"}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
"""


def test_a_dumped_daemon_pod_may_have_another_image_than_its_template(app, only_singles):
    class Dumped(app(node("n1"), DUMPED_DAEMON)):
        built_in_rules = False
        vary = ()

        @procedure
        def wait(self):
            self.run_for(10)
            assert self.state.get("Pod", "agent-x")

    assert "wait" in run_test(Dumped)
