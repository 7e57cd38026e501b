"""An API server client, runs with an extra process, and further manifests for scripted runs."""

import json

from tests.core.defects.upstream.batch_support import Run, manifest, pod, service
from wavetank.model.api.object_codec import decode_object
from wavetank.model.apiserver.http import HttpRequest
from wavetank.model.assembled.kube import KUBE, kube_model
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.cluster.process_actions import Receive
from wavetank.model.controllers.endpoint_mirroring import SLICE_MIRRORING_CONTROLLER
from wavetank.selftest.conformance.kubernetes.standalone_server import StandaloneApiServer

PODS = "/api/v1/namespaces/default/pods"
CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
WIDGETS = "/apis/example.com/v1/namespaces/default/widgets"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
MIRRORING = "endpointslice-mirroring-controller"

_UNSCOPED = {"namespace": ""}
_SPEC = {
    "type": "object",
    "x-kubernetes-map-type": "atomic",
    "properties": {"size": {"type": "integer"}, "color": {"type": "string", "default": "red"}},
}
_SCHEMA = {"openAPIV3Schema": {"type": "object", "properties": {"spec": _SPEC}}}
WIDGET_DEFINITION = manifest(
    "apiextensions.k8s.io/v1",
    "CustomResourceDefinition",
    "widgets.example.com",
    _UNSCOPED,
    spec={
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": _SCHEMA}],
    },
)


class Api:
    """A client with its own API server, whose clock advances by a second with each request."""

    def __init__(self):
        self.server = StandaloneApiServer()

    def send(self, method, path, body=None, media_type="json", query=""):
        self.server.now += 1
        text = "" if body is None else json.dumps(body)
        return self.server.answer(
            HttpRequest(method, path, query, f"application/{media_type}", body=text)
        )

    def apply(self, collection, obj):
        path = f"{collection}/{obj['metadata']['name']}"
        return self.send("PATCH", path, obj, "apply-patch+yaml", "fieldManager=test")

    def reapply_writes(self, collection, obj):
        """Apply an object twice, and return whether the second apply is written."""
        assert self.apply(collection, obj).ok
        before = self.server.revision
        assert self.apply(collection, obj).ok
        return self.server.revision != before

    def patched_container(self, spec, patch):
        """Create a Deployment with this pod spec, patch its container, and return the result."""
        collection = "/apis/apps/v1/namespaces/default/deployments"
        assert self.send("POST", collection, workload("Deployment", spec)).ok
        body = {"spec": {"template": {"spec": {"containers": [patch]}}}}
        response = self.send("PATCH", f"{collection}/web", body, "strategic-merge-patch+json")
        return response.body["spec"]["template"]["spec"]["containers"][0]


class CustomRun(Run):
    """A run of one node and one controller that the ``kube`` model does not include."""

    def __init__(self, controller, *objects, **config):
        self.model = kube_model((controller,))
        decoded = tuple(map(decode_object, objects))
        self.plane = self.model.start(
            KubeConfig(
                nodes=(example_node("n1", "zone-a"),),
                objects=decoded,
                edits=decoded,
                controllers=(controller.name,),
                **config,
            )
        )

    def attempt(self, *actions):
        for action in actions:
            if self.model.why_not(self.plane, action) is None:
                self.do(action)

    def do(self, *actions):
        for action in actions:
            self.plane = self.model.step(self.plane, action).state


def deliver_events(run, process, kind):
    """Deliver all pending events to one informer, without running its process."""
    run.fill_watch_cache()
    receive = Receive(f"{process}/{kind}")
    while KUBE.why_not(run.plane, receive) is None:
        run.do(receive)


def mirroring_run(**config):
    """Return a run in which the Endpoints of a Service without a selector have been mirrored."""
    subset = {"addresses": [{"ip": "192.0.2.1"}], "ports": [{"port": 80}]}
    endpoints = manifest("v1", "Endpoints", "web", subsets=[subset])
    run = CustomRun(SLICE_MIRRORING_CONTROLLER, service(selector={}), endpoints, **config)
    run.rounds(2)
    return run


def workload(kind, pod_spec, **spec):
    labels = {"app": "web"}
    template = {"metadata": {"labels": labels}, "spec": pod_spec}
    return manifest(
        "apps/v1",
        kind,
        "web",
        spec={"selector": {"matchLabels": labels}, "template": template, **spec},
    )


def device_objects(*requests):
    """Return two devices on n1, their class, and the pod ``web`` with a claim of these requests."""
    version = "resource.k8s.io/v1"
    published = {
        "driver": "gpu.example.com",
        "nodeName": "n1",
        "pool": {"name": "n1", "generation": 1, "resourceSliceCount": 1},
        "devices": [{"name": f"gpu-{n}", "attributes": {"index": {"int": n}}} for n in range(2)],
    }
    named = [{"name": f"request-{n}", **each} for n, each in enumerate(requests)]
    return (
        manifest(version, "DeviceClass", "gpu", _UNSCOPED, spec={}),
        manifest(version, "ResourceSlice", "n1", _UNSCOPED, spec=published),
        manifest(version, "ResourceClaim", "gpus", spec={"devices": {"requests": named}}),
        pod("web", resourceClaims=[{"name": "gpus", "resourceClaimName": "gpus"}]),
    )
