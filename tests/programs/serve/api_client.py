"""A client of a session without HTTP. The controllers run after each request."""

import json

from wavetank.model.api.json_mapping import thaw
from wavetank.model.cluster.clients import Call
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.session import Session

_GROUPS = {
    "apps": "deployments statefulsets",
    "batch": "jobs",
    "policy": "poddisruptionbudgets",
    "discovery.k8s.io": "endpointslices",
    "storage.k8s.io": "storageclasses",
    "networking.k8s.io": "networkpolicies",
    "scheduling.k8s.io": "priorityclasses",
    "rbac.authorization.k8s.io": "clusterroles rolebindings",
    "apiextensions.k8s.io": "customresourcedefinitions",
    "admissionregistration.k8s.io": "validatingadmissionpolicies validatingadmissionpolicybindings",
}
_CLUSTER_SCOPED = ("nodes", "namespaces", "persistentvolumes", "cluster", "custom", "validating")


def path_of(resource, namespace="default"):
    """Return the path of ``pods`` or ``pods/web``."""
    plural = resource.partition("/")[0].partition("?")[0]
    root = next((f"/apis/{g}" for g, some in _GROUPS.items() if plural in some.split()), "/api")
    is_global = plural.startswith(_CLUSTER_SCOPED) or plural.endswith("classes")
    return f"{root}/v1{'' if is_global else f'/namespaces/{namespace}'}/{resource}"


def pod_spec(**fields):
    return {"containers": [{"name": "main", "image": "web:1"}], **fields}


def workload_spec(**pod_fields):
    template = {"metadata": {"labels": {"app": "web"}}, "spec": pod_spec(**pod_fields)}
    return {"selector": {"matchLabels": {"app": "web"}}, "template": template}


class Client:
    def __init__(self, config=None, session_class=Session):
        self.session = session_class(config or empty_cluster_config())
        self.session.settle()

    def send(self, method, resource, body=None, namespace="default", type="merge-patch+json"):
        content_type = f"application/{type if method == 'PATCH' else 'json'}"
        text, path = "" if body is None else json.dumps(body), path_of(resource, namespace)
        response = self.session.call(Call("test", method, path, "*/*", content_type, text))
        self.session.settle()
        return response

    def post(self, plural, name, **fields):
        metadata = {"name": name, **fields.pop("metadata", {})}
        return self.send("POST", plural, {"metadata": metadata, **fields})

    def create(self, plural, name, **fields):
        response = self.post(plural, name, **fields)
        assert response.code == 201, response.body
        return response

    def get(self, resource, namespace="default"):
        return thaw(self.send("GET", resource, namespace=namespace).body)

    def names(self, plural, namespace="default"):
        return [each["metadata"]["name"] for each in self.get(plural, namespace)["items"]]

    def phase(self, resource):
        return self.get(resource)["status"]["phase"]

    def events(self, name):
        """Return the messages of the Events about the objects with this name, by reason."""
        events = self.get(f"events?fieldSelector=involvedObject.name%3D{name}")["items"]
        return {each["reason"]: each["message"] for each in events}

    def assert_no_violation(self):
        self.session.rest()
        assert [each.words for each in self.session.broken] == []
