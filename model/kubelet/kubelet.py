"""The kubelet: makes the node run the pods that are bound to it, and reports.

Models ``syncLoop``, pod admission, the status manager and the lease controller (pkg/kubelet). A
kubelet is a controller of its node: a key is a pod, or :data:`HEARTBEAT`. Rules of this file: it
works from its own cache, also while it is cut off, and finds what runs on its machine when it
starts. It says what there is before it changes it. The API object is removed only when the
containers have stopped, and only if it is still the same pod (uid). What it remembers besides is in
``containers.py``.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.coordination import NODE_LEASES, Lease, LeaseSpec
from wavetank.model.api.meta import ObjectMeta, key_of, with_condition
from wavetank.model.api.node import READY as NODE_READY
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.apiserver.requests import Create, Response, Update, UpdateStatus
from wavetank.model.client.asks import Ask, Enqueue, Reconciled, Reconciling, Tell
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.admission import admit_all, refusal, refused_again
from wavetank.model.kubelet.containers import Memory
from wavetank.model.kubelet.mounting import still_in_use
from wavetank.model.kubelet.pressure import (
    EVICTED,
    failed,
    is_turned_away,
    relieve,
    with_shortages,
)
from wavetank.model.kubelet.probing import look_again, probe
from wavetank.model.kubelet.references import follows, read_again
from wavetank.model.kubelet.reporting import remove, report
from wavetank.model.kubelet.starting import may_be_held_up, start_containers, taken_on
from wavetank.model.kubelet.static_pods import mirrored, static_pod_of
from wavetank.model.kubelet.status import reported_status
from wavetank.model.kubelet.stopping import terminate
from wavetank.model.machines.commands import Inspect, KillPod, Note, StartPod
from wavetank.model.machines.machine import Machine, Sandbox
from wavetank.model.machines.observed import PodRejected
from wavetank.model.program import Program, program
from wavetank.model.sorts import ProcessName

HEARTBEAT = "heartbeat"
HEARTBEAT_SECONDS = 10

WORKERS = 4
"""Pods that a kubelet works on at once. Real ones have a worker a pod."""


def kubelet_of(node: str) -> ProcessName:
    """The name of the process that is the kubelet of this node."""
    return ProcessName(f"kubelet-{node}")


def kubelet(node: str) -> Controller:
    """The kubelet of this node."""
    return Controller(
        name=kubelet_of(node),
        watches=(f"Pod@{node}", f"Node@{node}"),
        reconcile=reconcile,
        keys=_keys,
        start=Memory(),
        first_keys=(HEARTBEAT,),
        workers=WORKERS,
        node=node,
    )


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    return (event.key,) if event.kind == Pod.kind else ()


@program
def reconcile(view: View, key: str) -> Reconciling:
    """The heartbeat, or one pod."""
    if key == HEARTBEAT:
        return (yield from heartbeat(view))
    return (yield from sync_pod(view, key))


def heartbeat(view: View) -> Program[Ask, Any, Reconciled]:
    """Clean up (``HandlePodCleanups``), renew the lease, register the node, report it ready."""
    yield from admit_all(view)
    machine: Machine = yield Inspect()
    name = machine.node.metadata.name
    for static in machine.static:
        if static.metadata.uid not in machine.pods:
            yield Enqueue((key_of(static),))  # one worker a pod, or an old status could win
        elif view.get(Pod, key_of(static)) is None:  # once it is there, its own key tells the rest
            yield from mirrored(view, machine, static)
    for sandbox in machine.pods.values():
        if machine.static and static_pod_of(machine, sandbox.key) is not None:
            continue
        pod = view.get(Pod, sandbox.key)
        if pod is None or pod.metadata.uid != sandbox.uid:  # it went while no kubelet was looking
            yield KillPod(sandbox.uid, "its object is gone")
    lease = Lease(
        ObjectMeta(name=name, namespace=NODE_LEASES), LeaseSpec(name, renew_time=view.now)
    )
    renewed: Response = yield Update(lease)
    if renewed.code == 404:
        yield Create(lease)
    if machine.attaches and (yield from still_in_use(view, (yield Inspect()))):
        return Reconciled(HEARTBEAT_SECONDS)
    node = view.get(Node, name)
    if machine.behaviours:
        short = yield from relieve(view, (yield Inspect()))
        if node is not None and with_shortages(node, short, view.now) is not node:
            yield view.update_status(with_shortages(node, short, view.now))
            return Reconciled(HEARTBEAT_SECONDS)
    if node is None:
        yield Create(machine.node)
    elif node.status.ready != "True":
        told = with_condition(node.status.conditions, NODE_READY, "True", view.now)
        yield view.update_status(evolve(node, status=evolve(node.status, conditions=told)))
    return Reconciled(HEARTBEAT_SECONDS)


def sync_pod(view: View, key: str) -> Program[Ask, Any, Reconciled | None]:
    """Bring one pod's containers to where its object wants them, and its status up to date."""
    pod = view.get(Pod, key)
    yield from admit_all(view)
    machine: Machine = yield Inspect()
    static = static_pod_of(machine, key) if machine.static else None
    if static is not None:
        return (yield from run_pod(view, (yield from mirrored(view, machine, static))))
    for sandbox in machine.pods.values():
        if sandbox.key == key and (pod is None or sandbox.uid != pod.metadata.uid):
            yield KillPod(sandbox.uid, "its object is gone")
    if pod is None:
        return None
    uid = pod.metadata.uid
    if is_terminal(pod):
        yield KillPod(uid, "its pod is at its end")
        yield from remove(pod, machine.pods.get(uid), view.now)
        return None
    if pod.metadata.deletion_timestamp is not None:
        return (yield from terminate(view, pod))
    refused = yield from refused_again(view, pod)
    if refused is not None:
        yield KillPod(uid, f"it is refused: {refused}")
        yield from reject(machine, pod, refused)
        return None
    return (yield from run_pod(view, pod))


