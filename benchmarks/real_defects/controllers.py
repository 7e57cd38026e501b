"""Defects of the workload, network, node and garbage collection controllers."""

from __future__ import annotations

import time
from datetime import datetime
from typing import Any

from benchmarks.real_defects.cluster import POD_SPEC, Cluster, name_of, pause, stays, wait_for
from wavetank.model.cluster.config import KubeConfig
from wavetank.programs.kubernetes.programs import command_for
from wavetank.programs.processes.go_clock import GO_RUNTIME_ENV
from wavetank.programs.processes.process_group import ProcessGroup

WEB = {"app": "web"}
SELECTOR = {"selector": {"matchLabels": WEB}}
WORKLOAD = SELECTOR | {"template": {"metadata": {"labels": WEB}, "spec": POD_SPEC}}
NEW_TEMPLATE = {"template": {"metadata": {"annotations": {"version": "2"}}}}
JOB = {"template": {"spec": POD_SPEC | {"restartPolicy": "Never"}}}
SERVICE = {"selector": WEB, "ports": [{"port": 80}]}
BUDGET, SLICE = "PodDisruptionBudget", "EndpointSlice"


def _names(cluster: Cluster, kind: str, count: int = 1) -> list[str]:
    """Wait for so many objects, and return their names."""
    wait_for(lambda: len(cluster.objects(kind)) >= count)
    return [name_of(each) for each in cluster.objects(kind)]


def _owned_by(owner: Any) -> dict[str, Any]:
    reference = {key: owner[key] for key in ("apiVersion", "kind")} | {"blockOwnerDeletion": True}
    return {"ownerReferences": [reference | {k: owner["metadata"][k] for k in ("name", "uid")}]}


def _add_ready_pod(cluster: Cluster, name: str) -> None:
    cluster.create("Pod", name, POD_SPEC | {"nodeName": "n1"}, labels=WEB)
    cluster.make_ready(name)


def rs_scale_down_divides_by_zero(cluster: Cluster) -> bool:
    """The only case with a controlled clock, which stands in for one that is behind."""
    owner = _owned_by(cluster.create("ReplicaSet", "web", WORKLOAD | {"replicas": 2}))
    owner["ownerReferences"][0]["controller"] = True
    for name in "ab":
        _add_ready_pod(cluster, name)
        stamp = cluster.patch("Pod", name, metadata=owner)["metadata"]["creationTimestamp"]
    created, home = datetime.fromisoformat(stamp).timestamp(), cluster.folder()
    command = command_for("replicaset-controller", cluster.release, KubeConfig(), home)
    manager = ProcessGroup(
        "manager", command, home, cluster.proxy.address, variables=GO_RUNTIME_ENV
    )
    cluster.callback(manager.kill)
    manager.start(created - 4)
    for offset in (-3, -2, -1, 0 if cluster.has_trigger else 0.5):
        pause()
        manager.clock.set(created + offset)
    cluster.patch("ReplicaSet", "web", spec={"replicas": 1})
    return not stays(lambda: b"integer divide by zero" not in manager.log_from(0), 10)


def unmet_expectations_stall(cluster: Cluster) -> bool:
    cluster.start("replicaset")
    with cluster.lagging_watch("Pod", is_broken=True):
        cluster.create("ReplicaSet", "web", WORKLOAD)
        cluster.delete("Pod", *_names(cluster, "Pod"))
    return stays(lambda: not cluster.objects("Pod"), 330)  # expectations expire after 300 s


def deploy_stale_desired_replicas(cluster: Cluster) -> bool:
    manager = cluster.start("deployment")
    cluster.create("Deployment", "web", WORKLOAD)
    (name,) = _names(cluster, "ReplicaSet")
    manager.kill()
    if cluster.has_trigger:
        cluster.patch("ReplicaSet", name, spec={"replicas": 2})
    cluster.patch("Deployment", "web", spec={"replicas": 2} | NEW_TEMPLATE)
    cluster.start("deployment")
    return stays(lambda: len(cluster.objects("ReplicaSet")) == 1)


