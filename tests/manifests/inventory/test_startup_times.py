"""Start-up times are read from the conditions and container statuses of dumped pods."""

import pytest

from wavetank.manifests.inventory.startup_times import observed_startups
from wavetank.model.api.object_codec import decode_object
from wavetank.model.api.times import format_time

START = 1_700_000_000
TCP = {"tcpSocket": {"port": 80}}
PROBE = {"readinessProbe": TCP}
SLOW = {"startupProbe": TCP | {"failureThreshold": 100}}


def dumped_pod(name, ready, containers, containers_ready=None):
    times = {"Ready": ready, "ContainersReady": containers_ready or ready}
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web-5d", "uid": "u"}
    meta = {"name": name, "namespace": "shop", "uid": name, "labels": {"pod-template-hash": "5d"}}
    running = {"ready": True, "restartCount": 0, "imageID": ""}
    running["state"] = {"running": {"startedAt": format_time(START)}}
    status = {
        "phase": "Running",
        "conditions": [
            {"type": kind, "status": "True", "lastTransitionTime": format_time(START + seconds)}
            for kind, seconds in times.items()
        ],
        "containerStatuses": [
            {"name": each["name"], "image": each["image"], **running} for each in containers
        ],
    }
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": meta | {"ownerReferences": [owner | {"controller": True}]},
        "spec": {"containers": containers},
        "status": status,
    }


def pod(name, ready, containers_ready=None, probes=PROBE, proxy=None):
    containers = [{"name": "web", "image": "web:1", **probes}]
    if proxy is not None:
        containers.append({"name": "proxy", "image": "proxy:1", **proxy})
    return decode_object(dumped_pod(name, ready, containers, containers_ready))


def pod_name(value):
    return getattr(getattr(value, "metadata", None), "name", "")


def test_the_slowest_pod_of_a_deployment_counts():
    observed = observed_startups([pod("a", 12), pod("b", 40), pod("flapped", 86_400)])
    assert {key: each.seconds for key, each in observed.items()} == {"shop/web": 40}


@pytest.mark.parametrize(
    ("given", "seconds"),
    [
        (pod("node-was-not-ready", 86_400, containers_ready=9), 9),
        (pod("readiness-gate", 200, containers_ready=40), 40),
        (pod("slow-startup-probe", 900, probes=SLOW), 900),
        (pod("no-probe", 1, probes={}), None),
        (pod("restarted-after-ready", -50), None),
    ],
    ids=pod_name,
)
def test_only_plausible_times_count(given, seconds):
    expected = [] if seconds is None else [seconds]
    assert [each.seconds for each in observed_startups([given]).values()] == expected


def readiness(**timing):
    return {"readinessProbe": TCP | timing}


def liveness(**timing):
    return {"livenessProbe": TCP | timing}


HOOK = {"lifecycle": {"postStart": {"sleep": {"seconds": 85}}}}


@pytest.mark.parametrize(
    ("given", "measured"),
    [
        (pod("first-probe", 90, probes=readiness(initialDelaySeconds=85)), {}),
        (pod("long-period", 90, probes=readiness(periodSeconds=90)), {}),
        (pod("post-start", 90, probes=PROBE | HOOK), {}),
        (pod("delay-of-another", 90, proxy=readiness(initialDelaySeconds=85)), {}),
        (pod("alive-much-earlier", 90, probes=PROBE | liveness()), {}),
        (pod("failed-after-the-delay", 90, probes=readiness(initialDelaySeconds=30)), {"web": 90}),
        (pod("three-successes", 90, probes=readiness(successThreshold=3)), {"web": 70}),
        (pod("survived", 90, probes=PROBE | liveness(initialDelaySeconds=65)), {"web": 85}),
        (pod("unprobed-proxy", 90, proxy=liveness()), {"web": 90}),
        (pod("quick-proxy", 90, proxy=PROBE | liveness()), {"web": 90}),
        (pod("either", 90, proxy=PROBE), {"web": 90, "proxy": 90}),
    ],
    ids=pod_name,
)
def test_a_start_up_is_measured_only_if_a_probe_has_failed_during_it(given, measured):
    assert dict(observed_startups([given])["shop/web"].measured) == measured
