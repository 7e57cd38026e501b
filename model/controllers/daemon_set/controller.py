"""One sync of a DaemonSet: pods where they are missing, then the next step of an update.

Models ``daemon_controller.go`` and ``update.go`` (pkg/controller/daemon). Rules of this file: it
waits until its cache shows what it has asked for (``expectations.py``). A failed pod is deleted at
once the first time; if its node goes on refusing, it takes longer each time, else controller and
kubelet would keep each other busy (kubernetes/kubernetes#30628).
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from attrs import frozen

from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, available_in
from wavetank.model.apiserver.requests import Response
from wavetank.model.client.asks import (
    Ask,
    Recall,
    Reconciled,
    Reconciling,
    Remember,
    again_after,
)
from wavetank.model.client.controller import Controller, WatchEvent, key_of_owner, owner_key
from wavetank.model.client.view import View
from wavetank.model.controllers.adoption import claim, keys_for_orphan
from wavetank.model.controllers.daemon_set.nodes import new_pod, node_for, should_run
from wavetank.model.controllers.daemon_set.placing import Plan, by_node, to_place, to_update
from wavetank.model.controllers.daemon_set.status import status_of
from wavetank.model.controllers.expectations import (
    EXPECTATIONS_TTL,
    Expectations,
    create_pods,
    delete_pods,
    may_sync_pods,
    observe,
)
from wavetank.model.controllers.revisions import HASH, forget_old, versions_of
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program, program
from wavetank.model.sorts import Moment, ProcessName

BURST_REPLICAS = 250
"""Pods that are created or deleted in one sync at most."""

LONGEST_WAIT = 900
"""Seconds after which a failed pod is deleted at the latest."""

Memory = FrozenMap[str, Any]
"""What is expected of each DaemonSet, by its uid; :class:`Failures` by uid and node."""


@frozen
class Failures:
    """Pods of a DaemonSet fail on a node.

    ``wait``: seconds for which the next one is left alone. ``since``: when the last one was
    deleted, in seconds of the controller's clock.
    """

    wait: int
    since: Moment


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Bring the pods one step nearer to one on each node, and report."""
    owner = view.get(DaemonSet, key)
    if owner is None or is_deleting(owner):
        return Reconciled(note="it is gone")
    versions = yield from versions_of(view, owner)
    if isinstance(versions, Response):
        return again_after(versions)
    hashed = versions.wanted.metadata.labels[HASH]
    claimed = yield from claim(view, owner, owner.spec.selector, Pod)
    if isinstance(claimed, Response):
        return again_after(claimed)
    nodes, pods = view.list(Node), by_node(claimed)
    failed, wait = None, None
    if (yield from _may_sync(owner, view.now)):
        plan = to_place(owner, nodes, pods, hashed, view.now)
        plan, wait = yield from without_hot_loop(owner, plan, view.now)
        failed = yield from _carry_out(owner, plan, hashed, view.now)
        rolls = owner.spec.update_strategy.type == "RollingUpdate"
        if failed is None and rolls and (yield from _may_sync(owner, view.now)):
            plan = to_update(owner, nodes, pods, hashed, view.now)
            failed = yield from _carry_out(owner, plan, hashed, view.now)
    in_use = {pod.metadata.labels.get(HASH) for pod in claimed}
    live = [each.metadata.name for each in versions.every if each.metadata.labels[HASH] in in_use]
    kept = owner.spec.revision_history_limit - len({*live} - {versions.wanted.metadata.name})
    forgotten = yield from forget_old(view, versions, kept, live)  # old ones in use count too
    status = status_of(owner, nodes, pods, hashed, versions.collisions, view.now)
    if status != owner.status:
        answer: Response = yield view.update_status(evolve(owner, status=status))
        failed = failed if answer.ok else answer
    failed = failed or forgotten
    if failed is not None:
        return again_after(failed)
    ripe = available_in(claimed, owner.spec.min_ready_seconds, view.now)
    waits = [each for each in (wait, ripe) if each]
    memory: Memory = yield Recall()
    if not memory.get(owner.metadata.uid, Expectations()).fulfilled:
        waits.append(EXPECTATIONS_TTL + 1)  # what never shows, no event tells of
    wanted = status.desired_number_scheduled
    note = f"{status.current_number_scheduled} of {wanted} nodes have their pod"
    return Reconciled(min(waits, default=None), note)


def _may_sync(owner: DaemonSet, now: int) -> Program[Ask, Any, bool]:
    memory: Memory = yield Recall()
    return may_sync_pods(memory.get(owner.metadata.uid), now)


def _carry_out(
    owner: DaemonSet, plan: Plan, hashed: str, now: int
) -> Program[Ask, Any, Response | None]:
    """Make and delete pods. Gives the answer that failed, if any."""
    nodes, gone = plan.nodes[:BURST_REPLICAS], plan.gone[:BURST_REPLICAS]
    if not nodes and not gone:
        return None
    uid = owner.metadata.uid
    new = [new_pod(owner, hashed, node) for node in nodes]
    refused = yield from create_pods(uid, new, now, gone=gone)
    failed = yield from delete_pods(uid, gone, now, are_expected=True)
    return refused or failed


def without_hot_loop(
    owner: DaemonSet, plan: Plan, now: int
) -> Program[Ask, Any, tuple[Plan, int | None]]:
    """The plan without failed pods that have to wait; in how many seconds to look again."""
    memory: Memory = yield Recall()
    left: list[Pod] = []
    waits: list[int] = []
    for pod in plan.failed:
        key = f"{owner.metadata.uid} {node_for(pod)}"
        before: Failures | None = memory.get(key)
        if before is None or now - before.since > 2 * LONGEST_WAIT:
            memory = memory.set(key, Failures(1, Moment(now)))
        elif now - before.since < before.wait:
            left.append(pod)
            waits.append(before.wait)
        else:
            memory = memory.set(key, Failures(min(2 * before.wait, LONGEST_WAIT), Moment(now)))
    yield Remember(memory)
    gone = tuple(pod for pod in plan.gone if pod not in left)
    return evolve(plan, gone=gone), min(waits, default=None)


def _observe(memory: Memory, event: WatchEvent) -> Memory:
    """What is expected, as by all who make pods; a DaemonSet that is gone is forgotten."""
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
    """The DaemonSets that lack a pod on a new or changed node, or may have a wrong one there.

    As ``syncNodeUpdate``: where only their counts change, or the node goes, none is woken.
    """
    node, old = event.obj, event.old
    if event.type == "DELETED":
        return
    if old and (node.spec.taints, node.metadata.labels) == (old.spec.taints, old.metadata.labels):
        return
    there = {key_of_owner(DaemonSet.kind, pod) for pod in view.on_node(Pod, node.metadata.name)}
    for owner in view.list(DaemonSet):
        wanted, may_stay = should_run(owner, node)
        is_amiss = not may_stay or owner.status.number_misscheduled
        if is_amiss if key_of(owner) in there else wanted:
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
