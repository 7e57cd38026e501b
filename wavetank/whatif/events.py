"""What is done to nodes: they are drained, upgraded, removed, lost, and added.

Models ``kubectl drain --ignore-daemonsets`` and the surge upgrades of managed node pools. Rules of
this file: an event goes on until nothing moves any more. An eviction that is refused then is
refused for ever, since nothing is left that could change its budget.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from itertools import count

from wavetank.model.api.meta import key_of
from wavetank.model.api.node import IS_READY, Node, NodeSpec, NodeStatus
from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import Taint
from wavetank.model.controllers.cordon_taint import with_cordon_taint
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.snapshot import NodeInfo, with_node, with_nodes, with_pods
from wavetank.model.scheduler.spread import HOSTNAME
from wavetank.whatif.answer import Step
from wavetank.whatif.cluster import Cluster

UNREACHABLE = Taint("node.kubernetes.io/unreachable")

PASSING = (
    "node.kubernetes.io/",
    "node.cloudprovider.kubernetes.io/",
    "ToBeDeletedByClusterAutoscaler",
    "DeletionCandidateOfClusterAutoscaler",
    "karpenter.sh/disrupt",
    "aws-node-termination-handler/",
    "cloud.google.com/impending-node-termination",
)
"""How the keys of taints begin that tell of one machine's state, and not of its pool."""


def cordon(cluster: Cluster, name: str, *, is_on: bool = True) -> None:
    """The node takes no more pods, or does again; with the taint that goes with it."""
    node = cluster.node(name).node
    cluster.set_node(with_cordon_taint(evolve(node, spec=evolve(node.spec, unschedulable=is_on))))
    cluster.do(Step("cordon" if is_on else "uncordon", name))


def _begin(cluster: Cluster, name: str) -> None:
    """The pods are listed once: one that tolerates the cordon and comes back is left alone."""
    cluster.do(Step("drain", name))
    cluster.refused.update({key_of(pod): pod for pod in cluster.movable(name)})


def stuck(cluster: Cluster) -> set[str]:
    """The nodes whose drain does not end."""
    return {pod.spec.node_name for pod in cluster.refused.values()}


def drain(names: Sequence[str], cluster: Cluster) -> None:
    """All are cordoned, then emptied one after the other."""
    for name in names:
        cordon(cluster, name)
    for name in names:
        _begin(cluster, name)
        cluster.evict()


def evict_in_turn(names: Sequence[str], keys: Sequence[str], cluster: Cluster) -> None:
    """A drain by hand: each of these pods is evicted when the one before has been replaced."""
    for name in names:
        cordon(cluster, name)
    pods = {key_of(pod): pod for name in names for pod in cluster.movable(name)}
    for key in keys:
        cluster.refused[key] = pods[key]
        cluster.evict()


def remove(names: Sequence[str], cluster: Cluster) -> None:
    """They are drained, and deleted when they are empty."""
    drain(names, cluster)
    _finish(cluster, names, names)


def wave(names: Sequence[str], surge: int, cluster: Cluster) -> None:
    """They are drained at once. The first ``surge`` get a replacement before, and are removed; the
    others come back. None waits for another."""
    add(names[:surge], cluster)
    for name in names:
        cordon(cluster, name)
    for name in names:
        _begin(cluster, name)
    cluster.evict()
    _finish(cluster, names, names[:surge])


def _finish(cluster: Cluster, names: Sequence[str], removed: Sequence[str]) -> None:
    left = set(names)
    while empty := sorted(left - stuck(cluster)):
        left.difference_update(empty)
        for name in empty:
            if name in removed:
                cluster.do(Step("remove", name))
                _delete(cluster, name)
            else:
                cordon(cluster, name, is_on=False)
        cluster.fresh = deque(empty)
        cluster.settle()
        cluster.evict()


def lose(names: Sequence[str], cluster: Cluster) -> None:
    """They are gone with their pods; no budget is asked."""
    cluster.steps += [Step("lose", name) for name in names]
    for name in names:
        _delete(cluster, name)
    cluster.settle()


def black_out(names: Sequence[str], cluster: Cluster) -> None:
    """The same, but their Node objects stay, tainted: to spread constraints they still count."""
    for name in names:
        node = evolve(
            cluster.node(name).node, spec=NodeSpec(taints=(UNREACHABLE,)), status=NodeStatus()
        )
        _delete(cluster, name)
        cluster.snapshot = with_node(cluster.snapshot, NodeInfo(node))
    cluster.settle()


def _delete(cluster: Cluster, name: str) -> None:
    for pod in cluster.movable(name):
        cluster.take_away(pod, "vanish")
    for pod in cluster.node(name).pods:
        cluster.take_away(pod, "", anew=False)
    for pod in _waiting_for(cluster, name):
        del cluster.pending[key_of(pod)]
    cluster.snapshot = with_nodes(cluster.snapshot, {name: None})


def _waiting_for(cluster: Cluster, name: str) -> list[Pod]:
    """The daemons for which the node has no room; on a new one they come first."""
    return [
        cluster.pending[k] for k in cluster.facts.unserved.get(name, ()) if k in cluster.pending
    ]


def new_node(like: Node, name: str) -> Node:
    """One more of the node's pool and zone, without what its condition has brought on it."""
    was = (like.metadata.name, like.metadata.labels.get(HOSTNAME))
    host = name[-63:].lstrip("-.")  # no label is longer
    labels = {
        key: host if value in was and key.endswith(("hostname", "node", "nodename")) else value
        for key, value in like.metadata.labels.items()
    }
    taints = tuple(t for t in like.spec.taints if not t.key.startswith(PASSING))
    return Node(
        evolve(like.metadata, name=name, labels=FrozenMap(labels)),
        NodeSpec(taints=taints),
        evolve(like.status, conditions=(IS_READY,), images=()),
    )


def add(likes: Sequence[str], cluster: Cluster) -> None:
    """For each of these nodes one like it joins, with the same daemons and attach limits."""
    for like in likes:
        names = (f"{like}-new" + (f"-{number}" if number > 1 else "") for number in count(1))
        name = next(each for each in names if cluster.snapshot.named(each) is None)
        model, storage = cluster.node(like), cluster.snapshot.storage
        there = (*model.pods, *_waiting_for(cluster, like))
        copied = [pod for pod in there if cluster.facts.stays(key_of(pod))]
        daemons = [
            evolve(
                pod,
                metadata=evolve(pod.metadata, name=f"{pod.metadata.name}-{name}"),
                spec=evolve(pod.spec, node_name=name),
            )
            for pod in copied
        ]
        for pod in copied:
            if pod.status.ready:
                cluster.healthy.update(cluster.facts.guards.get(key_of(pod), ()))
        info = with_pods(NodeInfo(new_node(model.node, name)), daemons)
        if storage is not None and like in storage.limits:
            limits = FrozenMap(storage.limits).set(name, storage.limits[like])
            storage = evolve(storage, limits=limits)
        cluster.snapshot = evolve(with_node(cluster.snapshot, info), storage=storage)
        cluster.do(Step("add", name, why=like))
        cluster.fresh.append(name)
    if likes:
        cluster.settle()
