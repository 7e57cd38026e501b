"""What a ``kube`` world is made of, what its users may do, and what may go wrong.

The default is a small port: three nodes in three zones, a Deployment ``web`` of three replicas
behind a Service.
"""

from __future__ import annotations

from typing import Any

from attrs import field, frozen
from attrs.validators import ge, le, max_len

from wavetank.model.api.batch import Job, JobSpec
from wavetank.model.api.meta import KubeObject, ObjectMeta
from wavetank.model.api.node import IS_READY, Node, NodeStatus
from wavetank.model.api.pod import (
    Container,
    Pod,
    PodSpec,
    PodTemplate,
    Probe,
    ResourceRequirements,
    pod_template,
)
from wavetank.model.api.selectors import LabelSelector, Taint
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.api.times import parse_time
from wavetank.model.api.workloads import Deployment, DeploymentSpec
from wavetank.model.apiserver.release import CURRENT, RELEASES
from wavetank.model.client.flags import are_flags
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour
from wavetank.model.scheduler.config import SchedulerConfig

GIB = 1024**3

MAINTENANCE = Taint("maintenance", "", "NoExecute")
"""Pods that do not stand it are deleted at once, and no budget is asked."""


def example_node(name: str, zone: str) -> Node:
    """A node of 2 CPUs, 4 GiB and room for 10 pods."""
    labels = {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": zone}
    return Node(
        ObjectMeta(name, "", labels=FrozenMap(labels)),
        status=NodeStatus(FrozenMap({"cpu": 2000, "memory": 4 * GIB, "pods": 10}), (IS_READY,)),
    )


_ASKED = FrozenMap({"tcpSocket": FrozenMap({"port": 8080})})
"""How the containers are asked whether they are ready."""


def web_deployment(replicas: int = 3) -> Deployment:
    """The Deployment ``web``: half a CPU a pod, ready when its probe says so."""
    labels = FrozenMap({"app": "web"})
    container = Container(
        "web",
        "web:1",
        ResourceRequirements(FrozenMap({"cpu": 500, "memory": GIB // 2})),
        readiness_probe=Probe(rest=_ASKED),
    )
    return Deployment(
        ObjectMeta("web", labels=labels),
        DeploymentSpec(
            replicas, LabelSelector(labels), pod_template(labels, PodSpec((container,)))
        ),
    )


def batch_job(spec: JobSpec, name: str = "work") -> Job:
    """A Job of one container that ends well, and is never started again within its pod."""
    pod = PodSpec((Container("work", "work:1"),), restart_policy="Never")
    return Job(ObjectMeta(name), evolve(spec, template=PodTemplate(spec=pod)))


_WEB_SERVICE = Service(
    ObjectMeta("web"), ServiceSpec(FrozenMap({"app": "web"}), (ServicePort(80, 8080),))
)

DEFAULT_FAULTS: FrozenMap[str, int] = FrozenMap(
    {
        "break watch": 2,
        "crash api server": 1,
        "crash node": 1,
        "crash process": 2,
        "cut node": 1,
        "lose answer": 1,
        "reconnect": 2,
        "refuse write": 1,
        "skew clock": 0,
        "slow answer": 1,
        "unwell pod": 2,
    }
)


def _is_time(config: Any, attribute: Any, text: str) -> None:
    if text and parse_time(text) is None:
        raise ValueError(f"{attribute.name}: expected a time like 2026-11-28T13:00:00Z")


def _is_release(config: Any, attribute: Any, text: str) -> None:
    if text not in RELEASES:
        raise ValueError(f"{attribute.name}: expected one of {', '.join(RELEASES)}")


@frozen
class KubeConfig:
    """A ``kube`` world's configuration.

    ``nodes`` exist from the start, each with its kubelet; ``spare_nodes`` may be added by users.
    ``objects`` exist from the start. ``edits``: objects that users may apply on top, over those
    or as new ones. ``images``: what users roll Deployments out to; containers of ``bad_images``
    never become ready. ``scales``: numbers of replicas that users choose from.
    ``wishes``: how many things users may ask for in a run. ``faults``: budgets by name.
    ``controllers``: which run, by name; empty means all that the layer has.
    ``api_servers``: how many API servers there are, 1 to 3. ``watch_window``: changes of a stream
    that an API server keeps for its watchers; one that falls behind further has to list again.
    ``spare_api_servers``: further ones, to which only clients from outside are connected, and which
    receive what etcd has when they are told to.
    ``controller_replicas``: how many processes each controller and the scheduler have, 1 to 5; of
    several a leader is elected, which alone works.
    ``stale_controller_consistency``: controllers that make pods wait until their caches show their
    own writes, as the feature gates of that name let them since Kubernetes 1.36.
    ``warm_up``: fair rounds that have passed when the run begins, so that pods run already.
    ``flags``: of kube-controller-manager, where they are not the default: smaller slices of
    endpoints, say (``client/flags.py`` has them all).
    ``begins``: what the clocks say then (``2026-11-28T13:00:00Z``), "" for what the layer says.
    ``release``: as which one the API servers answer clients from outside. ``spare_api_servers``: so
    many more, which only such clients come to, and which receive etcd's events when they are told.
    ``gives_addresses``: Services get addresses, of which the API servers keep a range.
    ``upgraded_api_servers``: those, by name (``api-2``), that keep an IPAddress for each address
    beside the range, as since 1.33; the others are a release behind.
    ``schedulers``: up to three, each a process of its own; empty: one with the default profile,
    which does not look at Services and controllers to spread their pods.
    ``rare_wishes``: users also ask for what ``cluster/rare_wishes.py`` has. ``taints``: what they
    then put on a node, all at once.
    ``behaviours``: what containers do by themselves, by image; of all others the drivers choose.
    ``missing_images``: images that cannot be pulled. ``granted``: ConfigMaps and Secrets that pods
    find although no object is there, as ``ConfigMap default/web``. ``static_pods``: those that
    files on the nodes say, each with its ``node_name``.
    ``running``: in place of ``objects``, those of a cluster that is taken over as it is, with their
    statuses and uids, counted from ``uid-0001`` (``cluster/taken_over.py``); None for no such.
    """

    nodes: tuple[Node, ...] = (
        example_node("n1", "zone-a"),
        example_node("n2", "zone-b"),
        example_node("n3", "zone-c"),
    )
    spare_nodes: tuple[Node, ...] = ()
    objects: tuple[KubeObject, ...] = (web_deployment(), _WEB_SERVICE)
    edits: tuple[KubeObject, ...] = ()
    images: tuple[str, ...] = ("web:2", "web:bad", "web:1")
    bad_images: tuple[str, ...] = ("web:bad",)
    scales: tuple[int, ...] = (1, 2, 4, 5, 0)
    wishes: int = 4
    faults: FrozenMap[str, int] = DEFAULT_FAULTS
    controllers: tuple[str, ...] = ()
    api_servers: int = field(default=1, validator=[ge(1), le(3)])
    watch_window: int = 48
    controller_replicas: int = field(default=1, validator=[ge(1), le(5)])
    stale_controller_consistency: bool = True
    warm_up: int = 0
    flags: FrozenMap[str, int] = field(default=FrozenMap(), validator=are_flags)
    begins: str = field(default="", validator=_is_time, metadata={"digest": False})
    release: str = field(default=CURRENT.name, validator=_is_release, metadata={"digest": False})
    spare_api_servers: int = field(default=0, validator=ge(0), metadata={"digest": False})
    gives_addresses: bool = False
    upgraded_api_servers: tuple[str, ...] = ()
    schedulers: tuple[SchedulerConfig, ...] = field(default=(), validator=max_len(3))
    rare_wishes: bool = False
    behaviours: FrozenMap[str, Behaviour] = FrozenMap()
    missing_images: tuple[str, ...] = ()
    granted: tuple[str, ...] = ()
    static_pods: tuple[Pod, ...] = ()
    running: tuple[KubeObject, ...] | None = None
    taints: tuple[Taint, ...] = (MAINTENANCE,)
