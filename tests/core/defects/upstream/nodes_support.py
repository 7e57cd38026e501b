"""Objects and a small driver for scripted runs of the scheduler, kubelets and node controllers."""

from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec, ResourceRequirements
from wavetank.model.api.quota import PriorityClass
from wavetank.model.api.storage import (
    PersistentVolume,
    PersistentVolumeClaim,
    PersistentVolumeClaimSpec,
    PersistentVolumeSpec,
    StorageClass,
)
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import GIB, KubeConfig, example_node
from wavetank.model.cluster.process_actions import CatchUp, Receive
from wavetank.model.cluster.servers import ServerReceives
from wavetank.model.frozen_map import FrozenMap

HOSTNAME, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"
N1, N2 = example_node("n1", "zone-a"), example_node("n2", "zone-b")
BINDER, ATTACHER = "persistentvolume-binder-controller", "attachdetach-controller"
LIFECYCLE = "node-lifecycle-controller"


class Run:
    """One run of the ``kube`` model. By default it has one node and only the scheduler."""

    def __init__(self, *objects, nodes=(N1,), controllers=("scheduler",), **config):
        self.plane = KUBE.start(
            KubeConfig(
                nodes=nodes,
                objects=objects,
                controllers=controllers,
                max_user_operations=8,
                **config,
            )
        )

    def do(self, *actions):
        """Take actions that must be enabled."""
        for action in actions:
            refusal = KUBE.why_not(self.plane, action)
            assert refusal is None, f"{action}: {refusal}"
            self.plane = KUBE.step(self.plane, action).state

    def attempt(self, *actions):
        """Take those of the actions that are enabled."""
        for action in actions:
            if KUBE.why_not(self.plane, action) is None:
                self.do(action)

    def deliver(self, informer):
        """Deliver all pending events to an informer, without running its process."""
        for action in (ServerReceives("api-1"), Receive(informer)):
            while KUBE.why_not(self.plane, action) is None:
                self.do(action)

    def catch_up(self, *processes):
        """Let each process handle its pending events and work."""
        self.attempt(*map(CatchUp, processes))

    def wait(self, seconds, *processes):
        """Advance time, then let only these processes catch up."""
        self.do(PassTime(seconds))
        self.catch_up(*processes)

    def rounds(self, count=1):
        """Run fair rounds of ten seconds each."""
        for _ in range(count):
            self.plane = run_fair_round(KUBE, self.plane)

    def pod(self, name):
        """Return the stored pod, or None."""
        return self.plane.object("Pod", f"default/{name}")

    def node(self, name):
        """Return the stored node, or None."""
        return self.plane.object("Node", name)

    def running(self, node):
        """Return the (pod key, container name) pairs that run on a node."""
        return [
            (sandbox.key, each.name)
            for sandbox in self.plane.machines[node].pods.values()
            for each in sandbox.containers
            if each.state == "running"
        ]


def pod(name, *, cpu=100, app="", finalizers=(), priority_class="", claim_name="", **spec):
    """Return a pod, by default with one container of the image ``app:1``."""
    rest = {"priorityClassName": priority_class} if priority_class else {}
    if claim_name:
        source = FrozenMap({"claimName": claim_name})
        rest["volumes"] = (FrozenMap({"name": "data", "persistentVolumeClaim": source}),)
    main = Container("main", "app:1", ResourceRequirements(FrozenMap({"cpu": cpu})))
    return Pod(
        ObjectMeta(name, labels=FrozenMap({"app": app or name}), finalizers=finalizers),
        PodSpec(**{"containers": (main,), "rest": FrozenMap(rest), **spec}),
    )


def priority_class(name, value):
    """Return a PriorityClass."""
    return PriorityClass(ObjectMeta(name, ""), value)


def storage_class(provisioner="disk.example.com", mode="Immediate"):
    """Return the StorageClass ``disks``."""
    return StorageClass(
        ObjectMeta("disks", ""), provisioner, FrozenMap({"volumeBindingMode": mode})
    )


def claim(name, finalizers=()):
    """Return a ReadWriteOnce claim of the class ``disks``."""
    size = ResourceRequirements(FrozenMap({"storage": GIB}))
    modes = FrozenMap({"accessModes": ("ReadWriteOnce",)})
    return PersistentVolumeClaim(
        ObjectMeta(name, finalizers=finalizers), PersistentVolumeClaimSpec(size, "disks", modes)
    )


def volume(name, reclaim_policy):
    """Return a ReadWriteOnce volume of the class ``disks``."""
    rest = {
        "accessModes": ("ReadWriteOnce",),
        "csi": FrozenMap({"driver": "disk.example.com", "volumeHandle": name}),
        "persistentVolumeReclaimPolicy": reclaim_policy,
    }
    spec = PersistentVolumeSpec(FrozenMap({"storage": GIB}), "disks", FrozenMap(rest))
    return PersistentVolume(ObjectMeta(name, ""), spec)
