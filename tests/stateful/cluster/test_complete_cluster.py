"""A test reads what kubectl shows, in a complete cluster."""

import json

import pytest
from hypothesis import Phase
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import invariant

from tests.stateful.apps import counterexample
from wavetank import condition, encode_object
from wavetank.manifests.inventory.further_parts import ALL_PARTS, parts_of
from wavetank.report.viewer.session import empty_trace
from wavetank.stateful import FullMachine, KubeMachine, NetworkMachine, requests_succeed
from wavetank.stateful.options.setup import load_machine_setup
from wavetank.stateful.options.trace_defaults import StoredParts, defaults_of_trace

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("error")]

LABELS = {"app": "web"}
NOWHERE = {"nodeSelector": {"pool": "none"}}
STORAGE = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


def manifest(kind, name="web", version="v1", meta=None, **fields):
    metadata = {"name": name, **(meta or {})}
    return {"apiVersion": version, "kind": kind, "metadata": metadata, **fields}


def template(**spec):
    container = {"name": "main", "image": "web:1", "resources": {"requests": {"cpu": "100m"}}}
    return {"metadata": {"labels": LABELS}, "spec": {"containers": [container], **spec}}


def workload(kind="Deployment", **pod_spec):
    spec = {"selector": {"matchLabels": LABELS}, "template": template(**pod_spec)}
    return manifest(kind, version="apps/v1", spec=spec)


SERVICE = manifest("Service", spec={"selector": LABELS, "ports": [{"port": 80}]})
CONTROLLER = manifest("ReplicationController", spec={"template": template()})


def write(folder, *objects):
    path = folder / "cluster.yaml"
    path.write_text("\n---\n".join(map(json.dumps, objects)))
    return str(path)


@pytest.fixture
def start(tank_simulation, tmp_path):
    return lambda *objects, **options: tank_simulation(write(tmp_path, *objects), **options)


def names(objects):
    return [each.metadata.name for each in objects]


@pytest.mark.costly
@pytest.mark.parametrize("machine", [KubeMachine, NetworkMachine, FullMachine])
def test_pods_and_nodes_have_the_fields_that_a_kubelet_reports(start, machine):
    cluster = start(workload(), SERVICE, machine=machine)
    before = cluster.state
    cluster.run_for(2)
    (pod,) = cluster.state.ready_pods("web")
    node = cluster.state.get("Node", pod.spec.node_name)
    assert before.objects("Pod") == (pod,)
    assert len(pod.status.conditions) == 5
    assert {each.status for each in pod.status.conditions} == {"True"}
    assert pod.status.rest["hostIP"] == node.status.rest["addresses"][0]["address"]
    assert pod.status.container_statuses[0].rest["resources"]["requests"]["cpu"] == "100m"
    assert condition(node.status.conditions, "MemoryPressure").status == "False"
    assert "Scheduled" in {each.reason for each in cluster.state.objects("Event")}


def test_stored_conditions_have_no_truth_value(start):
    budget = {"minAvailable": 1, "selector": {"matchLabels": LABELS}}
    cluster = start(manifest("PodDisruptionBudget", version="policy/v1", spec=budget))
    assert cluster.kubectl.apply(workload(**NOWHERE))
    cluster.run_for(2)
    (pod,) = cluster.state.pods_of("web")
    (scheduled,) = pod.status.conditions
    assert {scheduled.status == each for each in (False, "False")} == {True}
    assert type(encode_object(pod)["status"]["conditions"][0]["status"]) is str
    (allowed,) = cluster.state.get("PodDisruptionBudget", "web").status.rest["conditions"]
    for each in (scheduled, scheduled.status, allowed["status"]):
        with pytest.raises(TypeError, match="has no truth value"):
            bool(each)


