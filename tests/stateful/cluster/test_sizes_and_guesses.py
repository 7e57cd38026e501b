"""Sizes and guesses help no claim, in the cases that ``tests/fidelity`` cannot express."""

import pytest
from attrs import evolve

from tests.fidelity.test_sizes import APART, HASH, SAME_REVISION, made, node, workload, write
from tests.stateful.differences.runs import warnings_of
from wavetank import KubeConfig
from wavetank.core.models import model_named
from wavetank.core.runs.run import Run
from wavetank.manifests.inventory.default_cluster import as_default_cluster
from wavetank.model.api.volume_binding import LOCAL_STORAGE
from wavetank.model.cluster.load import response_delay
from wavetank.model.cluster.process_actions import Receive, Reconcile, Send
from wavetank.model.cluster.traffic import traffic_round_actions
from wavetank.model.machines.machine import CpuShortage
from wavetank.report.viewer.session import empty_trace
from wavetank.search.walks.corpus import corpus_key, corpus_sequences, encode_actions
from wavetank.stateful import KubeMachine, NetworkMachine
from wavetank.stateful.options.setup import load_machine_setup
from wavetank.stateful.options.trace_defaults import defaults_of_trace

pytestmark = pytest.mark.slow

HALF_A_CPU = {"resources": {"requests": {"cpu": "500m"}}}


def service(name, **selector):
    return made("Service", name, spec={"selector": selector, "ports": [{"port": 80}]})


def claim(class_name, mode="ReadWriteOnce", **spec):
    spec |= {"accessModes": [mode], "resources": {"requests": {"storage": "1Gi"}}}
    return made("PersistentVolumeClaim", "data", spec=spec | {"storageClassName": class_name})


def storage_class(provisioner, mode="WaitForFirstConsumer"):
    fields = {"provisioner": provisioner, "volumeBindingMode": mode}
    return made("StorageClass", "fast", "storage.k8s.io/v1", **fields)


def database():
    mounts = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    return workload("db", container=mounts, volumes=volumes)


def autoscaler(name):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
    spec = {"scaleTargetRef": target, "maxReplicas": 6}
    return made("HorizontalPodAutoscaler", name, "autoscaling/v2", spec=spec)


def machine(path, **options):
    return type("App", (KubeMachine,), {"manifests": path, "start_converged": True, **options})


@pytest.mark.parametrize("cause", ["none", "overflow", "crash_api_server"])
def test_each_change_takes_the_whole_lag_despite_relists(tank_simulation, tmp_path, cause):
    objects = [node("n1"), *(workload(e, 2) for e in "ab"), *(service(e, track=e) for e in "ab")]
    config = KubeConfig(watch_window=1 if cause == "overflow" else 500)
    cluster = tank_simulation(write(tmp_path, *objects), config=config, durations={"endpoints": 10})
    failing = {"a": [], "b": []}
    for second in range(20):
        if name := {0: "a", 6: "b"}.get(second):
            cluster.kubectl.scale(name, 1)
        if second == 3 and cause == "crash_api_server":
            cluster.inject(cause)
            cluster.heal()
        cluster.run_for(1)
        for name in filter(cluster.state.failing_requests, failing):
            failing[name].append(second)
    assert (failing["a"][-1], failing["b"][-1]) == (8, 14)


def test_a_stated_window_and_a_stored_trace_keep_the_small_sizes(tmp_path):
    path = write(tmp_path, workload("web", 5, container=HALF_A_CPU))
    config = load_machine_setup(machine(path)).start.config
    assert (config.watch_window, config.long_hash_digits) == (500, 10)
    stated = load_machine_setup(machine(path, config=KubeConfig(watch_window=48)))
    assert stated.start.config.watch_window == 48
    small = evolve(config, watch_window=48, long_hash_digits=0)
    defaults = defaults_of_trace(empty_trace("kube", small, None, []))
    replayed = load_machine_setup(machine(path), defaults)
    assert (replayed.start.config, replayed.assumptions.larger_nodes) == (small, ())


def test_hashes_that_no_selector_compares_stay_short(tank_simulation, tmp_path):
    objects = [workload(name, affinity=APART) for name in "abc"]
    for each in objects:
        each["metadata"]["namespace"] = each["metadata"]["name"]
    cluster = tank_simulation(write(tmp_path, *objects, *map(workload, "def")))
    assert {each.metadata.labels[HASH] for each in cluster.state.objects("Pod")} == {"0", "1"}


