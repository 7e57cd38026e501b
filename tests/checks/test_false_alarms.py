"""Correct inputs that once gave an alarm or misleading advice, beside faults that still do."""

import pytest

from tests.checks.small_inputs import (
    as_text,
    budget,
    claim,
    claim_volumes,
    container,
    findings,
    node,
    obj,
    service,
    severity,
    workload,
)
from wavetank.checks.entry_point import check
from wavetank.cli import main
from wavetank.engine.acceptance.finding_ids import Severity
from wavetank.engine.placement import place
from wavetank.manifests.dump import read_dump
from wavetank.model.scheduler.snapshot import pod_requests

NODES = [node(name) for name in "abc"]
DISKS = obj("StorageClass", "disks", provisioner="a.io", volumeBindingMode="WaitForFirstConsumer")


@pytest.fixture
def saved(tmp_path):
    def save(*objects):
        (tmp_path / "input.yaml").write_text(as_text(objects))
        return [str(tmp_path / "input.yaml")]

    return save


@pytest.fixture
def checked(saved):
    return lambda *objects: check(saved(*objects), budget="1", all_traces=False).causes


def spread(**more):
    rule = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", **more}
    rule |= {"whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": {"app": "web"}}}
    return {"topologySpreadConstraints": [rule]}


@pytest.mark.costly
def test_the_advice_for_a_spread_over_a_drained_node_works(checked):
    first, *_ = checked(*NODES, workload(replicas=3, pod=spread()))
    assert "nodeTaintsPolicy: Honor" in first.suggestion
    assert not checked(*NODES, workload(replicas=3, pod=spread(nodeTaintsPolicy="Honor")))


def test_the_advice_for_a_spread_over_tainted_nodes_works():
    nodes = node("a"), node("b", taints=[{"key": "gpu", "effect": "NoSchedule"}])
    finding = findings(*nodes, workload(replicas=2, pod=spread()))["pods-unschedulable"]
    assert "nodeTaintsPolicy: Honor" in finding.suggestion
    assert not findings(*nodes, workload(replicas=2, pod=spread(nodeTaintsPolicy="Honor")))


@pytest.mark.slow
def test_a_shared_file_system_has_no_zone(checked):
    shared = claim(mode="ReadWriteMany", storageClassName="disks")
    assert not checked(*NODES, DISKS, shared, workload(replicas=2, pod=claim_volumes()))


