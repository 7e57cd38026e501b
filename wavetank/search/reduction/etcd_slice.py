"""The slice for claims about etcd: the control plane's hosts, with few of their clients.

Workloads, controllers and kubelets affect etcd only by writing to it. Without a quota or a slow
disk, it matters that they write, so that a stopped member falls behind, but not how much. One
kubelet keeps writing. Components with a Lease exit in an outage, and their host is not ready until
they have restarted. If a test reads that, the scheduler stands for them all.

The whole cluster is searched instead in these cases:

- Options: ``reduce = False``, ``config``, ``margins``, a quota, varied durations or placements of
  pods, a cold start, or all the built-in invariants.
- The manifests have an admission webhook, or a disturbance is not in ``SLICE_DISTURBANCES``.
- The code uses ``kubectl``, ``workers``, ``converge``, a compaction or a restore.
- It reads a cache through ``api_client``, or uses that with manifests that can change its answers.
- It reads a revision, a database's size, or more of the state than its clock, leaders and hosts.
- An outage on the slice ends less than two election timeouts before the claim's limit, or a failure
  does not repeat on the whole cluster.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from wavetank.core.variants.restrictions import with_cluster_config
from wavetank.model.cluster.hosts import topology_of
from wavetank.model.interface import Row
from wavetank.model.scheduler.scheduler import SCHEDULER_PROCESS_NAMES
from wavetank.search.reduction.dependencies import WORKLOAD_KINDS
from wavetank.search.reduction.reads import ClaimReads, ReadWatcher, WatchedState

SLICE_DISTURBANCES = frozenset(
    (
        *("crash_host", "cut_host", "pause_host", "lose_zone", "crash_server"),
        *("pause_member", "raft.crash", "raft.cut", "raft.isolate"),
        *("add_member", "promote_member", "remove_member", "move_etcd_leader"),
        *("defragment_member", "save_snapshot"),
    )
)
"""The faults and operations whose effect on etcd depends on no client, message or revision.

They are listed by name, so that a new one gets the whole cluster.
"""

_KINDS_UNSEEN_BY_CLIENT = frozenset((*WORKLOAD_KINDS, "Service", "Ingress", "PodDisruptionBudget"))

_SLICE_QUERIES = frozenset(("clock", "leader", "leaders"))


def etcd_slice_config(config: Any, reads: ClaimReads) -> Any:
    """Return the slice of a ``FullConfig`` with hosts. A host that is a Node keeps its kubelet."""
    hosts = {each.name for each in config.kube.control_plane.all_hosts}
    nodes = config.kube.nodes
    workers = [each for each in nodes if each.metadata.name not in hosts]
    return with_cluster_config(
        config,
        nodes=tuple(each for each in nodes if each.metadata.name in hosts or each is workers[0]),
        controllers=SCHEDULER_PROCESS_NAMES[:1],
        disabled_controllers=() if reads.host_readiness else SCHEDULER_PROCESS_NAMES[:1],
        extra_controllers=(),
        schedulers=(),
        objects=(),
        edits=(),
        static_pods=(),
        running=None,
        adopts_running=False,
    )


def fits_etcd_slice(disturbances: Iterable[Row[Any]]) -> bool:
    """Return whether these kinds of disturbance do the same to etcd on the slice."""
    return all(each.name in SLICE_DISTURBANCES for each in disturbances)


class EtcdWatcher(ReadWatcher):
    """Ends a run on the slice as soon as it depends on more than the hosts and etcd's members."""

    def view(self, state: Any) -> Any:
        return _WatchedHosts(state, self)

    def note_etcd_clients(self, reason: str) -> None:
        self.note_everything(reason)

    def note_api_client(self) -> None:
        """The slice lacks the manifests, so none of them may take part in such a request."""
        objects = self._graph.plane.config.objects
        if any(each.kind not in _KINDS_UNSEEN_BY_CLIENT for each in objects):
            super().note_api_client()

    def note_lost_node(self, name: str, run: object) -> None:
        """Allow the loss of a host's zone. Any other fault of a node has already ended the run."""
        if all(host.zone != name for host in topology_of(self._graph.plane).all_hosts):
            self.note_everything("loses a zone that may have only workers")


class _WatchedHosts(WatchedState):
    """Stands in for a ``FullState``."""

    __slots__ = ()
    _watcher: EtcdWatcher

    def __getattr__(self, name: str) -> Any:
        if name in ("host", "hosts"):
            self._watcher.note_host_readiness()
        elif name not in _SLICE_QUERIES:
            self._watcher.note_everything(f"reads state.{name}")
        return getattr(self._state, name)