def test_a_rival_that_appears_before_the_own_replica_set_causes_no_second_one(tmp_path):
    path = write(tmp_path, *(workload(name, affinity=APART) for name in "abc"))
    start = load_machine_setup(machine(path, start_converged=False)).start
    name = "deployment-controller"

    def with_creations(run):
        for _ in range(30):
            run.follow([Reconcile(name), Send(name), Receive(f"{name}/Deployment")])
        return run.state

    # Each Deployment has a short hash, as if it had seen no rival, and the cache lacks all three.
    earlier = with_creations(
        Run(start.model, evolve(start.config, long_hash_digits=0), start.checker)
    )
    state = evolve(earlier, config=start.config, processes=start.state.processes)
    for action in [Reconcile(name), Send(name)] * 30:
        if action in start.model.enabled(state):
            state = start.model.step(state, action).state
    assert not state.processes[name].queue
    assert len(state.objects("ReplicaSet")) == len(earlier.objects("ReplicaSet")) == 3


@pytest.mark.filterwarnings("ignore:short-generated-names")
def test_a_service_that_pins_a_shared_hash_is_detected(tank_simulation, tmp_path):
    cluster = tank_simulation(write(tmp_path, *map(workload, "abc")))
    shared = sorted(each.metadata.labels[HASH] for each in cluster.state.objects("Pod"))[1]
    cluster.kubectl.apply(service("web", **{HASH: shared}))
    assert "share a pod-template-hash only in the model" in warnings_of(cluster)


@pytest.mark.parametrize(("replicas", "cpu"), [([5], "500m"), ([3, 2], "500m"), ([5], "16")])
def test_a_placement_has_all_pods_of_a_service_on_one_generated_node(tmp_path, replicas, cpu):
    requests = {"resources": {"requests": {"cpu": cpu}}}
    tracks = [workload(f"track{n}", n, container=requests) for n in replicas]
    setup = load_machine_setup(machine(write(tmp_path, service("web", app="web"), *tracks)))
    states = [setup.start.model.start(e.config) for e in setup.assumptions.placements.values()]
    assert any(len({pod.spec.node_name for pod in e.objects("Pod")}) == 1 for e in states)
    room = setup.start.config.nodes[0].status.allocatable["cpu"]
    assert setup.assumptions.larger_nodes[0].status.allocatable["cpu"] == 2 * room


def test_given_nodes_are_not_enlarged(tmp_path):
    path = write(tmp_path, node("n1"), workload("web", 20, container=HALF_A_CPU))
    assert not load_machine_setup(machine(path, start_converged=False)).assumptions.larger_nodes


@pytest.mark.costly
@pytest.mark.parametrize(
    ("storage", "moves"),
    [
        ([claim("fast"), storage_class("rancher.io/local-path")], False),
        ([claim("local-path")], False),
        ([claim("fast", "ReadWriteMany"), storage_class("microk8s.io/hostpath")], False),
        ([claim("fast"), storage_class("topolvm.io", "Immediate")], False),
        ([claim("local-path", volumeName="assumed")], False),
        ([claim("fast", volumeName="assumed"), storage_class("topolvm.io")], False),
        ([claim("gp3", volumeName="assumed")], True),
        ([claim("fast"), storage_class("ebs.csi.aws.com")], True),
    ],
)
@pytest.mark.filterwarnings("ignore:unpinned-local-volume", "ignore:shared-local-volume")
def test_a_local_volume_stays_on_its_node(tank_simulation, tmp_path, storage, moves):
    path = write(tmp_path, node("n1"), node("n2"), database(), *storage)
    cluster = tank_simulation(path, check_model=True, start_converged=False)
    cluster.run_for(30)
    (pod,) = cluster.state.ready_pods("db")
    cluster.kubectl.cordon(pod.spec.node_name)
    cluster.kubectl.delete(pod)
    cluster.run_for(90)
    assert bool(cluster.state.ready_pods("db")) is moves


@pytest.mark.parametrize(
    "storage",
    [
        [claim("fast"), storage_class("microk8s.io/hostpath", "Immediate")],
        [claim("local-path", volumeName="assumed")],
    ],
)
@pytest.mark.filterwarnings("ignore:unpinned-local-volume", "ignore:shared-local-volume")
def test_pods_that_share_a_local_volume_share_its_node(tank_simulation, tmp_path, storage):
    db = database()
    db["spec"]["replicas"] = 2
    path = write(tmp_path, node("n1"), node("n2"), db, *storage)
    cluster = tank_simulation(path, check_model=True, start_converged=False)
    assert cluster.converge()
    first, second = cluster.state.ready_pods("db")
    assert first.spec.node_name == second.spec.node_name


def test_network_storage_is_not_local():
    assert all(map(LOCAL_STORAGE.search, ("cluster.local/local-path", "topolvm.io")))
    names = ("cluster.local/files", "org.democratic-csi.zfs-nfs", "fsx.openzfs.csi.aws.com")
    assert not any(map(LOCAL_STORAGE.search, names))