def test_events_are_those_up_to_the_state_that_is_queried(start):
    cluster = start(SERVICE)
    before = cluster.state
    assert cluster.kubectl.apply(workload(**NOWHERE))

    def failures(state):
        return [each for each in state.objects("Event", "default") if each.type == "Warning"]

    assert cluster.run_until(failures, within=5)
    (event,) = failures(cluster.state)
    assert (event.reason, event.involved_object.kind) == ("FailedScheduling", "Pod")
    assert cluster.state.get("Event", event.metadata.name) == event
    assert not failures(before)
    assert not cluster.state.objects("Event", "kube-system")


def test_system_objects_are_found_but_not_counted(start):
    cluster = start(workload(), SERVICE, durations={"endpoints": 1})
    cluster.claim(requests_succeed("*"))
    assert cluster.kubectl.apply(manifest("Namespace", "shop"))
    cluster.run_for(2)
    state = cluster.state
    assert names(state.objects("Service")) == names(state.objects("Endpoints")) == ["web"]
    assert len(state.objects("EndpointSlice")) == 1
    assert names(state.objects("Namespace")) == ["shop"]
    assert state.objects("ConfigMap") == state.objects("ServiceAccount") == ()
    assert names(state.objects("Service", system=True)) == ["kubernetes", "web"]
    assert names(state.objects("Service", labels={"component": "apiserver"})) == ["kubernetes"]
    assert state.get("ServiceAccount", "shop/default")
    assert state.get("ConfigMap", "shop/kube-root-ca.crt")
    assert cluster.kubectl.delete("namespace/shop")
    assert cluster.run_until(lambda state: not state.get("Namespace", "shop"), within=60)


def test_a_deleted_default_account_comes_back(start):
    cluster = start(SERVICE)
    assert cluster.kubectl.delete("serviceaccount/default")
    assert not cluster.state.get("ServiceAccount", "default/default")
    assert cluster.run_until(lambda state: state.get("ServiceAccount", "default/default"), 5)


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_a_dependent_of_any_kind_is_collected(start, kind):
    cluster = start(workload(kind))
    owner = cluster.state.get(kind, "web")
    reference = {"apiVersion": "apps/v1", "kind": kind, "name": "web", "uid": owner.metadata.uid}
    assert cluster.kubectl.apply(manifest("Secret", meta={"ownerReferences": [reference]}))
    cluster.run_for(2)
    assert cluster.state.get("Secret", "web")
    assert cluster.kubectl.delete(owner)
    cluster.run_for(5)
    assert cluster.state.objects("Secret") == cluster.state.objects("Pod") == ()


@pytest.mark.parametrize("initial", [(CONTROLLER,), ()])
def test_a_replication_controller_is_itself(start, initial):
    cluster = start(SERVICE, *initial, durations={"startup": 3})
    assert cluster.kubectl.apply(CONTROLLER | {"spec": CONTROLLER["spec"] | {"replicas": 2}})
    assert cluster.run_until(lambda state: len(state.serving_pods("web")) == 2, within=10)
    cluster.run_for(1)
    assert cluster.state.get("ReplicationController", "web").status.ready_replicas == 2
    assert cluster.kubectl.delete("rc/web")
    assert cluster.run_until(lambda state: not state.objects("Pod"), within=60)


def test_written_endpoints_are_mirrored(start):
    cluster = start(manifest("Service", spec={"ports": [{"port": 80}]}))
    subset = {"addresses": [{"ip": "192.0.2.7"}], "ports": [{"port": 80}]}
    assert cluster.kubectl.apply(manifest("Endpoints", subsets=[subset]))
    assert cluster.run_until(lambda state: state.ready_endpoints("web"), within=5)


def test_a_cordoned_node_is_tainted(start):
    cluster = start(workload())
    node = cluster.state.nodes[0]
    assert cluster.kubectl.cordon(node)
    assert cluster.run_until(lambda state: state.get("Node", node).spec.taints, within=5)


def test_an_ephemeral_volume_has_a_claim_as_long_as_its_pod(start):
    volume = {"name": "scratch", "ephemeral": {"volumeClaimTemplate": {"spec": STORAGE}}}
    cluster = start(workload(volumes=[volume]))
    (claim,) = cluster.state.objects("PersistentVolumeClaim")
    assert claim.status.phase == "Bound"
    assert cluster.kubectl.scale("web", 0)
    assert cluster.run_until(lambda state: not state.objects("PersistentVolumeClaim"), within=60)