@pytest.mark.costly
def test_an_outage_behind_two_services_is_one_warning(checked):
    web = workload(strategy={"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}})
    found = checked(web, service("a", clusterIP="None"), service("b"))
    assert [f.weight for f in found if f.type.id == "rollout-outage"] == [Severity.WARNING]


@pytest.mark.slow
def test_a_misspelt_claim_is_one_error(checked):
    (finding,) = checked(
        DISKS, claim(storageClassName="disks"), workload(pod=claim_volumes("date"))
    )
    assert (finding.type.id, finding.weight) == ("missing-dependency", Severity.WRONG)
    assert "did you mean 'data'" in finding.story[0]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("objects", "advice"),
    [
        ([workload()], "run 2 replicas"),
        ([workload(container("mariadb"))], "the application's own replication"),
        ([claim(), workload(pod=claim_volumes())], "the application's own replication"),
        ([node("a"), workload(container(cpu="1500m"), strategy={"type": "Recreate"})], "make room"),
    ],
)
def test_replicas_are_suggested_only_where_they_help(objects, advice):
    assert advice in findings(*objects, service())["drain-outage"].suggestion


def test_a_budget_without_pods_is_no_error():
    spare = budget("broker", maxUnavailable=1)
    assert severity("pdb-selects-no-pods", workload(), spare) == "warning"
    assert severity("pdb-selects-no-pods", workload(), budget(maxUnavailable=1), spare) == "note"


@pytest.mark.parametrize(
    ("name", "declared", "expected"),
    [("app", "metrics", None), ("operator", "https", None), ("app", "http", "warning")],
)
def test_default_probe_ports(name, declared, expected):
    ports, probe = [{"name": declared, "containerPort": 8080}], {"httpGet": {"port": 8081}}
    probed = workload(container(name, ports=ports, livenessProbe=probe))
    assert severity("probe-port-undeclared", probed) == expected


def role(verb, resource):
    return obj("Role", "own", rules=[{"apiGroups": [""], "verbs": [verb], "resources": [resource]}])


@pytest.mark.parametrize(
    ("selector", "others", "expected"),
    [
        ({"engine": "one"}, [role("create", "pods")], None),
        ({"app": "web", "role": "leader"}, [role("patch", "pods")], None),
        ({"app": "off"}, [service()], "warning"),
        ({"app": "wbe"}, [], "wrong"),
    ],
)
def test_services_of_pods_from_elsewhere(selector, others, expected):
    objects = workload(), service("other", selector), *others
    assert severity("service-selects-no-pods", *objects) == expected


@pytest.mark.parametrize(
    ("target", "spec", "expected"),
    [("peer", {"clusterIP": "None"}, "note"), ("peer", {}, "warning"), ("admn", {}, "wrong")],
)
def test_a_second_port_that_no_container_has(target, spec, expected):
    listed = [{"containerPort": 80}, {"name": "admin", "containerPort": 81}]
    ports = [{"name": "a", "port": 80}, {"name": "b", "port": 90, "targetPort": target}]
    objects = workload(container(ports=listed)), service(ports=ports, **spec)
    assert severity("service-target-port-missing", *objects) == expected


def test_a_secret_that_an_operator_creates():
    mounts = container(volumeMounts=[{"name": "tls", "mountPath": "/tls"}])
    user = workload(mounts, pod={"volumes": [{"name": "tls", "secret": {"secretName": "certs"}}]})
    operator = workload(container(args=["--tls=certs"]), name="operator")
    assert severity("missing-dependency", user, operator) == "warning"
    assert severity("missing-dependency", user, operator, role("create", "secrets")) is None


def running_pod(name, cpu, **status):
    spec = {"nodeName": "a", "containers": [container(cpu=cpu)]}
    pod = obj("Pod", name, spec=spec, status={"phase": "Running", **status})
    pod["metadata"]["uid"] = name
    return pod


@pytest.mark.parametrize(("spare", "expected"), [("4", None), ("1", "wrong")])
def test_a_daemon_preempts_and_its_victim_moves(spare, expected):
    agents = workload(container(cpu="500m"), kind="DaemonSet", pod={"priorityClassName": "agent"})
    agent = obj("PriorityClass", "agent", value=100)
    found = findings(node("a"), node("b", spare), running_pod("big", "1800m"), agent, agents)
    assert found.pop("pod-preemption").weight is Severity.WARNING
    assert [each.weight.value for each in found.values()] == [expected] * bool(expected)


def resized_pod(desired, held, reason):
    condition = {"type": "PodResizePending", "reason": reason} if reason else {}
    size = {"allocatedResources": {"cpu": held}, "resources": {"requests": {"cpu": held}}}
    status = {"name": "main", "image": "a", "imageID": "a", "ready": True, "restartCount": 0}
    conditions = [{"type": "PodResizeInProgress", "status": "True", **condition}]
    return running_pod("db", desired, conditions=conditions, containerStatuses=[status | size])


@pytest.mark.parametrize(
    ("pod", "verdict"),
    [
        (resized_pod("9", "500m", "Infeasible"), "feasible"),
        (resized_pod("1500m", "500m", "Deferred"), "infeasible"),
        (resized_pod("500m", "1500m", ""), "infeasible"),
    ],
)
def test_a_resize_counts_at_its_largest_size(saved, pod, verdict):
    paths = saved(node("a"), pod, workload(container(cpu="1")))
    assert place(paths).verdict == verdict
    assert main(["whatif", "scale", "web=1", *paths, "--no-save"]) == (verdict == "infeasible")


def test_a_large_dump_keeps_the_size_of_a_resized_pod(tmp_path):
    (tmp_path / "dump.json").write_text(as_text([resized_pod("9", "500m", "Infeasible")]))
    (pod,) = read_dump([str(tmp_path / "dump.json")], large=0).objects
    assert pod_requests(pod)["cpu"] == 500


def test_pods_that_need_a_node_each_are_not_undecided_without_nodes():
    apart = workload(container(ports=[{"containerPort": 80, "hostPort": 80}]), replicas=3)
    (finding,) = findings(apart).values()
    assert (finding.type.id, finding.weight) == ("rollout-needs-spare-node", Severity.WARNING)
    assert "fewer than 4 nodes" in finding.story[0]


def test_empty_enum_field_gets_its_default(saved):
    members = workload(kind="StatefulSet", podManagementPolicy="")
    (found,) = read_dump(saved(members)).objects
    assert found.spec.pod_management_policy == "OrderedReady"


def test_a_leftover_service_is_no_error_if_every_port_is_served():
    web = workload(container(ports=[{"name": "http", "containerPort": 80}]))
    leftover = service("old", ports=[{"port": 443, "targetPort": "proxy"}])
    assert severity("service-target-port-missing", web, leftover) == "wrong"
    assert severity("service-target-port-missing", web, leftover, service()) == "warning"