@pytest.mark.parametrize("name", ["gp3-files", "k8s3-block"])
def test_a_substring_does_not_turn_a_disk_into_a_file_system(tmp_path, name):
    setup = load_machine_setup(machine(write(tmp_path, database(), claim(name))))
    assert "attaches to one node at a time" in " ".join(setup.notes)


@pytest.mark.parametrize(
    ("applied", "warning"),
    [
        (claim("fats"), "names StorageClass fats, which is not in the manifests"),
    ],
)
def test_a_guess_about_a_later_class_warns(tank_simulation, tmp_path, applied, warning):
    cluster = tank_simulation(write(tmp_path, workload("web")))
    with pytest.warns(match=warning):
        cluster.kubectl.apply(applied)
    assert cluster.state.objects(applied["kind"])


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(("scaled", "replicas"), [(["web"], 5), (["web", "worker"], 1)])
def test_an_autoscaler_measures_all_pods_that_it_selects(
    tank_simulation, tmp_path, scaled, replicas
):
    web = workload("web", container=HALF_A_CPU)
    web["spec"]["selector"] = {"matchLabels": {"app": "web"}}
    worker = workload("worker", container=HALF_A_CPU)
    path = write(tmp_path, web, worker, *map(autoscaler, scaled))
    cluster = tank_simulation(path, check_model=True)
    cluster.kubectl.set_load("worker", cpu="2")
    cluster.run_for(200)
    assert [len(cluster.state.pods_of(each)) for each in ("web", "worker")] == [replicas, 1]
    cluster.kubectl.set_load("worker", cpu="100m")
    cluster.run_for(330)
    assert len(cluster.state.pods_of("web")) == 1


def test_pods_that_prefer_each_other_also_gather_on_a_generated_node(tmp_path):
    terms = [{"weight": 100, "podAffinityTerm": SAME_REVISION}]
    together = {"podAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": terms}}
    web = workload("web", 5, container=HALF_A_CPU, affinity=together)
    setup = load_machine_setup(machine(write(tmp_path, web)))
    states = [setup.start.model.start(e.config) for e in setup.assumptions.placements.values()]
    assert any(len({pod.spec.node_name for pod in e.objects("Pod")}) == 1 for e in states)


def test_a_corpus_from_the_small_window_is_still_used():
    model = model_named("kube")
    actions = [Reconcile("scheduler")]
    key = corpus_key(model, KubeConfig())
    corpus = {key: {"target": [encode_actions(model, actions)]}}
    assert list(corpus_sequences(corpus, model, as_default_cluster(KubeConfig()))) == [actions]


@pytest.mark.parametrize(
    ("size", "claims", "warns"), [(1, "a", False), (0.5, "a", True), (1, "ab", True)]
)
def test_only_a_claim_without_a_volume_needs_its_class(
    tank_simulation, tmp_path, recwarn, size, claims, warns
):
    spec = {
        "accessModes": ["ReadWriteOnce"],
        "capacity": {"storage": f"{size}Gi"},
        "csi": {"driver": "example.com", "volumeHandle": "a"},
        "storageClassName": "manual",
    }
    objects = [claim("manual") | {"metadata": {"name": name}} for name in claims]
    cluster = tank_simulation(write(tmp_path, node("n1"), workload("web")))
    objects.append(made("PersistentVolume", "data", spec=spec))
    assert cluster.kubectl.apply(write(tmp_path, *objects))
    assert any("StorageClass manual" in str(each.message) for each in recwarn) is warns


@pytest.mark.parametrize(("kind", "warns"), [("ReplicaSet", True), ("Deployment", False)])
@pytest.mark.filterwarnings("ignore:short-generated-names")
def test_a_taken_name_of_a_later_stateful_set_is_detected(tank_simulation, tmp_path, kind, warns):
    cluster = tank_simulation(write(tmp_path, workload("web") | {"kind": kind}))
    assert cluster.kubectl.apply(workload("web", 2) | {"kind": "StatefulSet"})
    assert ("would be random" in warnings_of(cluster)) is warns


def test_no_probe_timeout_outlasts_every_overload():
    assert response_delay(CpuShortage(10_000, 1, 10_000, 100)) == 200


def test_a_round_of_traffic_comes_from_every_node(tank_simulation, tmp_path):
    names = {f"n{number}" for number in range(1, 6)}
    path = write(tmp_path, *map(node, sorted(names)), workload("web"), service("web", app="web"))
    cluster = tank_simulation(path, machine=NetworkMachine)
    assert {each.node for each in traffic_round_actions(cluster.state)} == names
