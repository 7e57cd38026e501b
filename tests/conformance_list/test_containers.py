"""Containers."""

from itertools import pairwise

from tests.conformance_list.objects import (
    IMAGE,
    container,
    pod,
)
from tests.conformance_list.results import warns
from wavetank import Behaviour

WEB = "Pod/web"
MAIN = "status.containerStatuses.0"
SUCCEEDS = {IMAGE: Behaviour(ends_after=2)}
FAILS = {"fail:v1": Behaviour(ends_after=1, exit_code=1)}


def test_252_container_runtime_restart_policy_pod_phases(start):
    """A container that fails and then succeeds restarts as its pod's policy says."""
    cluster = start(behaviours={IMAGE: Behaviour(ends_after=15)})  # all three must run at once
    for policy in ("Always", "OnFailure", "Never"):
        cluster.apply(pod(policy.lower(), restartPolicy=policy))
    for each in cluster.wait_for_ready(3):
        assert cluster.inject("container_crashes", f"default/{each.name}")
    cluster.wait_for("Pod/always", f"{MAIN}.restartCount", 2)
    results = {
        each.name: (each["status.phase"], each[f"{MAIN}.restartCount"], *each[f"{MAIN}.state"])
        for each in cluster.list("Pod")
    }
    assert results == {
        "always": ("Running", 2, "running"),
        "onfailure": ("Succeeded", 1, "terminated"),
        "never": ("Failed", 0, "terminated"),
    }
    assert [each.name for each in cluster.wait_for_ready(1)] == ["always"]


def test_267_init_container_starts_app_restartnever_pod(start):
    """Init containers run in order before the main one, and the pod succeeds."""
    cluster = start(behaviours=SUCCEEDS)
    cluster.apply(
        pod("web", initContainers=[container("first"), container("second")], restartPolicy="Never")
    )
    cluster.wait_for(WEB, "status.phase", "Succeeded")
    found = cluster.get(WEB)
    assert found.is_true("Initialized")
    assert [each["ready"] for each in found["status.initContainerStatuses"]] == [True, True]
    runs = [
        each["state"]["terminated"]
        for each in (*found["status.initContainerStatuses"], found[MAIN])
    ]
    assert all(earlier["finishedAt"] <= later["startedAt"] for earlier, later in pairwise(runs))


def assert_not_initialized(found, incomplete):
    assert found[f"{MAIN}.state.waiting.reason"] == "PodInitializing"
    initialized = found.condition("Initialized")
    assert initialized["status"] == "False"
    assert initialized["reason"] == "ContainersNotInitialized"
    assert initialized["message"].endswith(incomplete)


def test_268_init_container_fails_stops_app_restartnever_pod(start):
    """With `Never`, a failed init container fails the pod."""
    cluster = start(behaviours=SUCCEEDS | FAILS)
    cluster.apply(
        pod(
            "web",
            initContainers=[container("first"), container("second", "fail:v1")],
            restartPolicy="Never",
        )
    )
    cluster.wait_for(WEB, "status.phase", "Failed")
    assert_not_initialized(cluster.get(WEB), "[second]")


def test_269_init_container_fails_stops_app_restartalways_pod(start):
    """With `Always`, a failing init container restarts, and nothing after it starts."""
    cluster = start(behaviours=FAILS)
    cluster.apply(pod("web", initContainers=[container("first", "fail:v1"), container("second")]))
    cluster.wait_for(WEB, "status.initContainerStatuses.0.restartCount", 3, within=120)
    found = cluster.get(WEB)
    assert found["status.phase"] == "Pending"
    assert found["status.initContainerStatuses.0.lastState.terminated.exitCode"] == 1
    assert found["status.initContainerStatuses.1.state.waiting.reason"] == "PodInitializing"
    assert_not_initialized(found, "[first second]")


def test_271_kubelet_failed_pod_delete(start):
    """A pod whose container has failed can be deleted."""
    cluster = start(behaviours=FAILS)
    cluster.apply(pod("web", container(image="fail:v1"), restartPolicy="Never"))
    cluster.wait_for(WEB, "status.phase", "Failed")
    cluster.delete(WEB)
    cluster.wait(lambda: not cluster.get(WEB))


def test_272_kubelet_failed_pod_terminated_reason(start):
    """A failed container reports a reason and its exit code."""
    cluster = start(behaviours=FAILS)
    cluster.apply(pod("web", container(image="fail:v1"), restartPolicy="Never"))
    cluster.wait_for(WEB, f"{MAIN}.state.terminated.reason", "Error")
    assert cluster.get(WEB)[f"{MAIN}.state.terminated.exitCode"] == 1


def test_336_volumesubpathenvexpansion_subpath_with_absolute_path(cluster):
    """A container does not start if its `subPathExpr` expands to an absolute path."""
    mount = {"name": "data", "mountPath": "/data", "subPathExpr": "$(FOLDER)"}
    main = container(env=[{"name": "FOLDER", "value": "/logs"}], volumeMounts=[mount])
    cluster.apply(pod("web", main, volumes=[{"name": "data", "emptyDir": {}}]))
    cluster.wait_for(WEB, f"{MAIN}.state.waiting.reason", "CreateContainerConfigError")


@warns("ephemeralContainers")
def test_263_ephemeral_containers_update(cluster):
    """An ephemeral container runs once it is added, and a second can follow.

    Ephemeral containers are stored, but do not run.
    """
    cluster.apply(pod("a"))
    cluster.wait_for_ready(1)
    for count, name in enumerate(("debug", "trace"), 1):
        cluster.patch(
            "Pod/a",
            {"spec": {"ephemeralContainers": [container(name)]}},
            subresource="ephemeralcontainers",
        )
        cluster.run_for(10)
        assert len(cluster.get("Pod/a")["spec.ephemeralContainers"]) == count
        assert "running" in (
            cluster.get("Pod/a")["status.ephemeralContainerStatuses.0.state"] or {}
        )


def test_266_init_containers_restart_always(cluster):
    """With Always, init containers complete once, and then the pod runs."""
    cluster.apply(pod("a", initContainers=[container("first"), container("second")]))
    [running] = cluster.wait_for_ready(1)
    assert running["status.phase"] == "Running"
    assert running.is_true("Initialized")
    statuses = running["status.initContainerStatuses"]
    assert [(s["ready"], s["state"]["terminated"]["exitCode"]) for s in statuses] == [(True, 0)] * 2


def test_337_subpath_expansion_with_backsteps(cluster):
    """A container does not start if its `subPathExpr` expands to `..`."""
    mount = {"name": "data", "mountPath": "/data", "subPathExpr": "$(FOLDER)"}
    main = container(env=[{"name": "FOLDER", "value": ".."}], volumeMounts=[mount])
    cluster.apply(pod("a", main, volumes=[{"name": "data", "emptyDir": {}}], restartPolicy="Never"))
    cluster.wait_for(
        "Pod/a", "status.containerStatuses.0.state.waiting.reason", "CreateContainerConfigError"
    )
