"""In-memory scheduler state that persists between scheduling cycles and is lost on restart.

Models the assumed pods of ``internal/cache``, the nominator of ``internal/queue`` and the set of
pods whose victims are being deleted (``framework/preemption/executor.go``). Entries are stored by
pod key and include the UID, so a recreated pod of the same name inherits nothing.
"""

from __future__ import annotations

from attrs import field

from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.client.controller import WatchEvent
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.config import SchedulerConfig
from wavetank.model.scheduler.plugin import Plugin
from wavetank.model.semantic_types import Mark, Moment, NodeName, ObjectKey, Revision, Uid
from wavetank.model.values import frozen

DEFAULT_SCHEDULER_CONFIG = SchedulerConfig()


@frozen
class AssumedPod:
    """An assumed pod: it counts against its node before its binding is observed.

    - ``uid``: the pod's UID.
    - ``node_name``: the selected node.
    - ``bound_at``: when it was assumed, in seconds on the scheduler's clock.
    - ``waits_for``: the plugin that is delaying its binding, or "".
    - ``is_slow``: whether other steps can interleave between the decision and the bind request.
    - ``written``: (kind, key, new resourceVersion) of each claim and volume that PreBind updated.
    """

    uid: Uid
    node_name: NodeName
    bound_at: Mark
    waits_for: str = ""
    is_slow: bool = False
    written: tuple[tuple[str, ObjectKey, Revision], ...] = ()


@frozen
class FailedAttempt:
    """A pod whose last scheduling attempt failed.

    - ``uid``: the pod's UID.
    - ``plugins``: the sorted names of the plugins that rejected it.
    - ``backoff``, ``until``: the length of its backoff in seconds, and when that ends.
    - ``is_error``: it failed after a node was selected, and is retried without waiting for an
      event.
    - ``had_no_nodes``: the cluster had no node. The first one does not end its backoff.
    """

    uid: Uid
    plugins: tuple[str, ...]
    backoff: int
    until: Moment
    is_error: bool = False
    had_no_nodes: bool = False


@frozen
class Nominated:
    """A preemptor's nomination: the pod's ``uid``, and the ``node_name`` being freed for it."""

    uid: Uid
    node_name: NodeName


@frozen
class SchedulerMemory:
    """The state of one scheduler process.

    - ``assumed``: the assumed pods by key, until the cache shows them as bound.
    - ``failed``: the unbound pods whose last attempt failed, by key.
    - ``nominated``: the nominated pods, by key.
    - ``preempting``: by key, the UID of each preemptor that has not reached its last victim yet.
    - ``next_node``: the index of the node at which the next search starts.
    - ``config``: the configuration read at startup, or None for the default.
    - ``plugins``: the custom plugins that the scheduler is built with.
    - ``tells``: whether it writes the ``PodScheduled=False`` condition to pods.
    - ``last_victims``: by the UID of a preemptor, its last victim while that is being deleted.
    - ``infers_owners``: whether it takes the selector of a pod's controller from the pod's labels,
      so that the default spread constraints apply without informers for the controllers.
    """

    assumed: FrozenMap[ObjectKey, AssumedPod] = FrozenMap()
    failed: FrozenMap[ObjectKey, FailedAttempt] = FrozenMap()
    nominated: FrozenMap[ObjectKey, Nominated] = FrozenMap()
    preempting: FrozenMap[ObjectKey, Uid] = FrozenMap()
    next_node: int = 0
    config: SchedulerConfig | None = None
    plugins: tuple[Plugin, ...] = ()
    tells: bool = False
    last_victims: FrozenMap[Uid, ObjectKey] = field(default=FrozenMap(), metadata={"digest": False})
    infers_owners: bool = False


def nominate(memory: SchedulerMemory, key: str, pod: Pod, node_name: str) -> SchedulerMemory:
    """Return the memory with the pod nominated for the node; "" clears the nomination."""
    if not node_name:
        nominated = memory.nominated.discard(key)
    else:
        nominated = memory.nominated.set(key, Nominated(pod.metadata.uid, node_name))
    return memory if nominated is memory.nominated else evolve(memory, nominated=nominated)


def record_early_nomination(
    memory: SchedulerMemory, key: str, pod: Pod, node_name: str
) -> SchedulerMemory:
    """Record the nomination at decision time, before the pod's status reflects it.

    Kubernetes 1.13 and earlier do not (kubernetes/kubernetes#72124).
    """
    return nominate(memory, key, pod, node_name)


def is_responsible_for_pod(memory: SchedulerMemory, pod: Pod) -> bool:
    """Return whether the pod names one of this scheduler's profiles. Others only occupy nodes."""
    profiles = (memory.config or DEFAULT_SCHEDULER_CONFIG).profiles
    return any(each.scheduler_name == pod.spec.scheduler_name for each in profiles)


def observe_pod_event(memory: SchedulerMemory, event: WatchEvent) -> SchedulerMemory:
    """Sync the nomination with the pod's status, and clear its failure once it needs no node.

    A nomination made here that is not yet in the status is kept (``UpdateNominatedPod``).
    """
    if event.kind != Pod.kind:
        return memory
    pod: Pod = event.obj
    needs_no_node = event.type == "DELETED" or pod.spec.node_name or is_terminal(pod)
    old = event.old
    if needs_no_node or old is None or old.metadata.uid != pod.metadata.uid:
        if event.key in memory.failed:
            memory = evolve(memory, failed=memory.failed.discard(event.key))
    elif old.status.nominated_node_name == pod.status.nominated_node_name == "":
        return memory
    nominated_node = "" if needs_no_node else pod.status.nominated_node_name
    return nominate(
        memory, event.key, pod, nominated_node if is_responsible_for_pod(memory, pod) else ""
    )
