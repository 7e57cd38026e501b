"""A run warns if it meets a recorded difference of a controller or the scheduler."""

# ruff: noqa: F811

import pytest
from attrs import evolve

from tests.checks import small_inputs as small
from tests.fidelity.test_apply import manifest
from tests.stateful.test_early_recoveries import warnings_of
from tests.stateful.test_model_differences import ROLL_OUT, is_met, workload  # noqa: F401
from tests.stateful.test_node_rules import app, start  # noqa: F401
from wavetank import Behaviour, KubeConfig
from wavetank.manifests.inventory.differences import describe_differences
from wavetank.model.api.object_codec import decode_object
from wavetank.model.api.times import format_time
from wavetank.stateful.model_differences import differences_met

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning"),
]

HOST = "kubernetes.io/hostname"
NODE = manifest(
    "Node",
    "n1",
    metadata={"labels": {HOST: "n1"}},
    status={"allocatable": {"cpu": "2", "memory": "4Gi", "pods": "20"}},
)
URGENT = manifest("PriorityClass", "urgent", "scheduling.k8s.io/v1", value=5)
HOLD = {"metadata": {"finalizers": ["example.com/hold"]}}
JOB_TEMPLATE = app("db", restartPolicy="Never")[0]["spec"]["template"]


def pod(name, cpu="0", **spec):
    container = {"name": "a", "image": "a:1", "resources": {"requests": {"cpu": cpu}}}
    metadata = {"labels": {"app": name}}
    return manifest("Pod", name, metadata=metadata, spec={"containers": [container], **spec})


def required(*apps, kind="podAntiAffinity", **term):
    terms = [
        {"topologyKey": HOST, "labelSelector": {"matchLabels": {"app": each}}, **term}
        for each in apps
    ]
    return {kind: {"requiredDuringSchedulingIgnoredDuringExecution": terms}}


def apply(cluster, *objects):
    for each in objects:
        assert cluster.kubectl.apply(each)
        cluster.run_for(3)


def warnings_after_deleting(cluster, name, **options):
    assert cluster.kubectl.delete(name, **options)
    cluster.run_for(40)
    return warnings_of(cluster)


def warnings_of_update(state, old, new):
    store = state.store.put("/object", decode_object(old)).put("/object", decode_object(new))
    return " ".join(differences_met(state, evolve(state, store=store)))


@pytest.mark.parametrize(("avoided", "warns"), [("", True), ("a", False), ("ac", True)])
def test_a_pod_that_anti_affinity_had_blocked(start, avoided, warns):
    cluster = start(NODE, pod("a", affinity=required("b")))
    apply(cluster, pod("b", affinity=required(*avoided)))
    assert ("another 330 s" in warnings_after_deleting(cluster, "pod/a")) is warns
    assert cluster.state.get("Pod", "b").spec.node_name


def test_affinity_by_the_labels_of_a_namespace(start, is_met):
    selector = {"matchLabels": {"kubernetes.io/metadata.name": "default"}} if is_met else {}
    affinity = required("a", kind="podAffinity", namespaceSelector=selector)
    cluster = start(NODE, workload())
    apply(cluster, pod("b", affinity=affinity), pod("a"))
    assert ("another 330 s" in warnings_of(cluster)) is is_met


def test_commands_name_anti_affinity_to_other_workloads(is_met):
    owner = decode_object(app("db", affinity=required("web" if is_met else "db"))[0])
    assert any(describe_differences([owner], KubeConfig())) is is_met


@pytest.mark.parametrize(
    ("cpu", "priority", "warns"), [("2", "", True), ("1", "", False), ("2", "urgent", False)]
)
def test_two_pods_that_wait_for_the_same_room(start, cpu, priority, warns):
    cluster = start(NODE, URGENT, pod("a", "2", priorityClassName="urgent"))
    apply(cluster, pod("b", cpu), pod("c", cpu, priorityClassName=priority))
    assert ("equal priority" in warnings_after_deleting(cluster, "pod/a")) is warns


