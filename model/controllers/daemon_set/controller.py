"""DaemonSet sync: creates missing pods, then advances a rolling update.

Models ``daemon_controller.go`` and ``update.go`` (pkg/controller/daemon). The controller waits
until its cache reflects its own creates and deletes (``expectations.py``). The first failed pod on
a node is deleted immediately. Further failures there are deleted with exponential backoff, to avoid
a hot loop with a kubelet that keeps rejecting the pod (kubernetes/kubernetes#30628).
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, available_in
from wavetank.model.apiserver.requests import Response
from wavetank.model.client.controller import Controller, WatchEvent, key_of_owner, owner_key
from wavetank.model.client.effects import (
    Ask,
    Look,
    Recall,
    Reconciled,
    Reconciling,
    Remember,
    again_after,
)
from wavetank.model.client.flags import COUNTED_DELETIONS
from wavetank.model.client.view import View
from wavetank.model.controllers.adoption import claim, keys_for_orphan, orphans_of, refers_to
from wavetank.model.controllers.daemon_set.nodes import new_pod, node_for, should_run
from wavetank.model.controllers.daemon_set.planning import (
    ByNode,
    Plan,
    by_node,
    to_place,
    to_update,
)
from wavetank.model.controllers.daemon_set.status import status_of
from wavetank.model.controllers.expectations import (
    CountedExpectations,
    Expectations,
    create_pods,
    delete_pods,
    expiry_in,
    may_sync_pods,
    observe,
    with_expiry,
)
from wavetank.model.controllers.revisions import HASH, Versions, forget_old, versions_of
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program, program
from wavetank.model.semantic_types import Moment, ProcessName
from wavetank.model.values import frozen

BURST_REPLICAS = 250
"""Maximum number of pods created, and of pods deleted, in one sync."""

LONGEST_WAIT = 900
"""Maximum backoff before a failed pod is deleted, in seconds."""

Memory = FrozenMap[str, Any]
"""Expectations by DaemonSet UID, and :class:`Failures` by UID and node name."""


@frozen
class Failures:
    """Backoff state for a DaemonSet's failed pods on one node.

    ``wait``: seconds before the next failed pod can be deleted. ``since``: when the last one was
    deleted, in seconds on the controller's clock.
    """

    wait: int
    since: Moment


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Create and delete pods toward one per eligible node, then update the status."""
    owner = view.get(DaemonSet, key)
    if owner is None or is_deleting(owner):
        return Reconciled(note="the DaemonSet no longer exists")
    versions = yield from versions_of(view, owner)
    if isinstance(versions, Response):
        return again_after(versions)
    hashed = versions.wanted.metadata.labels[HASH]
    expected: Expectations | None = (yield Recall()).get(owner.metadata.uid)
    if expected is None and view.flag(COUNTED_DELETIONS):
        yield Remember((yield Recall()).set(owner.metadata.uid, CountedExpectations()))
    claimed = yield from claim(view, owner, owner.spec.selector, Pod)
    if isinstance(claimed, Response):
        return again_after(claimed)
    nodes, pods = view.list(Node), by_node(claimed)
    failed, wait = None, None
    may_sync = may_sync_pods(expected, view.now)
    plan = to_place(owner, nodes, pods, hashed, view.now)
    if may_sync and expected and plan.nodes:
        may_sync = not (yield from _has_missed_pods(view, owner, versions))
    if may_sync:
        plan, wait = yield from without_hot_loop(owner, plan, view.now)
        failed = yield from _carry_out(owner, plan, hashed, view.now)
        rolls = owner.spec.update_strategy.type == "RollingUpdate"
        if failed is None and rolls and (yield from _may_sync(owner, view.now)):
            placed = plan.nodes  # ``pods`` lacks their new pods; the real controller lists again
            plan = to_update(owner, nodes, pods, hashed, view.now)
            if isinstance(expected, CountedExpectations):
                # Upstream visits the nodes in random order. This is the worst one.
                last = [node_for(e) for e in claimed if e.metadata.uid == expected.forgotten]
                plan = to_update(owner, nodes, pods, hashed, view.now, last)
            plan = evolve(plan, nodes=tuple(node for node in plan.nodes if node not in placed))
            failed = yield from _carry_out(owner, plan, hashed, view.now)
    in_use = {pod.metadata.labels.get(HASH) for pod in claimed}
    live = [each.metadata.name for each in versions.every if each.metadata.labels[HASH] in in_use]
    kept = owner.spec.revision_history_limit - len({*live} - {versions.wanted.metadata.name})
    cleanup_failure = yield from forget_old(
        view, versions, kept, live
    )  # revisions in use also count
    status = status_of(owner, nodes, pods, hashed, versions.collisions, view.now)
    if status != owner.status:
        response: Response = yield view.update_status(evolve(owner, status=status))
        failed = failed if response.ok else response
    failed = failed or cleanup_failure
    if failed is not None:
        return again_after(failed)
    seconds = owner.spec.min_ready_seconds
    until_available = available_in(_with_timers(pods, seconds), seconds, view.now)
    waits = [each for each in (wait, until_available) if each]
    expiry = expiry_in((yield Recall()), owner.metadata.uid)
    expiry = expiry or available_in(claimed, seconds, view.now)  # a lost timer is muted too
    wanted = status.desired_number_scheduled
    note = f"scheduled on {status.current_number_scheduled} of {wanted} nodes"
    return with_expiry(Reconciled(min(waits, default=None), note), expiry)


