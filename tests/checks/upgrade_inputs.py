"""Small manifests as dicts, for tests of upgrades and custom kinds."""

import yaml


def obj(kind, name, version="v1", meta=None, **fields):
    return {
        "apiVersion": version,
        "kind": kind,
        "metadata": {"name": name, **(meta or {})},
    } | fields


def template(labels=None, pod=None, **container):
    main = {
        "name": "main",
        "image": "web:1",
        "ports": [{"name": "http", "containerPort": 8080}],
        "resources": {"requests": {"cpu": 0.5}},
        "readinessProbe": {"tcpSocket": {"port": "http"}},
    }
    spec = {"containers": [main | container], **(pod or {})}
    return {"metadata": {"labels": {"app": "web", **(labels or {})}}, "spec": spec}


def workload(name="web", kind="Deployment", pods=None, meta=None, **spec):
    usual = {"replicas": 2, "selector": {"matchLabels": {"app": "web"}}}
    version = "argoproj.io/v1alpha1" if kind == "Rollout" else "apps/v1"
    spec = {
        k: v for k, v in (usual | {"template": pods or template()} | spec).items() if v is not None
    }
    return obj(kind, name, version, meta, spec=spec)


def service(name="web", target=8080, meta=None, **spec):
    usual = {"selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": target}]}
    return obj("Service", name, meta=meta, spec=usual | spec)


def job(meta=None, spec=None, **container):
    pods = template({"app": "job"}, {"restartPolicy": "Never"}, **container)
    return obj("Job", "migrate", "batch/v1", meta, spec={"template": pods, **(spec or {})})


def claim(size="2Gi", **spec):
    usual = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": size}}}
    return obj("PersistentVolumeClaim", "data", spec=usual | spec)


def node(name, cpu, **labels):
    meta = {"labels": {"kubernetes.io/hostname": name, **labels}}
    return obj(
        "Node", name, meta=meta, status={"allocatable": {"cpu": cpu, "memory": "8Gi", "pods": 20}}
    )


def write(folder, name, objects):
    path = folder / f"{name}.yaml"
    path.write_text(yaml.safe_dump_all(objects, sort_keys=False))
    return str(path)
