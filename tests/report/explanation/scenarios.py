"""Small manifests, and the cause that a check of the cluster would be given."""

from pathlib import Path

import yaml

from wavetank import FrozenMap, evolve, load_manifest_model
from wavetank.core.traces.objects_read import recording_reads
from wavetank.report.explanation.failures import explain_failure

PROBE = {"httpGet": {"path": "/", "port": 8080}}


def template(name, container=None, **spec):
    main = {"name": name, "image": f"{name}:v1", "ports": [{"containerPort": 8080}]}
    return {
        "metadata": {"labels": {"app": name}},
        "spec": {"containers": [main | (container or {})], **spec},
    }


def resource(api_version, kind, name, **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}


def workload(name, replicas, container=None, *, kind="Deployment", pod=None, **spec):
    spec |= {"replicas": replicas, "selector": {"matchLabels": {"app": name}}}
    spec["template"] = template(name, container, **(pod or {}))
    return resource("apps/v1", kind, name, spec=spec)


def service(name, target=8080, **spec):
    spec = {"selector": {"app": name}, "ports": [{"port": 80, "targetPort": target}], **spec}
    return resource("v1", "Service", name, spec=spec)


def budget(name, **spec):
    spec["selector"] = {"matchLabels": {"app": "web"}}
    return resource("policy/v1", "PodDisruptionBudget", name, spec=spec)


def node(name, **labels):
    size = {"cpu": "2", "memory": "1Gi", "pods": "110"}
    found = resource("v1", "Node", name, status={"allocatable": size, "capacity": size})
    found["metadata"]["labels"] = {"kubernetes.io/hostname": name, **labels}
    return found


def requests(**amounts):
    return {"resources": {"requests": amounts}}


def start(simulate, *objects, behaviours=None, options=None, **settings):
    """Write the objects to ``app.yaml`` in the working directory, and start their cluster."""
    Path("app.yaml").write_text(yaml.safe_dump_all(objects))
    config = load_manifest_model(["app.yaml"]).config
    config = evolve(config, behaviours=FrozenMap(behaviours or {}), **settings)
    return simulate(config=config, check_model=False, **(options or {}))


def explain(cluster, check):
    """Return the explanation that ``check(state)`` would get if it failed now."""
    with recording_reads(check.__name__) as reads:
        check(cluster.state)
    return explain_failure(cluster._wavetank.run, reads)


def serving(state):
    return state.serving_pods("web")


def line_of(cause):
    """Return the text of the manifest's line that a cause points at."""
    return Path(cause.location.file).read_text().splitlines()[cause.location.line - 1].strip()