def test_a_machine_gets_the_cluster_of_a_plain_test(tank_simulation, tmp_path):
    class Silent(KubeMachine):
        manifests = write(tmp_path, CONTROLLER, SERVICE)

    config = load_machine_setup(Silent).start.config
    plain = tank_simulation(Silent.manifests).state.config
    assert parts_of(config) == ALL_PARTS
    for name in ("objects", "assumed_objects", "extra_controllers", "extra_informers"):
        assert getattr(config, name) == getattr(plain, name)


@pytest.mark.parametrize("is_small", [False, True])
@pytest.mark.parametrize("parts", [(), ("Endpoints", "EndpointSlice"), ("kube-root-ca.crt",)])
def test_a_trace_replays_with_the_parts_that_it_had(tmp_path, parts, is_small):
    class Silent(KubeMachine):
        manifests = write(tmp_path, CONTROLLER, SERVICE)

    saved = load_machine_setup(Silent, StoredParts(frozenset(parts), is_small)).start.config
    defaults = defaults_of_trace(empty_trace("kube", saved, None, []))
    assert load_machine_setup(Silent, defaults).start.config == saved


@pytest.mark.filterwarnings("ignore")
def test_a_new_stored_failure_never_replays_with_fewer_parts(tmp_path):
    processes = set()

    class Failing(KubeMachine):
        manifests = write(tmp_path, SERVICE)
        fix_seconds = 0

        @invariant()
        def never(self):
            processes.add(self.state.config.extra_controllers)
            assert not processes

    database = InMemoryExampleDatabase()
    counterexample(Failing, database=database, derandomize=False)
    counterexample(Failing, database=database, derandomize=False, phases=[Phase.reuse])
    assert len(processes) == 1


def test_the_resource_version_and_the_bootstrap_objects_can_be_read(start):
    cluster = start(SERVICE)
    metadata = encode_object(cluster.state.get("Service", "web"))["metadata"]
    patch = {"metadata": {"resourceVersion": metadata["resourceVersion"], "labels": LABELS}}
    assert cluster.kubectl.patch("service/web", patch)
    assert (
        cluster.state.get("Service", "web").metadata.resource_version > metadata["resourceVersion"]
    )
    assert cluster.state.get("PriorityClass", "system-node-critical").value == 2_000_001_000
    assert not cluster.state.objects("PriorityClass")


def test_a_budget_protects_a_replication_controller(start):
    spec = {"maxUnavailable": 1, "selector": {"matchLabels": LABELS}}
    cluster = start(CONTROLLER, manifest("PodDisruptionBudget", version="policy/v1", spec=spec))
    assert cluster.state.get("PodDisruptionBudget", "web").status.expected_pods == 1
    (old,) = cluster.state.ready_pods("web")
    assert cluster.kubectl.drain(old.spec.node_name)
    cluster.run_for(10)
    (new,) = cluster.state.ready_pods("web")
    assert new.spec.node_name != old.spec.node_name


def exceeds_deadline(state):
    conditions = state.get("Deployment", "web").status.conditions
    return any(each.reason == "ProgressDeadlineExceeded" for each in conditions)


def has_warning_event(state):
    return any(each.type == "Warning" for each in state.objects("Event"))


@pytest.mark.parametrize("is_broken", [exceeds_deadline, has_warning_event])
def test_a_machine_sees_a_release_that_never_starts(tmp_path, is_broken):
    class Release(KubeMachine):
        manifests = write(tmp_path, workload())
        start_converged = True

        @invariant()
        def is_healthy(self):
            assert not is_broken(self.state), "stuck"

    machine = Release()
    machine.run_for(1)
    spec = {"progressDeadlineSeconds": 10, "template": {"spec": NOWHERE}}
    assert machine.kubectl.patch("deployment/web", {"spec": spec})
    with pytest.raises(AssertionError, match="stuck"):
        machine.run_for(20)