def ds_surge_timer_lost(cluster: Cluster) -> bool:
    cluster.add_node("n1")
    cluster.add_node("n2")
    cluster.start("daemonset")
    strategy = {"updateStrategy": {"rollingUpdate": {"maxSurge": 2, "maxUnavailable": 0}}}
    cluster.create("DaemonSet", "web", WORKLOAD | strategy | {"minReadySeconds": 10})
    for name in (old := _names(cluster, "Pod", 2)):
        cluster.make_ready(name)
    wait_for(lambda: cluster.status("DaemonSet", "web").get("numberAvailable") == 2)
    time.sleep(12)  # until no timer is pending
    cluster.patch("DaemonSet", "web", spec=NEW_TEMPLATE)
    for name in {*_names(cluster, "Pod", 4)} - {*old}:
        cluster.make_ready(name)
        time.sleep(6 if cluster.has_trigger else 0)
    return stays(lambda: len(cluster.objects("Pod")) > 2, 60)


def ds_surge_skips_failure_backoff(cluster: Cluster) -> bool:
    cluster.add_node("n1")
    cluster.start("daemonset")
    limits = {"maxSurge": 1, "maxUnavailable": 0} if cluster.has_trigger else {}
    cluster.create("DaemonSet", "web", WORKLOAD | {"updateStrategy": {"rollingUpdate": limits}})
    for _ in range(30):
        for pod in cluster.objects("Pod"):
            cluster.patch("Pod", name_of(pod), status={"phase": "Failed"})
        time.sleep(0.3)
    return len(cluster.objects("Pod")) > 5


def ds_deletion_observed_twice(cluster: Cluster) -> bool:
    """The controller picks a pod at random, so it sometimes deletes the same one twice."""
    nodes = 9
    for number in range(nodes):
        cluster.add_node(f"n{number}")
    cluster.start("daemonset")
    cluster.create("DaemonSet", "web", WORKLOAD)
    for name in (old := _names(cluster, "Pod", nodes)):
        cluster.make_ready(name)
    pause()
    with cluster.lagging_watch("Pod"):
        pod = cluster.get("Pod", old[0])
        metadata = {key: pod["metadata"][key] for key in ("labels", "ownerReferences")}
        cluster.create("Pod", "surplus", pod["spec"], **metadata)
        pause()
        cluster.deliver_one("Pod")
        wait_for(lambda: len(cluster.objects("Pod")) == nodes)
        pause()
        cluster.patch("DaemonSet", "web", spec=NEW_TEMPLATE)
        for _ in range(2):  # the deletionTimestamp of the surplus pod, and its removal
            pause()
            cluster.deliver_one("Pod")
    return len({*old} & {*_names(cluster, "Pod")}) < nodes - 1


def recreated_owner_inherits_expectations(cluster: Cluster) -> bool:
    def recreate() -> None:
        cluster.delete("DaemonSet", "web")
        cluster.create("DaemonSet", "web", WORKLOAD)
        pause()

    cluster.add_node("n1")
    cluster.start("daemonset")
    request = "create ControllerRevision" if cluster.has_trigger else "change DaemonSet/status"
    cluster.before(request, recreate)
    cluster.create("DaemonSet", "web", WORKLOAD)
    _names(cluster, "Pod")
    return stays(lambda: len(cluster.objects("Pod")) == 1)


def job_backoff_reports_no_active(cluster: Cluster) -> bool:
    cluster.start("job")
    cluster.create("Job", "work", JOB | {"parallelism": 2, "completions": 3})
    phase = "Failed" if cluster.has_trigger else "Succeeded"
    cluster.patch("Pod", _names(cluster, "Pod", 2)[0], status={"phase": phase})
    wait_for(lambda: cluster.status("Job", "work").get(phase.lower()))
    return not cluster.status("Job", "work").get("active")


