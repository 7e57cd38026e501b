"""The plain tests that the benchmark times. They use only what earlier releases have too."""

import json
import os
import time
from contextlib import contextmanager
from pathlib import Path

import pytest

import wavetank

MANIFESTS = "fleet.yaml"
LOG = "figures.jsonl"
SECONDS_PER_DEPLOY = 24 * 3600 // 250


@contextmanager
def timed(phase, count=1):
    began = time.process_time()
    yield
    with Path(LOG).open("a") as log:
        print(json.dumps({f"{phase} (s)": (time.process_time() - began) / count}), file=log)


@pytest.fixture
def cluster(tank_simulation):
    with timed("start"):
        return tank_simulation(MANIFESTS, **json.loads(os.environ["OPTIONS"]))


def roll_out(cluster, number):
    """Go on until a Deployment has three ready pods with a new image, and no other pod."""
    name = f"app{number % int(os.environ['SERVICES'])}"
    image = f"{name}:v{number + 2}"
    assert cluster.kubectl.set_image(name, image)
    assert cluster.kubectl.rollout_status(name)
    assert cluster.run_until(lambda state: len(state.pods_of(name)) == 3, within=300)
    assert [pod.spec.containers[0].image for pod in cluster.state.ready_pods(name)] == [image] * 3


def test_rollouts(cluster):
    count = int(os.environ["DEPLOYS"])
    with timed("rollout", count):
        for number in range(count):
            roll_out(cluster, number)


def deploy_and_idle(cluster, number):
    """Play one of the 250 parts of the example's day."""
    end = cluster.state.clock + SECONDS_PER_DEPLOY
    name = f"app{number % int(os.environ['SERVICES'])}"
    assert cluster.kubectl.set_image(name, f"{name}:v{number + 2}")
    assert cluster.kubectl.rollout_status(name)
    cluster.run_for(max(end - cluster.state.clock, 0))


def test_deploys(cluster):
    count = int(os.environ["DEPLOYS"])
    with timed("claim and first deploy"):  # it fills caches, which a day does only once
        cluster.claim(wavetank.requests_succeed("*"))
        deploy_and_idle(cluster, 0)
    with timed("deploy before the loss", count):
        for number in range(count):
            deploy_and_idle(cluster, 1 + number)
    with timed("loss of a node"):
        with cluster.unchecked():
            assert cluster.inject("crash_node", "n2")
            cluster.run_for(90)
        cluster.run_for(SECONDS_PER_DEPLOY)  # its pods are evicted and replaced
    with timed("deploy after the loss", count):
        for number in range(count):
            deploy_and_idle(cluster, 1 + count + number)


def test_idle_day(cluster):
    roll_out(cluster, 0)
    with timed("idle day"):
        cluster.run_for(24 * 3600)


@pytest.mark.parametrize("_number", range(8))
def test_start(cluster, _number):
    assert len(cluster.state.ready_pods("app0")) == 3
