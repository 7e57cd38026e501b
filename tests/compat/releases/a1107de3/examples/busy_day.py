"""A day of deploys, with a drain and the loss of a node, while requests to every Service succeed.

    SERVICES=500 pytest busy_day.py::test_day

The second test is the same day, but one Service has no preStop hook. It fails.
"""

import os

import pytest

from wavetank import requests_succeed

SERVICES = int(os.environ.get("SERVICES", "5"))
DEPLOYS = int(os.environ.get("DEPLOYS", "250"))
DURATIONS = {"startup": 10, "endpoints": 2}
DAY = 24 * 3600


def test_day(play_day):
    play_day(fleet(SERVICES))


def test_day_without_one_hook(play_day):
    play_day(fleet(SERVICES, without_hook="app1"))


@pytest.fixture
def play_day(tank_simulation, tmp_path, capsys):
    def play(manifests):
        (tmp_path / "fleet.yaml").write_text(manifests)
        cluster = tank_simulation(tmp_path / "fleet.yaml", durations=DURATIONS)
        cluster.claim(requests_succeed("*"))
        midnight = cluster.state.clock

        for deploy in range(1, DEPLOYS + 1):
            name = f"app{deploy % SERVICES}"
            assert cluster.kubectl.set_image(name, f"{name}:v{deploy + 1}")
            assert cluster.kubectl.rollout_status(name)
            if deploy == DEPLOYS // 3 + 1:
                assert cluster.kubectl.drain("n1")
                assert cluster.run_until(lambda state: not state.pods_on_node("n1"), within=900)
                assert cluster.kubectl.uncordon("n1")
            if deploy == 2 * DEPLOYS // 3 + 1:
                with cluster.unchecked():  # its pods get requests until the node is NotReady
                    assert cluster.inject("crash_node", "n2")
                    cluster.run_for(90)
            cluster.run_for(max(midnight + deploy * DAY // DEPLOYS - cluster.state.clock, 0))
            if deploy % 10 == 0 or deploy == DEPLOYS:
                with capsys.disabled():
                    print(f"{deploy} of {DEPLOYS} deploys", flush=True)

    return play


def fleet(services, without_hook=None):
    """Return the manifests of that many Services, with a node for every five."""
    nodes = range(max(3, services // 5))
    documents = [NODE.format(name=f"n{n + 1}", zone="abc"[n % 3]) for n in nodes]
    for name in (f"app{n}" for n in range(services)):
        documents.append(APP.format(name=name) + ("" if name == without_hook else HOOK))
    return "---\n".join(documents)


NODE = """\
apiVersion: v1
kind: Node
metadata:
  name: {name}
  labels: {{kubernetes.io/hostname: {name}, topology.kubernetes.io/zone: zone-{zone}}}
status:
  allocatable: {{cpu: "8", memory: 32Gi, pods: "110"}}
"""

APP = """\
apiVersion: v1
kind: Service
metadata: {{name: {name}}}
spec: {{selector: {{app: {name}}}, ports: [{{port: 8080}}]}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{name: {name}}}
spec: {{maxUnavailable: 1, selector: {{matchLabels: {{app: {name}}}}}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}}}
spec:
  replicas: 3
  selector: {{matchLabels: {{app: {name}}}}}
  template:
    metadata: {{labels: {{app: {name}}}}}
    spec:
      containers:
      - name: main
        image: {name}:v1
        readinessProbe: {{tcpSocket: {{port: 8080}}}}
        resources: {{requests: {{cpu: 100m, memory: 128Mi}}}}
"""

HOOK = """\
        lifecycle: {preStop: {sleep: {seconds: 5}}}
"""
