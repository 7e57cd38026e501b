"""The public strategies compose, yield valid clusters and shrink to the simplest one."""

import pytest
from hypothesis import HealthCheck, Phase, find, given, settings
from hypothesis.errors import InvalidArgument

from wavetank import strategies
from wavetank.model.assembled.kube import KUBE

FEW = settings(
    max_examples=15, deadline=None, database=None, suppress_health_check=list(HealthCheck)
)
SEARCH = settings(FEW, max_examples=300, derandomize=True, phases=[Phase.generate, Phase.shrink])


@pytest.mark.costly
def test_the_simplest_cluster_is_one_replica_on_one_node():
    config = find(strategies.clusters(), lambda config: True, settings=SEARCH)
    assert [(each.kind, each.spec.replicas) for each in config.objects] == [("Deployment", 1)]
    assert (len(config.nodes), config.edits, config.api_servers) == (1, (), 1)


@pytest.mark.costly
def test_a_cluster_shrinks_to_what_the_property_needs():
    def is_paused(config):
        return any(each.kind == "Deployment" and each.spec.paused for each in config.objects)

    config = find(strategies.clusters("deployment"), is_paused, settings=SEARCH)
    assert (len(config.objects), len(config.nodes), config.edits) == (1, 1, ())


@pytest.mark.slow
@FEW
@given(
    strategies.clusters(
        workloads=strategies.workloads("StatefulSet", "Job"),
        nodes=strategies.nodes(max_count=2),
        policies=strategies.policies(),
        storage=strategies.storage(),
        api_servers=strategies.api_servers(),
    )
)
def test_parts_compose(config):
    plane = KUBE.start(config)
    assert 1 <= len(plane.nodes) <= 2
    assert plane.objects("StorageClass")
    assert plane.objects("StatefulSet") or plane.objects("Job")
    assert {"statefulset-controller", "job-controller"} & set(plane.names)


@pytest.mark.slow
@FEW
@given(strategies.clusters(workloads=strategies.pods("db", {"app": "db"}).map(lambda pod: [pod])))
def test_a_pod_is_a_workload(config):
    assert [pod.metadata.name for pod in KUBE.start(config).objects("Pod")] == ["db"]


@pytest.mark.parametrize(
    ("make", "message"),
    [
        (lambda: strategies.clusters("premption"), "did you mean 'preemption'"),
        (lambda: strategies.workloads("deployment"), "choose from: Deployment, "),
        (lambda: strategies.clusters("job", nodes=strategies.nodes()), "either subjects or"),
        (lambda: strategies.nodes(0), "at least 1"),
    ],
)
def test_bad_arguments_are_explained(make, message):
    with pytest.raises(InvalidArgument, match=message):
        make()
