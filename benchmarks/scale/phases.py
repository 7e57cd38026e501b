"""The plain tests that the benchmark times. They use only what 0.8.0 has too."""

import json
import os
import time
from contextlib import contextmanager
from pathlib import Path

import pytest

MANIFESTS = "fleet.yaml"
LOG = "figures.jsonl"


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


def test_idle_day(cluster):
    roll_out(cluster, 0)
    with timed("idle day"):
        cluster.run_for(24 * 3600)


@pytest.mark.parametrize("_number", range(8))
def test_start(cluster, _number):
    assert len(cluster.state.ready_pods("app0")) == 3
