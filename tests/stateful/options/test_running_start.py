"""Machines that start from a dump, or from a running state that a cold start does not reach."""

import json

import pytest
import yaml
from hypothesis import settings
from hypothesis.stateful import invariant

from tests.docs.output import assert_documented
from tests.support.apart import run_pytest_in_fork
from wavetank import BadInput
from wavetank.invariants.kube.oracle.pod_health import can_be_ready
from wavetank.manifests.inventory.machine_cluster import load_machine_cluster
from wavetank.stateful import FullMachine, KubeMachine, NetworkMachine, within_seconds

PROBE = {"readinessProbe": {"tcpSocket": {"port": 80}}}


def obj(kind, name, api="v1", meta=(), **fields):
    return {"apiVersion": api, "kind": kind, "metadata": {"name": name, **dict(meta)}, **fields}


def node(name, ready="True"):
    status = {
        "allocatable": {"cpu": "2", "memory": "4Gi"},
        "conditions": [{"type": "Ready", "status": ready}],
    }
    return obj("Node", name, status=status)


def pod_spec(app, cpu="100m"):
    container = {"name": app, "image": f"{app}:1", "resources": {"requests": {"cpu": cpu}}}
    return {"containers": [container | PROBE]}


def workload(app, replicas, kind="Deployment", cpu="100m", **spec):
    template = {"metadata": {"labels": {"app": app}}, "spec": pod_spec(app, cpu)}
    spec |= {"selector": {"matchLabels": {"app": app}}, "template": template}
    return obj(kind, app, "apps/v1", spec=spec | ({"replicas": replicas} if replicas else {}))


def owned_by(kind, name):
    owner = {"apiVersion": "apps/v1", "kind": kind, "name": name, "uid": name, "controller": True}
    return {"ownerReferences": [owner]}


def pod(name, on, kind="ReplicaSet", ready="True", cpu="100m", **spec):
    app = name.partition("-")[0]
    labels, owner = {"app": app}, app
    if kind == "ReplicaSet":
        labels, owner = labels | {"pod-template-hash": "5d"}, f"{app}-5d"
    meta = {"uid": name, "labels": labels, **owned_by(kind, owner)}
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": ready}]}
    spec |= pod_spec(app, cpu) | ({"nodeName": on} if on else {})
    return obj("Pod", name, meta=meta, spec=spec, status=status if on else {"phase": "Pending"})


def replica_set(app, replicas):
    found = workload(app, replicas, "ReplicaSet")
    found["metadata"] = {"name": f"{app}-5d", "uid": f"{app}-5d", **owned_by("Deployment", app)}
    found["spec"]["selector"]["matchLabels"]["pod-template-hash"] = "5d"
    found["spec"]["template"]["metadata"]["labels"]["pod-template-hash"] = "5d"
    return found


def service(app, **spec):
    return obj("Service", app, spec={"selector": {"app": app}, "ports": [{"port": 443}], **spec})


def webhook(policy="Fail"):
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"]}
    hook = {
        "name": "gate.example.com",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "failurePolicy": policy,
        "clientConfig": {"service": {"name": "gate", "namespace": "default"}},
        "rules": [rule | {"resources": ["pods"]}],
    }
    api = "admissionregistration.k8s.io/v1"
    return obj("ValidatingWebhookConfiguration", "gate", api, webhooks=[hook])


NODES = [node("a"), node("b")]
DNS_PODS = [pod("dns-5d-1", "b"), pod("dns-5d-2", "b")]
DNS = [*NODES, workload("dns", 2), replica_set("dns", 2), service("dns"), *DNS_PODS]


@pytest.fixture
def save(tmp_path):
    def write(*objects):
        (path := tmp_path / "cluster.yaml").write_text(yaml.safe_dump_all(objects))
        return path

    return write


def placement(cluster):
    return {each.metadata.name: each.spec.node_name for each in cluster.state.objects("Pod")}


def notes(cluster):
    return "\n".join(cluster._wavetank.setup.notes)


