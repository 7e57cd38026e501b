"""Probes."""

from tests.conformance_list.objects import (
    IMAGE,
    container,
    pod,
)
from wavetank import Behaviour

WEB = "Pod/web"
RESTARTS = "status.containerStatuses.0.restartCount"
HTTP = {"httpGet": {"path": "/healthz", "port": 8080}}
HEALTHY = Behaviour(ports=(8080,))
HANGING = Behaviour(ports=(8080,), hangs_after=10)


def start_with_liveness_probe(start, behaviour, handler):
    cluster = start(behaviours={IMAGE: behaviour})
    cluster.apply(
        pod(
            "web",
            container(livenessProbe={"initialDelaySeconds": 15, "failureThreshold": 1, **handler}),
        )
    )
    return cluster


def assert_never_restarts(cluster):
    cluster.run_for(240)
    assert cluster.get(WEB)["status.phase"] == "Running"
    assert cluster.get(WEB)[RESTARTS] == 0


def test_304_pod_liveness_probe_using_http_endpoint_no_restart(start):
    """A container that passes its HTTP liveness probe keeps running."""
    assert_never_restarts(start_with_liveness_probe(start, HEALTHY, HTTP))


def test_305_pod_liveness_probe_using_grpc_call_success(start):
    """A container that passes its gRPC liveness probe keeps running."""
    assert_never_restarts(start_with_liveness_probe(start, HEALTHY, {"grpc": {"port": 8080}}))


def test_307_pod_liveness_probe_using_tcp_socket_no_restart(start):
    """A TCP liveness probe passes while the port is open, although HTTP fails."""
    assert_never_restarts(start_with_liveness_probe(start, HANGING, {"tcpSocket": {"port": 8080}}))


def test_308_pod_liveness_probe_using_http_endpoint_restart(start):
    """A container that fails its HTTP liveness probe restarts."""
    cluster = start_with_liveness_probe(start, HANGING, HTTP)
    cluster.run_for(14)
    assert cluster.get(WEB)[RESTARTS] == 0
    cluster.wait_for(WEB, RESTARTS, 1)


def test_311_pod_liveness_probe_using_http_endpoint_multiple_restarts_slow(start):
    """Each failure of the liveness probe adds one to the restart count."""
    cluster = start_with_liveness_probe(start, HANGING, HTTP)
    cluster.wait_for(WEB, RESTARTS, 0)
    for count in range(1, 6):
        before = cluster.get(WEB)[RESTARTS]
        cluster.wait(lambda _, before=before: cluster.get(WEB)[RESTARTS] != before, within=240)
        assert cluster.get(WEB)[RESTARTS] == count


def test_312_pod_readiness_probe_with_initial_delay(cluster):
    """A pod is not ready before the initial delay of its readiness probe."""
    cluster.apply(pod("web", container(readinessProbe={"initialDelaySeconds": 20, **HTTP})))
    cluster.wait_for(WEB, "status.phase", "Running")
    assert not cluster.run_until(lambda: cluster.ready_pods(), within=19)
    [ready] = cluster.wait_for_ready(1)
    assert ready[RESTARTS] == 0


def test_313_pod_readiness_probe_failure(start):
    """A pod whose readiness probe always fails is never ready, and does not restart."""
    cluster = start(behaviours={IMAGE: HEALTHY})
    cluster.apply(pod("web", container(readinessProbe={"httpGet": {"port": 81}})))
    assert not cluster.run_until(lambda: cluster.ready_pods(), within=60)
    assert cluster.get(WEB)[RESTARTS] == 0


def pod_with_liveness(**handler):
    probe = {"initialDelaySeconds": 15, "timeoutSeconds": 5, "failureThreshold": 1, **handler}
    return pod("a", container(livenessProbe=probe))


def test_306_liveness_exec_no_restart(cluster):
    """A container whose liveness command succeeds is not restarted."""
    cluster.apply(pod_with_liveness(exec={"command": ["check"]}))
    cluster.wait_for_ready(1)
    cluster.run_for(240)
    assert cluster.get("Pod/a")["status.containerStatuses.0.restartCount"] == 0


def test_309_liveness_grpc_restart(start):
    """A gRPC liveness probe of the wrong port restarts the container."""
    cluster = start(behaviours={IMAGE: Behaviour(ports=(5000,))})
    cluster.apply(pod_with_liveness(grpc={"port": 5001}))
    cluster.wait_for("Pod/a", "status.containerStatuses.0.restartCount", 1, within=240)


def test_310_liveness_exec_restart(start):
    """A container is restarted once its liveness command fails."""
    cluster = start(behaviours={IMAGE: Behaviour(hangs_after=10)})
    cluster.apply(pod_with_liveness(exec={"command": ["check"]}))
    cluster.wait_for("Pod/a", "status.containerStatuses.0.restartCount", 1, within=240)