def job_recreated_keeps_finalizers(cluster: Cluster) -> bool:
    cluster.start("job")
    cluster.create("Job", "work", JOB)
    (pod,) = _names(cluster, "Pod")
    pause()
    with cluster.lagging_watch("Job", is_broken=True):
        cluster.delete("Job", "work")
        cluster.create("Job", "work", JOB)
    return stays(lambda: cluster.get("Pod", pod)["metadata"].get("finalizers"))


def job_late_pod_keeps_finalizer(cluster: Cluster) -> bool:
    cluster.start("job")
    cluster.fail_next("create Pod", takes_effect=True)
    with cluster.lagging_watch("Pod"):
        stop = {"parallelism": 0, "activeDeadlineSeconds": 1}
        cluster.before("change Job/status", lambda: cluster.patch("Job", "work", spec=stop))
        cluster.create("Job", "work", JOB)
        wait_for(lambda: len(cluster.status("Job", "work").get("conditions", ())) == 2)
    return stays(lambda: any(e["metadata"].get("finalizers") for e in cluster.objects("Pod")))


def cronjob_lookup_empty_namespace(cluster: Cluster) -> bool:
    cluster.start("cronjob")
    cluster.fail_next("create Job", takes_effect=True)
    spec = {"schedule": "* * * * *", "concurrencyPolicy": "Forbid", "jobTemplate": {"spec": JOB}}
    cluster.create("CronJob", "tick", spec)
    _names(cluster, "Job")
    return not stays(lambda: len(cluster.objects("Job")) == 1, 130)


def pdb_counts_relabelled_pod(cluster: Cluster) -> bool:
    cluster.start("disruption")
    _add_ready_pod(cluster, "a")
    cluster.create(BUDGET, "web", SELECTOR | {"minAvailable": 0})
    wait_for(lambda: cluster.status(BUDGET, "web")["currentHealthy"])
    pause()
    if cluster.has_trigger:
        cluster.patch("Pod", "a", metadata={"labels": {"app": "db"}})
    cluster.delete("Pod", "a")
    return stays(lambda: cluster.status(BUDGET, "web")["currentHealthy"])


def pdb_overlap_stale_status(cluster: Cluster) -> bool:
    cluster.start("disruption")
    for name in "ab" if cluster.has_trigger else "a":
        cluster.create(BUDGET, name, SELECTOR | {"minAvailable": 0})
    cluster.create("Pod", "a", POD_SPEC, labels=WEB)
    pause()
    cluster.make_ready("a")
    return stays(lambda: not all(e["status"]["currentHealthy"] for e in cluster.objects(BUDGET)))


def endpointslice_relabelled_stall(cluster: Cluster) -> bool:
    cluster.add_node("n1")
    cluster.start("endpointslice")
    cluster.create("Service", "web", SERVICE)
    label = "kubernetes.io/service-name" if cluster.has_trigger else "other"
    cluster.patch(SLICE, *_names(cluster, SLICE), metadata={"labels": {label: None}})
    pause()
    _add_ready_pod(cluster, "a")
    return stays(lambda: not any(each["endpoints"] for each in cluster.objects(SLICE)))


def endpointslice_churn_without_ports(cluster: Cluster) -> bool:
    cluster.add_node("n1")
    _add_ready_pod(cluster, "a")
    cluster.start("endpointslice")
    spec = {"selector": WEB} if cluster.has_trigger else SERVICE
    cluster.create("Service", "web", spec | {"clusterIP": "None"})
    pause()
    before = cluster.proxy.requests.total()
    cluster.patch("Service", "web", metadata={"annotations": {"note": "1"}})
    pause()
    return cluster.proxy.requests.total() > before


def endpointslice_foreign_placeholder(cluster: Cluster) -> bool:
    cluster.start("endpointslice,garbagecollector")
    cluster.create("Service", "web", SERVICE)
    pause()
    cluster.delete("Service", "web", "Orphan" if cluster.has_trigger else "Background")
    wait_for(lambda: not cluster.get("Service", "web"))
    cluster.create("Service", "web", SERVICE)
    return stays(
        lambda: not any("ownerReferences" in e["metadata"] for e in cluster.objects(SLICE))
    )