def run_machine(path, claim, **options):
    body = {"manifests": path, "user_operations": [], "max_disturbances": 1, "vary": ()} | options
    machine = type("App", (KubeMachine,), body | {"claim": invariant()(claim)})
    machine.TestCase.settings = settings(machine.TestCase.settings, max_examples=3, database=None)
    machine.TestCase().runTest()


@pytest.mark.costly
@pytest.mark.parametrize(
    "left_out", [(), ("ReplicaSet",), ("Deployment",), ("Deployment", "ReplicaSet")]
)
def test_dumped_pods_keep_their_nodes_and_can_be_rolled_out(tank_simulation, save, left_out):
    cluster = tank_simulation(save(*(each for each in DNS if each["kind"] not in left_out)))
    cluster.run_for(60)
    assert placement(cluster) == {"dns-5d-1": "b", "dns-5d-2": "b"}
    assert "the dump's placement: 2 pods on 2 nodes" in notes(cluster)
    assert ("rebuilt from their pods" in notes(cluster)) == ("Deployment" in left_out)
    cluster.kubectl.scale("dns", 3)
    assert cluster.run_until(lambda state: len(state.serving_pods("dns")) == 3, within=0)
    cluster.kubectl.set_image("dns", "dns:2")
    cluster.run_for(60)
    images = [each.spec.containers[0].image for each in cluster.state.serving_pods("dns")]
    assert images == ["dns:2"] * 3


@pytest.mark.slow
@pytest.mark.parametrize("machine", [NetworkMachine, FullMachine])
def test_other_models_start_from_a_dump(tank_simulation, save, machine):
    cluster = tank_simulation(save(*DNS), machine=machine)
    assert [each.spec.node_name for each in cluster.state.serving_pods("dns")] == ["b", "b"]


@pytest.mark.costly
def test_replicas_that_share_a_node_in_the_dump_fail_with_it(save):
    def claim(self):
        assert self.state.serving_pods("dns"), "dns is down"

    with pytest.raises(Exception, match="dns is down"):
        run_machine(save(*DNS), claim, faults={"crash_node": 1})
    spread = [*DNS[:-1], pod("dns-5d-2", "a")]
    run_machine(save(*spread), claim, faults={"crash_node": 1})


@pytest.mark.slow
@pytest.mark.parametrize("has_workloads", [True, False])
def test_members_and_daemons_are_not_restarted(tank_simulation, save, has_workloads):
    workloads = [workload("db", 2, "StatefulSet"), workload("log", None, "DaemonSet")]
    pods = [pod(f"db-{n}", "a", "StatefulSet") for n in (0, 1)]
    pods += [pod(f"log-{name}", name, "DaemonSet") for name in "ab"]
    cluster = tank_simulation(save(*NODES, *pods, *workloads * has_workloads))
    cluster.run_for(60)
    assert placement(cluster) == {"db-0": "a", "db-1": "a", "log-a": "a", "log-b": "b"}
    cluster.kubectl.drain("a")
    cluster.run_for(120)
    assert placement(cluster) == {"db-0": "b", "db-1": "b", "log-a": "a", "log-b": "b"}


@pytest.mark.slow
def test_unhealthy_parts_of_a_dump_do_not_prevent_the_start(tank_simulation, save):
    pods = [pod("dns-5d-1", "a"), pod("dns-5d-2", "a", ready="False"), pod("dns-5d-3", "lost")]
    pods += [pod("huge-5d-1", "", cpu="64")]
    cluster = tank_simulation(save(*NODES, node("lost", "Unknown"), *pods))
    assert cluster.converge()
    assert placement(cluster) == {
        "dns-5d-1": "a",
        "dns-5d-2": "a",
        "dns-5d-3": "b",
        "huge-5d-1": "",
    }
    assert len(cluster.state.ready_pods("dns")) == 2
    assert "stay unready until they are replaced: default/dns-5d-2" in notes(cluster)
    assert "NotReady nodes are left out: lost" in notes(cluster)
    cluster.kubectl.delete(cluster.state.object("Pod", "default/dns-5d-2"))
    assert cluster.run_until(lambda state: len(state.ready_pods("dns")) == 3, within=60)


