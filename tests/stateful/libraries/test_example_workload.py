"""A library must not see the example workload, unless the test has asked for it."""

from contextlib import suppress

import pytest

from tests.stateful.concurrency.machines import once, summary_of
from tests.stateful.libraries.machines import CONFIG_MAPS, Kube, open_response
from wavetank import ControlPlaneConfig, KubeConfig
from wavetank.core.errors import BadInput

pytestmark = pytest.mark.costly

CORE = "/api/v1/namespaces/default"
APPS = "/apis/apps/v1/namespaces/default"
SERVICE = {"metadata": {"name": "web"}, "spec": {"ports": [{"port": 80}]}}


class Unstated(Kube):
    config = None


@pytest.mark.parametrize(
    ("method", "path", "body", "seen"),
    [
        ("GET", f"{CORE}/pods", None, "Pod default/web-"),
        ("GET", "/apis/apps/v1/replicasets", None, "ReplicaSet default/web-"),
        ("GET", f"{APPS}/deployments?fieldSelector=metadata.name%3Dweb", None, "Deployment"),
        ("GET", f"{CORE}/endpoints/web", None, "Endpoints default/web"),
        ("PATCH", f"{APPS}/deployments/web/scale", {"spec": {"replicas": 1}}, "Deployment"),
        ("POST", f"{CORE}/services", SERVICE, "Service default/web"),
        ("DELETE", f"{CORE}/pods", None, "Pod default/web-"),
        ("GET", f"{CORE}/pods?watch=true&timeoutSeconds=1", None, "Pod default/web-"),
    ],
)
def test_a_request_that_sees_it_is_an_error_that_cannot_be_caught(method, path, body, seen):
    def go(self):
        with suppress(Exception), open_response(self.api_url, method, path, body) as response:
            response.read()

    advice = r"set config = KubeConfig\(objects=\(\)\), and to keep it, config = KubeConfig\(\)"
    with pytest.raises(BadInput, match=rf"py:\d+: a client library sees {seen}.*{advice}"):
        once(go, Unstated)


def test_a_search_ends_with_the_error_and_advises_the_class_of_its_model():
    class Replicated(Unstated):
        control_plane = ControlPlaneConfig(hosts=3)

    with pytest.raises(BadInput, match=r"config = FullConfig\(kube=KubeConfig\(objects=\(\)\)\)"):
        summary_of(lambda self: self.send("GET", f"{CORE}/pods"), Replicated)


def test_other_objects_are_no_error_even_with_its_name():
    def go(self):
        assert self.send("POST", CONFIG_MAPS, {"metadata": {"name": "web"}})[0] == 201
        assert self.send("GET", f"{CORE}/pods?labelSelector=app%3Dother")[1]["items"] == []
        assert self.send("GET", "/api/v1/nodes")[0] == 200
        assert self.kubectl.delete("service/web")
        assert self.send("POST", f"{CORE}/services", SERVICE)[0] == 201
        return self.send("GET", f"{CORE}/services/web")[0]

    assert once(go, Unstated) == 200


@pytest.mark.parametrize(("stated", "pods"), [(KubeConfig(), 3), (KubeConfig(objects=()), 0)])
def test_config_keeps_or_removes_it(stated, pods):
    class Stated(Kube):
        config = stated

    assert len(once(lambda self: self.send("GET", f"{CORE}/pods")[1]["items"], Stated)) == pods
