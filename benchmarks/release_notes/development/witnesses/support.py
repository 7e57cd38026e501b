"""A small cluster to which a witness can also send HTTP requests."""

import json

from attrs import evolve

from tests.core.defects.upstream.batch_support import Run, manifest, pod_spec
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.object_codec import decode_object
from wavetank.model.api.selectors import Taint
from wavetank.model.apiserver.admission.config import LIFECYCLE_ONLY_ADMISSION
from wavetank.model.apiserver.atomic_runner import (
    HandlerProgress,
    handle_atomically,
    run_to_completion,
)
from wavetank.model.apiserver.http import HttpRequest, serve_http
from wavetank.model.apiserver.release import CURRENT_RELEASE
from wavetank.model.apiserver.requests import Create
from wavetank.model.apiserver.watch_cache import init_watch_cache
from wavetank.model.cluster.config import example_node
from wavetank.model.cluster.failures import Crash
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.program import start_program

CORE = "/api/v1/namespaces/default"
BINDER = "persistentvolume-binder-controller"
WIDGETS = "/apis/example.com/v1/widgets"


class Cluster(Run):
    """A run with one node, and by default only the scheduler."""

    def __init__(self, *objects, controllers=("scheduler",), nodes=1, **config):
        super().__init__(*objects, controllers=controllers, nodes=nodes, **config)

    def request(self, request):
        """Handle a typed request, and return the response."""
        store, mint, response = handle_atomically(
            self.plane.store, self.plane.mint, request, self.plane.clock
        )
        self.plane = evolve(self.plane, store=store, mint=mint)
        return response

    def create(self, data):
        return self.request(Create(decode_object(data)))

    def http(self, method, path, body):
        """Handle an HTTP request, and return the status code and the body."""
        content = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = HttpRequest(method, path, content_type=content, body=json.dumps(body))
        store = self.plane.store
        running = start_program(
            serve_http, request, self.plane.clock, CURRENT_RELEASE, LIFECYCLE_ONLY_ADMISSION
        )
        cache = init_watch_cache(store.revision, store.keys.values())
        store, mint, response = run_to_completion(
            store, cache, HandlerProgress(running, self.plane.mint)
        )
        self.plane = evolve(self.plane, store=store, mint=mint)
        return response.code, thaw(response.body)

    def patch(self, path, **body):
        code, response = self.http("PATCH", path, body)
        assert code == 200, response

    def pod(self, name):
        return self.get("Pod", f"default/{name}")

    def add_tainted_node(self):
        """Add the node n2 with a taint, and remove the taint ten seconds later."""
        node = example_node("n2", "zone-b")
        spec = evolve(node.spec, taints=(Taint("starting", "", "NoSchedule"),))
        assert self.request(Create(evolve(node, spec=spec))).ok
        self.rounds(1)
        self.patch("/api/v1/nodes/n2", spec={"taints": None})
        self.rounds(3)

    def define_widgets(self, **properties):
        """Create a cluster-scoped custom kind with these top-level properties."""
        names = {"plural": "widgets", "kind": "Widget"}
        spec = {"group": "example.com", "scope": "Cluster", "names": names}
        body = cluster_object(
            "apiextensions.k8s.io/v1",
            "CustomResourceDefinition",
            "widgets.example.com",
            spec=spec | widget_versions(**properties),
        )
        code, response = self.http(
            "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", body
        )
        assert code == 201, response


def widget_versions(**properties):
    schema = {"openAPIV3Schema": {"type": "object", "properties": properties}}
    version = {"name": "v1", "served": True, "storage": True, "subresources": {"status": {}}}
    return {"versions": [version | {"schema": schema}]}


def cluster_object(api_version, kind, name, metadata=None, **body):
    return {
        "apiVersion": api_version,
        "kind": kind,
        "metadata": {"name": name, **(metadata or {})},
        **body,
    }


def workload(kind, **spec):
    labels = {"app": "web"}
    template = {"metadata": {"labels": labels}, "spec": pod_spec()}
    return manifest(
        "apps/v1",
        kind,
        "web",
        spec={"selector": {"matchLabels": labels}, "template": template, **spec},
    )


def container(**fields):
    return {"name": "main", "image": "web:1", **fields}


def sidecar(**fields):
    return container(name="proxy", image="proxy:1", restartPolicy="Always", **fields)


def requesting(**requests):
    return [container(resources={"requests": requests})]


def away_from(app):
    term = {"labelSelector": {"matchLabels": {"app": app}}, "topologyKey": "kubernetes.io/hostname"}
    return {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}


def claim(metadata=None, **spec):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, **spec}
    return manifest("v1", "PersistentVolumeClaim", "data", metadata, spec=spec)


def storage_class(name, *, is_default=False):
    annotations = {"storageclass.kubernetes.io/is-default-class": str(is_default).lower()}
    return cluster_object(
        "storage.k8s.io/v1",
        "StorageClass",
        name,
        {"annotations": annotations},
        provisioner="disk.example.com",
    )


def with_nominated_pod(**spec):
    """Return a cluster in which the pod ``urgent`` is nominated, and waits for its victim."""
    run = Cluster(cluster_object("scheduling.k8s.io/v1", "PriorityClass", "high", value=9))
    cpu = run.get("Node", "n1").status.allocatable["cpu"]
    run.create(
        manifest(
            "v1",
            "Pod",
            "victim",
            {"finalizers": ["example.com/hold"]},
            spec=pod_spec(containers=requesting(cpu=f"{cpu // 2}m"), nodeName="n1"),
        )
    )
    run.do(Crash("kubelet-n1"))
    run.create(
        manifest(
            "v1",
            "Pod",
            "urgent",
            spec=pod_spec(containers=requesting(cpu=f"{cpu}m"), priorityClassName="high", **spec),
        )
    )
    run.attempt(*[CatchUp("scheduler")] * 3)
    assert run.pod("urgent").status.nominated_node_name == "n1"
    return run