@pytest.mark.slow
def test_claims_of_a_dump_are_bound_again(tank_simulation, save):
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data-db-0"}}]
    disks = {"provisioner": "disks.example.com", "volumeBindingMode": "WaitForFirstConsumer"}
    base = [*NODES, pod("db-0", "b", "StatefulSet", volumes=volumes)]
    base.append(obj("StorageClass", "disk", "storage.k8s.io/v1", **disks))
    with pytest.raises(BadInput, match="lacks PersistentVolumeClaim default/data-db-0"):
        tank_simulation(save(*base))
    size, modes = {"storage": "1Gi"}, {"accessModes": ["ReadWriteOnce"], "storageClassName": "disk"}
    claim = obj(
        "PersistentVolumeClaim",
        "data-db-0",
        meta={"uid": "c", "annotations": {"pv.kubernetes.io/bind-completed": "yes"}},
        spec={"resources": {"requests": size}, "volumeName": "pv-1", **modes},
        status={"phase": "Bound"},
    )
    source = {"csi": {"driver": "disks.example.com", "volumeHandle": "1"}}
    owner = {"claimRef": {"name": "data-db-0", "namespace": "default", "uid": "c"}}
    spec = {"capacity": size, **modes, **source, **owner}
    volume = obj("PersistentVolume", "pv-1", meta={"uid": "v"}, spec=spec)
    for storage in ([claim], [claim, volume]):
        cluster = tank_simulation(save(*base, *storage))
        assert [each.spec.node_name for each in cluster.state.serving_pods("db")] == ["b"]


def test_claims_that_a_dump_without_storage_lacks_are_assumed(tank_simulation, save):
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data-db-0"}}]
    cluster = tank_simulation(save(*NODES, pod("db-0", "b", "StatefulSet", volumes=volumes)))
    assert [each.spec.node_name for each in cluster.state.serving_pods("db")] == ["b"]
    assert "assumed: PersistentVolumeClaim default/data-db-0" in notes(cluster)


def test_output_of_cluster_info_dump_is_read_with_its_logs(tmp_path):
    lists = {"NodeList": NODES, "ServiceList": None, "PodList": DNS_PODS}
    texts = [json.dumps({"apiVersion": "v1", "kind": k, "items": v}) for k, v in lists.items()]
    about = "logs for container dns of pod default/dns-5d-1 ===="
    logs = f"==== START {about}\n{{ not: json\nno newline==== END {about}\n"
    (path := tmp_path / "dump.txt").write_text("\n".join((*texts, logs)))
    running = load_machine_cluster([str(path)]).config.running
    assert [each.metadata.name for each in running] == ["dns-5d", "dns-5d-1", "dns-5d-2"]


@pytest.mark.slow
def test_dump_without_usable_nodes_says_so(tank_simulation, save):
    assert "placement is not used" in notes(tank_simulation(save(*DNS[2:])))
    with pytest.raises(BadInput, match="no Node of the dump is Ready"):
        tank_simulation(save(node("b", "False"), *DNS_PODS))


@pytest.mark.costly
def test_webhook_that_guards_its_own_pods_deadlocks_after_a_crash(save):
    @within_seconds(600)
    def claim(self):
        assert self.state.serving_pods("gate"), "gate is down"

    gate = workload("gate", 1), service("gate")
    options = {"start_converged": True, "faults": {"crash_node": 1}}
    with pytest.raises(Exception, match="gate is down"):
        run_machine(save(webhook(), *gate), claim, **options)
    run_machine(save(webhook("Ignore"), *gate), claim, **options)


@pytest.mark.costly
@pytest.mark.parametrize("machine", [KubeMachine, FullMachine])
def test_webhook_is_enforced_from_the_first_step(tank_simulation, save, machine):
    cluster = tank_simulation(
        save(webhook(), workload("gate", 1), service("gate")), machine=machine
    )
    assert "gate.example.com was registered after its pods ran" in notes(cluster)
    cluster.kubectl.scale("gate", 0)
    cluster.run_for(0)
    cluster.kubectl.scale("gate", 1)
    assert not cluster.run_until(lambda state: state.pods_of("gate"), within=60)