def endpointslice_keeps_ended_pod(cluster: Cluster) -> bool:
    cluster.add_node("n1")
    _add_ready_pod(cluster, "a")
    cluster.create("Service", "web", SERVICE)
    cluster.start("endpointslice")
    unready = {"conditions": [{"type": "Ready", "status": "False"}]}
    if cluster.has_trigger:
        cluster.patch("Pod", "a", status=unready)
    pause()
    cluster.patch("Pod", "a", status=unready | {"phase": "Succeeded"})
    return stays(lambda: any(each["endpoints"] for each in cluster.objects(SLICE)))


def node_taint_update_not_retried(cluster: Cluster) -> bool:
    cluster.add_node("n1")
    cluster.patch("Node", "n1", status={"conditions": [{"type": "Ready", "status": "True"}]})
    cluster.patch("Node", "n1", spec={"unschedulable": True})
    cluster.start("nodelifecycle")
    wait_for(lambda: cluster.get("Node", "n1")["spec"].get("taints"))
    pause()
    cluster.fail_next("change Node")
    cluster.patch("Node", "n1", spec={"unschedulable": False})
    return stays(lambda: cluster.get("Node", "n1")["spec"].get("taints"))


def gc_misses_replaced_owner(cluster: Cluster) -> bool:
    cluster.create("ConfigMap", "b", **_owned_by(cluster.create("ConfigMap", "a")))
    cluster.start("garbagecollector")
    with cluster.lagging_watch("ConfigMap", is_broken=True):
        cluster.delete("ConfigMap", "a")
        cluster.create("ConfigMap", "a")
    return stays(lambda: cluster.get("ConfigMap", "b"))


def gc_waits_for_replaced_dependent(cluster: Cluster) -> bool:
    owner = _owned_by(cluster.create("ConfigMap", "a"))
    cluster.create("ConfigMap", "b", finalizers=["example.com/hold"], **owner)
    cluster.start("garbagecollector")
    cluster.delete("ConfigMap", "a", "Foreground")
    wait_for(lambda: "deletionTimestamp" in cluster.get("ConfigMap", "b")["metadata"])
    pause()
    with cluster.lagging_watch("ConfigMap", is_broken=True):
        cluster.patch("ConfigMap", "b", metadata={"finalizers": None})
        cluster.create("ConfigMap", "b")
    return stays(lambda: cluster.get("ConfigMap", "a"))


def gc_retried_delete_race(cluster: Cluster) -> bool:
    cluster.start("garbagecollector")
    cluster.create("ConfigMap", "b", **_owned_by(cluster.create("ConfigMap", "a")))
    adoption = _owned_by(cluster.create("ConfigMap", "d"))
    edits = [{"labels": WEB}, adoption] if cluster.has_trigger else [adoption]
    for nth in range(len(edits)):
        cluster.before(
            "delete ConfigMap",
            lambda: cluster.patch("ConfigMap", "b", metadata=edits.pop(0)),
            nth + 1,
        )
    pause()
    cluster.delete("ConfigMap", "a")
    wait_for(lambda: not edits)
    pause()
    return not cluster.get("ConfigMap", "b")


CASES = (
    rs_scale_down_divides_by_zero,
    unmet_expectations_stall,
    deploy_stale_desired_replicas,
    ds_surge_timer_lost,
    ds_deletion_observed_twice,
    ds_surge_skips_failure_backoff,
    recreated_owner_inherits_expectations,
    job_backoff_reports_no_active,
    job_recreated_keeps_finalizers,
    job_late_pod_keeps_finalizer,
    cronjob_lookup_empty_namespace,
    pdb_counts_relabelled_pod,
    pdb_overlap_stale_status,
    endpointslice_relabelled_stall,
    endpointslice_churn_without_ports,
    endpointslice_foreign_placeholder,
    endpointslice_keeps_ended_pod,
    node_taint_update_not_retried,
    gc_misses_replaced_owner,
    gc_waits_for_replaced_dependent,
    gc_retried_delete_race,
)
