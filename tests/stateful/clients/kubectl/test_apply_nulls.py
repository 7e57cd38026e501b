"""A null in an applied manifest deletes the field, whoever has set it."""

import pytest

from tests.stateful.traffic_apps import app, write


def documents():
    deployment, service = app(replicas=None, sleep=0, clusterIP=None)
    deployment["metadata"] |= {"creationTimestamp": None, "annotations": None, "namespace": None}
    deployment["spec"]["template"]["metadata"]["annotations"] = None
    deployment["status"] = None
    return [deployment, service]


@pytest.fixture
def cluster(tank_simulation, tmp_path):
    return tank_simulation(write(tmp_path, documents()))


@pytest.mark.slow
def test_null_replicas_return_to_the_default(cluster):
    cluster.kubectl.scale("web", 4)
    assert cluster.kubectl.apply(documents()[0])
    assert cluster.state.get("Deployment", "web").spec.replicas == 1


def test_null_annotations_remove_those_of_a_restart(cluster):
    cluster.kubectl.rollout_restart("web")
    assert cluster.kubectl.apply(documents()[0])
    assert not cluster.state.get("Deployment", "web").spec.template.annotations


def test_nulls_for_unset_fields_change_nothing(cluster):
    before = cluster.state.get("Deployment", "web").metadata
    for each in documents():
        cluster.kubectl.apply(each)
    after = cluster.state.get("Deployment", "web").metadata
    assert after.uid == before.uid and after.namespace == "default"
    assert after.creation_timestamp == before.creation_timestamp
    assert len(cluster.state.objects("ReplicaSet")) == 1


def test_a_null_removes_the_default_of_another_strategy(cluster):
    deployment = documents()[0]
    deployment["spec"]["strategy"] = {"type": "Recreate", "rollingUpdate": None}
    assert cluster.kubectl.apply(deployment)
    assert cluster.state.get("Deployment", "web").spec.strategy.type == "Recreate"