def run_pod(view: View, pod: Pod) -> Program[Ask, Any, Reconciled | None]:
    """Take the pod on if the node has room for it; start, ask and tell what there is to."""
    machine: Machine = yield Inspect()
    running = machine.pods.get(pod.metadata.uid)
    if running is None:
        reason = yield from refusal(view, pod)
        machine = yield Inspect()
        if machine.behaviours and is_turned_away(view.get(Node, machine.name), pod):
            reason = EVICTED
        if reason is not None:
            yield from reject(machine, pod, reason)
            return None
        running = taken_on(machine, pod, view.now)
        yield StartPod(running)
        if not (running.is_known or may_be_held_up(machine, pod)):
            yield from report(pod, running)
            return None
    if running.evicted:
        if any(run.state == "running" for run in running.containers):
            return Reconciled(1)
        if running.state == "stopped":  # it was told so, and the cache does not know yet
            return None
        # The cache may not know yet what was last written: the machine knows how often they ran.
        pod = evolve(pod, status=reported_status(pod, running))
        answer: Response = yield UpdateStatus(failed(pod, EVICTED, running.evicted))
        if answer.ok:  # until it is told, only the machine knows; the key is tried again
            yield KillPod(running.uid, "it is evicted")
            yield Note(evolve(running, state="stopped"))
        return None
    if running.is_known:
        running = yield from probe(pod, running, view.now)
    if _has_begun(running) and follows(pod):
        running = yield from read_again(pod, running)
    pod = yield from report(pod, running)
    done = yield from start_containers(pod)
    if not (machine.behaviours or follows(pod)):
        return done
    return (yield from look_again(pod, done, view.now))


def _has_begun(sandbox: Sandbox) -> bool:
    """Whether its volumes are there: a container was started."""
    return any(run.started_at is not None for run in sandbox.containers)


def reject(machine: Machine, pod: Pod, reason: str) -> Program[Ask, Any, None]:
    """The pod is not started, and fails. That it has is noted until the cache shows it."""
    key, uid = key_of(pod), pod.metadata.uid
    yield Tell(PodRejected(machine.node.metadata.name, key, uid, reason))
    answer: Response = yield UpdateStatus(failed(pod, reason))
    if answer.ok:
        yield Note(Sandbox(key, uid, state="stopped", evicted=reason))