@pytest.mark.parametrize(
    "spec",
    [
        {"schedulingGates": [{"name": "a.io/b"}]},
        {"schedulerName": "x"},
        {"affinity": required("d")},
    ],
)
def test_a_pod_that_waits_for_something_else_loses_no_tie(start, spec):
    cluster = start(NODE, pod("a", "2"), pod("d"))
    apply(cluster, pod("b", "2", **spec), pod("c", "2"))
    assert "equal priority" not in warnings_after_deleting(cluster, "pod/a")
    assert cluster.state.get("Pod", "c").spec.node_name


def test_the_anti_affinity_of_a_nominated_pod(start, is_met):
    cluster = start(NODE, URGENT, pod("a", "1"))
    cluster.inject("cut_node", "n1")
    apply(cluster, pod("b", "2", priorityClassName="urgent", affinity=required("c")))
    apply(cluster, pod("c" if is_met else "d"))
    assert ("second preemption" in warnings_of(cluster)) is is_met


def test_the_first_node(start, is_met):
    cluster = start(NODE, workload())
    assert (cluster.kubectl.delete_node if is_met else cluster.kubectl.cordon)("n1")
    apply(cluster, pod("a"))
    assert cluster.kubectl.add_node()
    assert cluster.run_until(lambda state: state.get("Pod", "a").spec.node_name, within=300)
    assert ("without nodes" in warnings_of(cluster)) is is_met


def test_a_victim_that_is_deleted_late(start, is_met):
    cluster = start(NODE, URGENT, pod("a", "2"), pod("c"))
    if is_met:
        rule = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"]}
        webhook = {
            "name": "down.example.com",
            "admissionReviewVersions": ["v1"],
            "sideEffects": "None",
            "clientConfig": {"service": {"namespace": "default", "name": "down"}},
            "objectSelector": {"matchLabels": {"app": "a"}},
            "rules": [rule | {"operations": ["DELETE"]}],
        }
        version = "admissionregistration.k8s.io/v1"
        apply(cluster, manifest("ValidatingWebhookConfiguration", "a", version, webhooks=[webhook]))
    apply(cluster, pod("b", "2", priorityClassName="urgent"))
    cluster.run_for(12)
    found = warnings_after_deleting(cluster, "pod/c")
    assert ("preempted pod was delayed" in found) is is_met


def test_an_overdue_pod_in_a_terminating_namespace(start, is_met):
    tenant = pod("a")
    tenant["metadata"]["namespace"] = "team"
    cluster = start(NODE, manifest("Namespace", "team"), tenant)
    future = {"renewTime": "2099-01-01T00:00:00.000000Z"}
    apply(cluster, manifest("Lease", "a", "coordination.k8s.io/v1", spec=future))
    if is_met:
        cluster.inject("cut_node", "n1")
    assert cluster.kubectl.delete("namespace/team")
    cluster.run_for(60)
    cluster.heal()
    cluster.run_for(60)
    assert cluster.state.get("Namespace", "team") is None
    assert ("an overdue pod" in warnings_of(cluster)) is is_met


def test_a_definition_that_waits_long_for_its_objects(start, is_met):
    schema = {"openAPIV3Schema": {"type": "object"}}
    spec = {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
    }
    name = "widgets.example.com"
    definition = manifest("CustomResourceDefinition", name, "apiextensions.k8s.io/v1", spec=spec)
    cluster = start(NODE, workload())
    apply(cluster, definition, manifest("Widget", "a", "example.com/v1", **HOLD))
    assert cluster.kubectl.delete(f"crd/{name}")
    cluster.run_for(660 if is_met else 60)
    assert cluster.kubectl.patch("widget/a", {"metadata": {"finalizers": None}})
    cluster.run_for(10)
    assert ("a long wait" in warnings_of(cluster)) is is_met


@pytest.mark.parametrize(
    ("strategy", "is_applied", "loses_pod"),
    [
        ({"type": "RollingUpdate"}, False, True),
        ({"type": "RollingUpdate"}, True, True),
        ({"type": "RollingUpdate"}, False, False),
        ({}, False, True),
    ],
)
def test_a_rollout_without_a_partition(start, strategy, is_applied, loses_pod):
    db = workload("StatefulSet", replicas=3, updateStrategy=strategy)
    cluster = start(NODE, pod("a") if is_applied else db)
    if is_applied:
        apply(cluster, db)
        assert cluster.kubectl.rollout_status("db")
    assert cluster.kubectl.patch("sts/db", ROLL_OUT)
    if loses_pod:
        assert cluster.kubectl.delete("pod/db-0")
    assert cluster.kubectl.rollout_status("db")
    assert ("in the old version" in warnings_of(cluster)) is bool(strategy and loses_pod)


