"""Resource quotas."""

from functools import partial

from tests.conformance_list.objects import (
    container,
    manifest,
    pod,
    pod_spec,
    quota,
    service,
    with_metadata,
    workload,
)

QUOTA = "ResourceQuota/quota"
RESOURCES = {
    "requests": {"cpu": "500m", "memory": "200Mi"},
    "limits": {"cpu": "1", "memory": "400Mi"},
}


def assert_counted(cluster, entry, obj, before=0):
    """Check that a quota charges an object, and releases it after its deletion."""
    unused = {"resourcequotas": "1", entry: str(before)}
    cluster.apply(quota({"resourcequotas": "1", entry: "5"}))
    cluster.wait_for(QUOTA, "status.used", unused)
    cluster.apply(obj)
    cluster.wait_for(QUOTA, "status.used", unused | {entry: str(before + 1)})
    cluster.delete(f"{obj['kind']}/{obj['metadata']['name']}")
    cluster.wait_for(QUOTA, "status.used", unused)


def assert_scopes(cluster, pods_by_scope, usage):
    """Check that each pod is charged only to the quota of its own scope."""
    unused = dict.fromkeys(usage, "0")
    for scope in pods_by_scope:
        cluster.apply(quota(usage, scope.lower(), scopes=[scope]))
        cluster.wait_for(f"ResourceQuota/{scope.lower()}", "status.used", unused)
    for scope, member in pods_by_scope.items():
        cluster.apply(member)
        cluster.run_for(5)
        for each in cluster.list("ResourceQuota"):
            assert each["status.used"] == (usage if each.name == scope.lower() else unused)
        cluster.delete(f"Pod/{member['metadata']['name']}")
        cluster.wait_for(f"ResourceQuota/{scope.lower()}", "status.used", unused)


def test_074_resourcequota_apply_changes_to_a_resourcequota_status(cluster):
    """A write to a quota's status leaves its spec alone, and the controller reverts it."""
    small = {"cpu": "500m", "memory": "500Mi"}
    large = {"cpu": "1", "memory": "1Gi"}
    cluster.apply(quota(small))
    cluster.wait_for(QUOTA, "status.hard", small)
    cluster.patch(QUOTA, {"spec": {"hard": large}})
    cluster.wait_for(QUOTA, "status.hard", large)
    cluster.patch(QUOTA, {"status": {"hard": small}}, subresource="status")
    assert cluster.get(QUOTA)["status.hard"] == small
    assert cluster.get(QUOTA)["spec.hard"] == large
    cluster.wait_for(QUOTA, "status.hard", large, within=360)


def test_076_resourcequota_object_count_quota_configmap(cluster):
    """A quota counts ConfigMaps, including `kube-root-ca.crt`."""
    assert_counted(cluster, "configmaps", manifest("ConfigMap", "settings"), before=1)


def test_077_resourcequota_object_count_quota_pod(cluster):
    """A quota charges a pod's requests, and rejects a pod that exceeds the rest."""
    hard = {
        "pods": "5",
        "cpu": "1",
        "memory": "500Mi",
        "ephemeral-storage": "50Gi",
        "requests.example.com/dongle": "3",
    }
    cluster.apply(quota(hard))
    cluster.wait_for(QUOTA, "status.used", dict.fromkeys(hard, "0"))
    requests = {"cpu": "500m", "memory": "252Mi", "ephemeral-storage": "30Gi"}
    sized = container(resources={"requests": requests, "limits": {"example.com/dongle": "2"}})
    cluster.apply(pod("first", sized))
    used = {"pods": "1", "requests.example.com/dongle": "2", **requests}
    cluster.wait_for(QUOTA, "status.used", used)
    cluster.assert_rejected(pod("second", sized), "exceeded quota")
    with cluster.kubectl.expect_rejection("Invalid"):
        cluster.kubectl.patch(
            "pod/first", {"spec": pod_spec(container(resources={"requests": {"cpu": "100m"}}))}
        )
    assert cluster.get(QUOTA)["status.used"] == used
    cluster.delete("Pod/first")
    cluster.wait_for(QUOTA, "status.used", dict.fromkeys(hard, "0"))


def test_078_resourcequota_object_count_quota_replicaset(cluster):
    """A quota counts ReplicaSets."""
    assert_counted(cluster, "count/replicasets.apps", workload("ReplicaSet", replicas=0))


def test_079_resourcequota_object_count_quota_replicationcontroller(cluster):
    """A quota counts ReplicationControllers."""
    assert_counted(cluster, "replicationcontrollers", workload("ReplicationController", replicas=0))


def test_080_resourcequota_object_count_quota_secret(cluster):
    """A quota counts Secrets."""
    assert_counted(cluster, "secrets", manifest("Secret", "login", stringData={"key": "example"}))


def test_081_resourcequota_object_count_quota_service(cluster):
    """A quota counts Services and their node ports."""
    in_other = partial(with_metadata, namespace="other")  # default has the Service kubernetes
    unused = {"services": "0", "services.nodeports": "0"}
    cluster.apply(in_other(quota({"services": "10", "services.nodeports": "1"})))
    cluster.wait_for(QUOTA, "status.used", unused)
    cluster.apply(in_other(service("inner")), in_other(service("outer", type="NodePort")))
    cluster.assert_rejected(in_other(service("balanced", type="LoadBalancer")), "exceeded quota")
    cluster.wait_for(QUOTA, "status.used", {"services": "2", "services.nodeports": "1"})
    cluster.delete("Service/inner")
    cluster.delete("Service/outer")
    cluster.wait_for(QUOTA, "status.used", unused)


def test_082_resourcequota_object_count_quota_resourcequotas(cluster):
    """A new quota gets a status, in which it counts itself."""
    hard = {"resourcequotas": "1", "pods": "5", "cpu": "1"}
    cluster.apply(quota(hard))
    cluster.wait_for(
        QUOTA, "status", {"hard": hard, "used": {"resourcequotas": "1", "pods": "0", "cpu": "0"}}
    )


def test_084_resourcequota_quota_scope_besteffort_and_notbesteffort_scope(cluster):
    """A pod's resources decide between the scopes BestEffort and NotBestEffort."""
    pods = {
        "BestEffort": pod("empty"),
        "NotBestEffort": pod("sized", container(resources=RESOURCES)),
    }
    assert_scopes(cluster, pods, {"pods": "1"})


def test_085_resourcequota_quota_scope_terminating_and_notterminating_scope(cluster):
    """A pod's deadline decides between the scopes Terminating and NotTerminating."""
    sized = container(resources=RESOURCES)
    pods = {
        "NotTerminating": pod("server", sized),
        "Terminating": pod("task", sized, activeDeadlineSeconds=3600),
    }
    usage = {
        "pods": "1",
        "requests.cpu": "500m",
        "requests.memory": "200Mi",
        "limits.cpu": "1",
        "limits.memory": "400Mi",
    }
    assert_scopes(cluster, pods, usage)