@pytest.mark.costly
@pytest.mark.parametrize("declared", ["", "memory=100Mi opens_after=5"])
@pytest.mark.parametrize(("policy", "recovers"), [("OrderedReady", False), ("Parallel", True)])
def test_ordered_members_with_a_quorum_cannot_restart(
    tank_simulation, save, policy, recovers, declared
):
    members = workload("db", 3, "StatefulSet", podManagementPolicy=policy)
    template = members["spec"]["template"]
    if declared:
        key = f"behaviour.wavetank.dev/{template['spec']['containers'][0]['name']}"
        template["metadata"]["annotations"] = {key: declared}
    peers = service("db", clusterIP="None", publishNotReadyAddresses=True)
    cluster = tank_simulation(save(members, peers), quorums={"db": 2}, check_model=bool(declared))
    assert ("quorum of StatefulSet default/db was bootstrapped" in notes(cluster)) != recovers
    for each in cluster.state.serving_pods("db"):
        cluster.kubectl.delete(each)
    cluster.run_for(120)
    assert len(cluster.state.serving_pods("db")) == 3 * recovers


@pytest.mark.parametrize(
    ("quorums", "message"),
    [({"bd": 2}, "no workload is named 'bd'"), ({"db": 4}, "replicas: 3"), ({"db": "2"}, "as in")],
)
def test_invalid_quorums_are_rejected(tank_simulation, save, quorums, message):
    with pytest.raises(BadInput, match=message):
        tank_simulation(save(workload("db", 3, "StatefulSet")), quorums=quorums)


@pytest.mark.slow
def test_cannot_start_converged_names_what_waits_for_what(tank_simulation, save):
    nodes = [node("a"), node("b")]
    for each in nodes:
        each["status"]["allocatable"]["pods"] = "110"
    path = save(*nodes, workload("db", 2, "StatefulSet", cpu="64"))
    with pytest.raises(BadInput) as raised:
        tank_simulation(path)
    first, pending, ordered = str(raised.value).splitlines()
    assert first.startswith("tank_simulation: cannot start converged")
    assert first.endswith("StatefulSet default/db has 0 of 2 pods available")
    assert "db-0" in pending
    assert "0/2 nodes are available: 2 Insufficient cpu" in pending
    assert "until db-0 is Ready" in ordered
    assert_documented(str(raised.value).replace(str(path), path.name))


@pytest.mark.costly
def test_deleting_a_webhooks_server_is_no_bug_of_a_controller(tank_simulation, save):
    path = save(webhook(), workload("gate", 1), service("gate"), workload("web", 1))
    cluster = tank_simulation(path)
    cluster.kubectl.delete(cluster.state.object("Deployment", "default/gate"))
    cluster.run_for(10)
    cluster.kubectl.scale("web", 2)
    assert not cluster.run_until(lambda state: len(state.pods_of("web")) == 2, within=30)
    assert not can_be_ready(cluster.state, cluster.state.object("Deployment", "default/web"))


@pytest.mark.costly
def test_plain_test_that_cannot_start_shows_no_traceback(tmp_path, save):
    path = save(*NODES, workload("db", 1, cpu="64"))
    test = f"def test_start(tank_simulation): tank_simulation({path.name!r})"
    (tmp_path / "test_start.py").write_text(test)
    output = run_pytest_in_fork(tmp_path, "-q", "test_start.py").stdout.str()
    assert "Insufficient cpu" in output
    assert "context.py" not in output


@pytest.mark.costly
def test_webhook_whose_server_never_runs_is_not_bootstrapped(tank_simulation, save):
    gate = workload("gate", 1)
    gate["spec"]["replicas"] = 0
    with pytest.raises(BadInput, match=r"webhook gate\.example\.com has failurePolicy Fail"):
        tank_simulation(save(webhook(), service("gate"), gate, workload("web", 1)))
