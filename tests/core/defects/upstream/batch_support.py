"""A deterministic run of the ``kube`` model, and manifests for small clusters."""

from wavetank.model.api.object_codec import decode_object
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.process_actions import Send
from wavetank.model.cluster.servers import ServerReceives


class Run:
    """A cluster that is driven step by step. ``writes`` records every write that took effect."""

    def __init__(self, *objects, controllers, nodes=0, edits=(), **config):
        self.writes = []
        self.plane = KUBE.start(
            KubeConfig(
                nodes=tuple(example_node(f"n{n + 1}", "zone-a") for n in range(nodes)),
                objects=tuple(map(decode_object, objects)),
                edits=tuple(map(decode_object, edits)),
                controllers=controllers,
                **config,
            )
        )

    def do(self, *actions):
        """Take the actions in order. Each must be enabled."""
        for action in actions:
            reason = KUBE.why_not(self.plane, action)
            assert reason is None, f"{action}: {reason}"
            self.attempt(action)

    def attempt(self, *actions):
        """Take those of the actions that are enabled, in order."""
        for action in actions:
            if KUBE.why_not(self.plane, action) is None:
                moved = KUBE.step(self.plane, action)
                self.plane = moved.state
                self.writes += [each for each in moved.observed if isinstance(each, ApiEvent)]

    def rounds(self, count):
        """Run fair rounds of ten seconds each."""
        for _ in range(count):
            self.attempt(*KUBE.recovery(self.plane))

    def fill_watch_cache(self):
        """Deliver all pending etcd events to the API server."""
        while KUBE.why_not(self.plane, ServerReceives("api-1")) is None:
            self.do(ServerReceives("api-1"))

    def send(self, process, until=()):
        """Send a process's requests until it is idle, or the next one has the type ``until``."""
        while running := self.plane.processes[process].running:
            if isinstance(next(iter(running.values())).request, until):
                return
            self.do(Send(process))

    def objects(self, kind):
        return self.plane.stored_objects(kind)

    def get(self, kind, key):
        return self.plane.stored_object(kind, key)

    def created(self, kind):
        return [each.obj for each in self.writes if (each.verb, each.kind) == ("created", kind)]


def manifest(api_version, kind, name, metadata=None, **body):
    scope = {} if kind == "Namespace" else {"namespace": "default"}
    metadata = {"name": name, **scope, **(metadata or {})}
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata, **body}


def pod_spec(image="web:1", **spec):
    container = {"name": "main", "image": image, "readinessProbe": {"tcpSocket": {"port": 8080}}}
    return {"containers": [container], **spec}


def pod(name, metadata=None, **spec):
    metadata = {"labels": {"app": "web"}, **(metadata or {})}
    return manifest("v1", "Pod", name, metadata, spec=pod_spec(**spec))


def replica_set(replicas):
    labels = {"app": "web"}
    template = {"metadata": {"labels": labels}, "spec": pod_spec()}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
    return manifest("apps/v1", "ReplicaSet", "web", spec=spec)


def service(**spec):
    spec = {"selector": {"app": "web"}, "ports": [{"port": 80}], **spec}
    return manifest("v1", "Service", "web", spec=spec)


def budget(**spec):
    spec = {"selector": {"matchLabels": {"app": "web"}}, **spec}
    return manifest("policy/v1", "PodDisruptionBudget", "web", spec=spec)


def quota(hard, **spec):
    return manifest("v1", "ResourceQuota", "limit", spec={"hard": hard, **spec})


def job_spec(exit_codes="0", **spec):
    template = {
        "metadata": {"annotations": {"wavetank.dev/exit-codes": exit_codes}},
        "spec": {"containers": [{"name": "main", "image": "work:1"}], "restartPolicy": "Never"},
    }
    return {"template": template, **spec}


def job(**spec):
    return manifest("batch/v1", "Job", "work", spec=job_spec(**spec))


def cron_job(**spec):
    spec = {"schedule": "* * * * *", "jobTemplate": {"spec": job_spec()}, **spec}
    return manifest("batch/v1", "CronJob", "tick", spec=spec)
