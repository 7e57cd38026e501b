"""Small manifests. Further keywords are fields of the spec, as Kubernetes spells them."""

NODES = ("n1", "n2")

IMAGE = "app:v1"
NEW_IMAGE = "app:v2"

READINESS_PROBE = {"httpGet": {"port": 80}, "periodSeconds": 1, "failureThreshold": 1}


def manifest(kind, name, api_version="v1", metadata=None, **fields):
    metadata = {"name": name, **(metadata or {})}
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields}


def with_metadata(obj, **fields):
    return obj | {"metadata": obj["metadata"] | fields}


def node(name):
    size = {"cpu": "4", "memory": "16Gi", "ephemeral-storage": "100Gi", "pods": "110"}
    labels = {"kubernetes.io/hostname": name}
    return manifest("Node", name, metadata={"labels": labels}, status={"allocatable": size})


def container(name="main", image=IMAGE, **fields):
    return {"name": name, "image": image, **fields}


def pod_spec(*containers, **spec):
    return {"containers": list(containers) or [container()], **spec}


def pod(name, *containers, app="web", **spec):
    metadata = {"labels": {"app": app}}
    return manifest("Pod", name, metadata=metadata, spec=pod_spec(*containers, **spec))


def workload(kind, name="web", pods=None, app="web", **spec):
    """Return a workload whose template has the spec ``pods``."""
    labels = {"app": app}
    spec["template"] = {"metadata": {"labels": labels}, "spec": pods or pod_spec()}
    if kind == "ReplicationController":
        return manifest(kind, name, "v1", {"labels": labels}, spec={"selector": labels, **spec})
    spec["selector"] = {"matchLabels": labels}
    return manifest(kind, name, "apps/v1", {"labels": labels}, spec=spec)


def job(name="work", pods=None, **spec):
    template = {"spec": pods or pod_spec(restartPolicy="Never")}
    return manifest("Job", name, "batch/v1", spec={"template": template, **spec})


def service(name="web", **spec):
    """Return a Service of the pods ``app=web``. A field that is None is left out."""
    spec = {"selector": {"app": "web"}, "ports": [{"name": "http", "port": 80}], **spec}
    return manifest("Service", name, spec={k: v for k, v in spec.items() if v is not None})


def quota(hard, name="quota", **spec):
    return manifest("ResourceQuota", name, spec={"hard": hard, **spec})


def owner_reference(owner, **fields):
    identity = {"apiVersion": owner["apiVersion"], "kind": owner["kind"]}
    return {**identity, "name": owner.name, "uid": owner.uid, **fields}


def labels_patch(**labels):
    return {"metadata": {"labels": labels}}


def template_patch(*containers, **spec):
    """Return a patch of a workload's containers, and of further fields of its spec."""
    return {"spec": {"template": {"spec": pod_spec(*containers)}, **spec}}