def _with_timers(pods: ByNode, min_ready_seconds: int) -> Iterator[Pod]:
    """Yield the pods whose availability triggers a sync.

    A status update sets a timer for each node's oldest pod. A surge pod has only that of
    ``updatePod``, which the work queue drops if an earlier one is pending (anomaly D20). These
    timers have a second to spare.
    """
    yield from (here[0] for here in pods.values())
    ready = (pod for here in pods.values() for pod in here if pod.status.ready)
    started = None
    for pod in sorted(ready, key=lambda each: each.status.ready_since or 0):
        since = pod.status.ready_since or 0
        if started is None or since > started + min_ready_seconds:
            started = since
        if since <= started + 1:
            yield pod


def _may_sync(owner: DaemonSet, now: int) -> Program[Ask, Any, bool]:
    memory: Memory = yield Recall()
    return may_sync_pods(memory.get(owner.metadata.uid), now)


def _has_missed_pods(view: View, owner: DaemonSet, versions: Versions) -> Program[Ask, Any, bool]:
    """Return whether a new pod of the owner reached the cache while a revision was being written.

    That pod has met an expectation, but ``view`` lacks it. Its event has enqueued the owner again.
    The real controller lists pods only after it has checked its expectations.
    """
    owned = view.managed_by(ControllerRevision, owner.metadata.uid)
    cached = (*owned, *orphans_of(view, owner, owner.spec.selector, ControllerRevision))
    if sorted(cached, key=key_of) == sorted(versions.every, key=key_of):
        return False  # no request has been sent
    current: View = yield Look()
    pods = [pod for pod in current.managed_by(Pod, owner.metadata.uid) if refers_to(pod, owner)]
    return any(view.get(Pod, key_of(pod)) is None for pod in pods)


def _carry_out(
    owner: DaemonSet, plan: Plan, hashed: str, now: int
) -> Program[Ask, Any, Response | None]:
    """Create and delete the plan's pods. Return the failed response, if any."""
    nodes, gone = plan.nodes[:BURST_REPLICAS], plan.gone[:BURST_REPLICAS]
    if not nodes and not gone:
        return None
    uid = owner.metadata.uid
    new = [new_pod(owner, hashed, node) for node in nodes]
    create_failure = yield from create_pods(uid, new, now, gone=gone)
    delete_failure = yield from delete_pods(uid, gone, now, are_expected=True)
    return create_failure or delete_failure


def without_hot_loop(
    owner: DaemonSet, plan: Plan, now: int
) -> Program[Ask, Any, tuple[Plan, int | None]]:
    """Remove failed pods in backoff from the plan; return it and the requeue delay in seconds."""
    memory: Memory = yield Recall()
    in_backoff: list[Pod] = []
    waits: list[int] = []
    for pod in plan.failed:
        key = f"{owner.metadata.uid} {node_for(pod)}"
        backoff: Failures | None = memory.get(key)
        if backoff is None or now - backoff.since > 2 * LONGEST_WAIT:
            memory = memory.set(key, Failures(1, Moment(now)))
        elif now - backoff.since < backoff.wait:
            in_backoff.append(pod)
            waits.append(backoff.wait)
        else:
            memory = memory.set(key, Failures(min(2 * backoff.wait, LONGEST_WAIT), Moment(now)))
    yield Remember(memory)
    gone = tuple(pod for pod in plan.gone if pod not in in_backoff)
    return evolve(plan, gone=gone), min(waits, default=None)


def _observe(memory: Memory, event: WatchEvent) -> Memory:
    """Update the expectations from a watch event, and drop the state of a deleted DaemonSet."""
    if event.kind not in (Pod.kind, DaemonSet.kind):
        return memory
    memory = observe(memory, event)
    if event.kind == DaemonSet.kind and event.type == "DELETED":
        uid = event.obj.metadata.uid
        for key, _ in tuple(memory.items_between(f"{uid} ", f"{uid}!")):
            memory = memory.discard(key)
    return memory


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    match event.kind:
        case DaemonSet.kind:
            return (event.key,)
        case Node.kind:
            return tuple(_concerned(view, event))
        case _:
            return (*owner_key(DaemonSet.kind, event), *keys_for_orphan(view, event, DaemonSet))


def _concerned(view: View, event: WatchEvent) -> Iterator[str]:
    """Yield the DaemonSets that lack a pod on a new or changed node, or may have a wrong one there.

    As in ``syncNodeUpdate``, nothing is enqueued if only status counts would change, or if the node
    is deleted.
    """
    node, old = event.obj, event.old
    if event.type == "DELETED":
        return
    if old and (node.spec.taints, node.metadata.labels) == (old.spec.taints, old.metadata.labels):
        return
    with_pod = {key_of_owner(DaemonSet.kind, pod) for pod in view.on_node(Pod, node.metadata.name)}
    for owner in view.list(DaemonSet):
        wanted, may_stay = should_run(owner, node)
        may_be_misscheduled = not may_stay or owner.status.number_misscheduled
        if may_be_misscheduled if key_of(owner) in with_pod else wanted:
            yield key_of(owner)


DAEMON_SET = Controller(
    name=ProcessName("daemonset-controller"),
    watches=("DaemonSet", "Pod", "Node", ControllerRevision.kind),
    reconcile=reconcile,
    keys=_keys,
    start=FrozenMap(),
    observe=_observe,
    reads_its_writes=True,
    for_kinds=("DaemonSet",),
)