def test_a_job_that_loses_one_of_its_ready_pods(start, is_met):
    spec = {"parallelism": 2 if is_met else 1, "template": JOB_TEMPLATE}
    cluster = start(NODE, pod("a"), behaviours={"db:1": Behaviour(ends_after=500)})
    apply(cluster, small.obj("Job", "db", spec=spec))
    found = warnings_after_deleting(cluster, cluster.state.pods_of("db")[0])
    assert ("Job's back-off" in found) is is_met


COMPLETE = {"conditions": [{"type": "Complete", "status": "True"}]}


@pytest.mark.parametrize(
    ("status", "warns"),
    [
        (COMPLETE, True),
        (COMPLETE | {"startTime": format_time(1)}, False),
        ({"completedIndexes": "0-1", "failedIndexes": "1"}, True),
        ({"completedIndexes": "0", "failedIndexes": "1"}, False),
    ],
)
def test_an_inconsistent_job_status(start, status, warns):
    job = small.obj("Job", "db", spec={"completions": 2, "template": JOB_TEMPLATE})
    found = warnings_of_update(start(workload()).state, job, job | {"status": status})
    assert ("the Job stalls" in found) is warns


def test_the_day_before_a_skipped_midnight(start, is_met):
    template = {"spec": {"template": JOB_TEMPLATE}}
    spec = {"schedule": "0 12 * * *", "timeZone": "America/Santiago", "jobTemplate": template}
    cron = small.obj("CronJob", "db", spec=spec)
    status = {"lastScheduleTime": f"2026-09-0{5 if is_met else 4}T16:00:00Z"}
    found = warnings_of_update(start(workload()).state, cron, cron | {"status": status})
    assert ("skips midnight" in found) is is_met


def test_a_rollback_to_a_word(start, is_met):
    cluster = start(workload())
    annotations = {"deprecated.deployment.rollback.to": "last" if is_met else "1"}
    assert cluster.kubectl.patch("deploy/db", {"metadata": {"annotations": annotations}})
    assert ("numeric revision" in warnings_of(cluster)) is is_met


def test_a_slice_that_a_finalizer_holds(start, is_met):
    cluster = start(*app("db"))
    [endpoints] = cluster.state.objects("EndpointSlice")
    if is_met:
        assert cluster.kubectl.patch(endpoints, HOLD)
    assert ("go stale" in warnings_after_deleting(cluster, endpoints)) is is_met


def test_the_foreground_deletion_of_a_stateful_set_does_not_warn(start):
    cluster = start(workload("StatefulSet"))
    assert "keep both" not in warnings_after_deleting(cluster, "sts/db", cascade="foreground")
    assert not cluster.state.objects("StatefulSet")


def test_a_new_dependent_during_foreground_deletion(start, is_met):
    cluster = start(workload(), manifest("ConfigMap", "a"))
    uid = cluster.state.get("ConfigMap", "a").metadata.uid
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "a", "uid": uid}
    owned = {"ownerReferences": [owner | {"blockOwnerDeletion": True}]}
    apply(cluster, manifest("ConfigMap", "b", metadata=owned))
    if is_met:
        assert cluster.kubectl.patch("configmap/b", HOLD)
    assert "keep both" not in warnings_after_deleting(cluster, "configmap/a", cascade="foreground")
    apply(cluster, manifest("ConfigMap", "c", metadata=owned))
    assert ("keep both" in warnings_of(cluster)) is is_met


@pytest.mark.parametrize(
    ("spared", "seconds", "warns"), [(0, 400, True), (0, 100, False), (1, 400, False)]
)
def test_all_nodes_are_unreachable(start, spared, seconds, warns):
    cluster = start(workload())
    for node in cluster.state.objects("Node")[spared:]:
        cluster.inject("cut_node", node.metadata.name)
    cluster.run_for(seconds)
    assert ("all nodes were" in warnings_of(cluster)) is warns
    assert cluster.kubectl.add_node()
    cluster.heal()
    cluster.run_for(300)
    assert ("all nodes were" in warnings_of(cluster)) is warns
