"""In-place resize in a served cluster, with every invariant checked."""

import json

import pytest

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.model.api.meta import condition
from wavetank.model.cluster.clients import Call
from wavetank.model.scheduler.snapshot import pod_requests
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.session import Session

SPACE = "/api/v1/namespaces/default"


class Cluster:
    """Pods on node n1, which has 2 CPUs."""

    def __init__(self):
        self.session = Session(empty_cluster_config())

    def call(self, verb, path, body, **more):
        self.session.call(Call("test", verb, SPACE + path, body=json.dumps(body), **more))
        self.session.settle()
        self.session.pass_time(10)
        self.session.settle()

    def create(self, name, cpu):
        container = {"name": "c", "image": "c:1", "resources": {"requests": {"cpu": cpu}}}
        spec = {"containers": [container], "nodeSelector": {"kubernetes.io/hostname": "n1"}}
        self.call("POST", "/pods", {"metadata": {"name": name}, "spec": spec})

    def resize(self, name, cpu):
        patch = [
            {"op": "replace", "path": "/spec/containers/0/resources/requests/cpu", "value": cpu}
        ]
        self.call(
            "PATCH", f"/pods/{name}/resize", patch, content_type="application/json-patch+json"
        )

    def pod(self, name):
        return self.session.run.state.object("Pod", f"default/{name}")

    def state(self, name):
        """The pending reason, the allocated CPU, and the millicores that the scheduler counts."""
        pod = self.pod(name)
        pending = condition(pod.status.conditions, "PodResizePending")
        allocated = pod.status.container_statuses[0].rest["allocatedResources"]["cpu"]
        reason = None if pending is None else pending.reason
        return reason, allocated, pod_requests(pod)["cpu"]

    @property
    def violations(self):
        self.session.rest()
        return [each.trace.evidence for each in self.session.broken]


@pytest.fixture
def cluster():
    cluster = Cluster()
    yield cluster
    assert not cluster.violations


@pytest.mark.costly
def test_an_infeasible_resize_holds_no_capacity(cluster):
    cluster.create("a", "500m")
    cluster.resize("a", "1000")
    assert cluster.state("a") == ("Infeasible", "500m", 500)
    cluster.create("b", "1500m")
    assert cluster.pod("b").status.ready


@pytest.mark.slow
def test_a_deferred_resize_completes_when_capacity_is_freed(cluster):
    cluster.create("a", "500m")
    cluster.create("b", "1")
    cluster.resize("a", "1500m")
    assert cluster.state("a") == ("Deferred", "500m", 1500)
    cluster.resize("b", "200m")
    assert cluster.state("b") == (None, "200m", 200)
    assert cluster.state("a") == (None, "1500m", 1500)


@pytest.mark.slow
def test_quota_usage_follows_the_effective_size_of_a_resized_pod(cluster):
    quota = {"metadata": {"name": "q"}, "spec": {"hard": {"requests.cpu": "10"}}}
    cluster.call("POST", "/resourcequotas", quota)
    cluster.create("a", "1")
    for desired, charged in (("300m", "300m"), ("5", "300m")):
        cluster.resize("a", desired)
        status = cluster.session.run.state.object("ResourceQuota", "default/q").status
        assert status.rest["used"]["requests.cpu"] == charged


def test_the_invariant_detects_a_wrong_reason():
    edit = SourceEdit("wavetank.model.kubelet.resize", "attempt_resize", "=INFEASIBLE", "=DEFERRED")
    with apply_edits([edit]):
        cluster = Cluster()
        cluster.create("a", "500m")
        cluster.resize("a", "3")
        assert "its resize is 'Deferred', not Infeasible" in cluster.violations[0][0]
