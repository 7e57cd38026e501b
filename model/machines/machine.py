"""A machine: the containers that really run on a node, whatever the API says.

Rules of this file: a machine outlives its kubelet process (containers go on running while the
kubelet is down) but not its own power failure. ``Sandbox`` is one pod's containers.
"""

from __future__ import annotations

from collections.abc import Mapping

from attrs import frozen

from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.forwarding import NO_RULES, Forwarding
from wavetank.model.sorts import Count, Mark, Moment, ObjectKey, Revision, Since, Uid

PODS = "pods"


@frozen
class Sandbox:
    """The containers of one pod.

    ``state``: running, stopping (told to stop) or stopped. ``healthy``: the images work.
    ``ready``: all that are to run are ready; ``ready_since``: seconds on the node's clock since
    when that is so or not. ``key``, ``uid``: of the pod. ``requests``: amounts by resource, cpu in
    thousandths. ``start_time``: seconds on the node's clock when it was started. ``containers``:
    those that initialise it first. ``mounted``: the versions of the objects whose values are in
    its volumes, by kind and key; ``volumes``: those of its claims, by name. ``evicted``:
    why it has to go, as its status will tell it, "" while it need not. ``stops_since``: when its
    kubelet began to stop it of its own accord; ``overdue``: for its ``activeDeadlineSeconds``.
    ``gated``: one of its readiness gates is shut.
    """

    key: ObjectKey
    uid: Uid
    requests: FrozenMap[str, int] = FrozenMap()
    state: str = "running"
    healthy: bool = True
    ready: bool = False
    ready_since: Since | None = None
    start_time: Mark = 0
    containers: tuple[ContainerRun, ...] = ()
    mounted: FrozenMap[str, Revision] = FrozenMap()
    volumes: tuple[str, ...] = ()
    evicted: str = ""
    stops_since: Moment | None = None
    overdue: bool = False
    gated: bool = False

    @property
    def is_known(self) -> bool:
        """Whether it is known what its containers do, be it that something holds them up."""
        return any(run.behaviour is not None or run.held_up_by for run in self.containers)


def with_containers(sandbox: Sandbox, containers: tuple[ContainerRun, ...], now: int) -> Sandbox:
    """The pod with its containers changed at this time, and ready if all that are to run are."""
    ready = all(each.ready for each in containers if each.stage != "init")
    since = sandbox.ready_since if ready == sandbox.ready or sandbox.overdue else now
    return evolve(sandbox, containers=containers, ready=ready, ready_since=since)


@frozen
class Machine:
    """A node's hardware and what runs on it.

    ``node``: the Node object that its kubelet registers. ``bad_images``: images whose containers
    never become ready. ``pods``: by uid. ``behaviours``: what containers do, by image, where that
    is known; ``missing_images``: those that cannot be pulled.
    ``granted``: objects that pods find although the API has none, ``ConfigMap default/web``;
    and readiness gates that count as open, ``ReadinessGate example.com/a``.
    ``static``: the pods that its own files say. ``attaches``: the volumes of claims have to be
    attached to it before a pod starts. ``forwarding``: where connections to Services end, as its
    proxy has written it. ``gone``: it was taken away, and never comes back. ``restarts``: by pod
    and container, what its disk still tells of them after a power failure.
    """

    node: Node
    bad_images: tuple[str, ...] = ()
    pods: FrozenMap[ObjectKey, Sandbox] = FrozenMap()
    forwarding: Forwarding = NO_RULES
    gone: bool = False
    behaviours: FrozenMap[str, Behaviour] = FrozenMap()
    missing_images: tuple[str, ...] = ()
    granted: tuple[str, ...] = ()
    static: tuple[Pod, ...] = ()
    attaches: bool = False
    restarts: FrozenMap[Uid, FrozenMap[str, Count]] = FrozenMap()

    @property
    def name(self) -> str:
        """Of its node."""
        return self.node.metadata.name

    def slot(self, position: int) -> Sandbox | None:
        """The pod at this position, in the order of the uids; None when there are fewer."""
        pods = tuple(self.pods.values())
        return pods[position] if position < len(pods) else None

    def with_pod(self, sandbox: Sandbox) -> Machine:
        """The machine with this pod running in the state given."""
        return evolve(self, pods=self.pods.set(sandbox.uid, sandbox))

    def without_pod(self, uid: str) -> Machine:
        """The machine without this pod."""
        return evolve(self, pods=self.pods.discard(uid))

    def powered_off(self) -> Machine:
        """The machine after a power failure: nothing runs, and its kernel knows no Services."""
        kept = self.restarts
        for sandbox in self.pods.values():
            if counts := {run.name: run.restarts for run in sandbox.containers if run.restarts}:
                kept = kept.set(sandbox.uid, FrozenMap(counts))
        return evolve(self, pods=FrozenMap(), forwarding=NO_RULES, restarts=kept)

    def in_use(self) -> dict[str, int]:
        """What its pods were promised, those that are still stopping included."""
        used = {PODS: 0}
        for sandbox in self.pods.values():
            if sandbox.state == "stopped":
                continue
            used[PODS] += 1
            for resource, amount in sandbox.requests.items():
                used[resource] = used.get(resource, 0) + amount
        return used


def lacking(machine: Machine, wanted: Mapping[str, int]) -> str | None:
    """The first resource that does not suffice for one more pod, None when all do."""
    used = machine.in_use()
    allocatable = machine.node.status.allocatable
    for resource, amount in sorted({**wanted, PODS: 1}.items()):
        free = allocatable.get(resource, 0) - used.get(resource, 0)
        if amount and amount > free:
            return resource
    return None
