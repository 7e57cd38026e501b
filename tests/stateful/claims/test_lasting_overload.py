"""An overloaded pod has no good second."""

import pytest

from wavetank.stateful import requests_succeed

pytestmark = pytest.mark.slow

WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: web
          image: web:1
          resources: {limits: {cpu: 500m}}
          readinessProbe: {httpGet: {port: 8080}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
"""


@pytest.fixture
def start(tank_simulation, tmp_path):
    (tmp_path / "web.yaml").write_text(WEB)
    return lambda lag=1: tank_simulation(
        tmp_path / "web.yaml", cpu_load={"web": "400m"}, durations={"endpoints": lag}
    )


def test_requests_fail_from_the_first_moment_to_the_last(start):
    cluster = start()
    assert not cluster.state.failing_requests("web")
    cluster.kubectl.set_load("web", cpu="10")
    assert cluster.state.failing_requests("web")
    cluster.kubectl.set_load("web", cpu="400m")
    assert not cluster.state.failing_requests("web")
    cluster.run_for(1)


@pytest.mark.parametrize(("target", "lag"), [("web", 0), ("web", 3), ("*", 3)])
def test_pods_that_flap_are_one_outage(start, target, lag):
    cluster = start(lag)
    cluster.claim(requests_succeed(target, within=60))
    cluster.kubectl.set_load("web", cpu="10")
    cluster.run_for(60)
    with pytest.raises(AssertionError, match="false for 61 s"):
        cluster.run_for(1)


def overload_twice(cluster, pause):
    cluster.claim(requests_succeed("web", within=5))
    for load, seconds in (("10", 4), ("400m", pause), ("10", 4), ("400m", 1)):
        cluster.kubectl.set_load("web", cpu=load)
        cluster.run_for(seconds)


@pytest.mark.costly
def test_only_a_relief_that_lasts_restarts_the_deadline(start):
    overload_twice(start(), pause=1)
    with pytest.raises(AssertionError, match="the limit is 5 s"):
        overload_twice(start(), pause=0)
