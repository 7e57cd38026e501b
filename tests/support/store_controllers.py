"""A project with a custom kind, and controllers for it: each has a bug, and a fixed twin."""

from pathlib import Path

STORE = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: stores.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: stores, singular: store, kind: Store}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: example.com/v1
kind: Store
metadata: {name: main}
spec: {size: 2}
"""

WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: web, image: "web:1"}]
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: web}}
---
apiVersion: v1
kind: Secret
metadata: {name: credentials}
"""

CONTROLLER = """
from wavetank import *

FIXED = {is_fixed}
STORE = CustomKind("example.com/v1", "Store")


def child(store, suffix):
    name = store.metadata.name + "-" + suffix
    metadata = ObjectMeta(name, "default", owner_references=(owner_of(store),))
    return ConfigMap(metadata, FrozenMap(dict(size=str(store.spec["size"]))))


def request_for(view, wanted):
    found = view.get(ConfigMap, key_of(wanted))
    if found is None:
        return Create(wanted)
    return None if found.data == wanted.data else view.update(evolve(found, data=wanted.data))


def reconcile(view, key):
    store = view.get(STORE, key)
    if store is None:
        return None
    first = request_for(view, child(store, "a"))
    second = request_for(view, child(store, "b"))
{body}

add_controller(controller("store-controller", STORE, reconcile, owns=(ConfigMap, {owns})))
"""

BODIES = {
    "never updates": """
    if first and (FIXED or isinstance(first, Create)):
        yield first
""",
    "creates the second with the first": """
    if first and not (yield first).ok:
        return None
    if second and (first or FIXED):
        yield second
""",
    "updates the second with the first": """
    if first and not (yield first).ok:
        return None
    if second and (first or FIXED or isinstance(second, Create)):
        yield second
""",
    "gives up after three refusals": """
    for _ in range(3):
        if not first or (yield first).ok:
            return None
    return Reconciled(requeue_after=5 if FIXED else None)
""",
    "takes a timeout for a success": """
    if first and (yield first).code == 504 and not FIXED:
        return Reconciled()
""",
    "locks itself out": """
    phase = store.status.get("phase")
    if phase == "Working" and not FIXED:
        return None
    version = view.resource_version(store)
    if phase is None:
        locked = yield view.update_status(store.with_status({"phase": "Working"}))
        if not locked.ok:
            return None
        version = locked.resource_version
    if (not first or (yield first).ok) and phase != "Ready":
        yield UpdateStatus(store.with_status({"phase": "Ready"}), version)
""",
    "creates two roots": """
    roots = view.managed_by(ConfigMap, store.metadata.uid)
    if not roots:
        root = child(store, "root")
        generated = evolve(root.metadata, name="", generate_name="root-")
        yield Create(evolve(root, metadata=root.metadata if FIXED else generated, data=FrozenMap()))
    for extra in roots[1:]:
        yield view.delete(extra)
""",
    "fails for good": """
    if store.status.get("phase") is None and isinstance(first, Create):
        if (yield first).code == 503:
            yield view.update_status(store.with_status({"phase": "Failed"}))
    elif first and not store.status:
        yield first
""",
    "owns by a finalizer": """
    def with_finalizers(*names):
        return view.update(evolve(store, metadata=evolve(store.metadata, finalizers=names)))

    found = view.get(ConfigMap, key)
    if is_deleting(store):
        if found is None or (yield view.delete(found)).ok:
            yield with_finalizers(*(e for e in store.metadata.finalizers if e != "a.io/entry"))
    elif not store.metadata.finalizers:
        yield with_finalizers("a.io/entry")
    elif found is None:
        yield Create(ConfigMap(ObjectMeta(store.metadata.name)))
""",
    "raises on a timer": """
    if first:
        yield first
    if view.now >= 3:
        raise KeyError("expired")
    return Reconciled(requeue_after=5)
""",
    "raises for ready pods after an edit": """
    if first:
        yield first
    if store.spec["size"] != 2 and view.get(Deployment, "default/web").status.ready_replicas == 2:
        raise KeyError("resized")
    return Reconciled(requeue_after=5)
""",
    "relies on a workload": """
    web = yield Get(Deployment, "default/web")
    if web.code in (200, 404) and web.obj.spec.replicas and first:
        yield first
""",
    "reads a workload for an edit": """
    if store.spec["size"] != 2 and not (yield Get(Deployment, "default/web")).ok:
        return None
    if first:
        yield first
""",
    "looks for a workload only once": """
    if view.get(ConfigMap, "default/mode") is None:
        found = yield Get(Deployment, "default/web")
        yield Create(ConfigMap(ObjectMeta("mode", "default"), FrozenMap(dict(web=str(found.ok)))))
    if first:
        yield first
""",
    "reads what it does not watch": """
    for kind, name in ((Secret, "credentials"), (Deployment, "web")):
        if not (yield Get(kind, "default/" + name)).ok:
            return None
    if first:
        yield first
""",
}


def write_project(folder: Path, bug: str, *, is_fixed=False, has_web=False, owns="") -> None:
    """Write ``k8s/`` and the controller, ``mine.py``."""
    (folder / "k8s").mkdir()
    (folder / "k8s" / "store.yaml").write_text(STORE)
    if has_web:
        (folder / "k8s" / "web.yaml").write_text(WEB)
    (folder / "mine.py").write_text(
        CONTROLLER.format(body=BODIES[bug], is_fixed=is_fixed, owns=owns)
    )
