"""Kubelet sync loop: runs the pods bound to a node and reports their status.

Models ``syncLoop``, pod admission, the status manager and the lease controller (pkg/kubelet). The
kubelet is modelled as a controller whose keys are pod keys or :data:`HEARTBEAT`. It works from its
own cache, even while partitioned, and discovers the running containers when it starts. It reports
the current state before changing it. It deletes a Pod object only after the containers have
stopped, and only if the UID still matches. Its in-memory state is defined in ``containers.py``.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.coordination import NODE_LEASES, Lease, LeaseSpec
from wavetank.model.api.meta import ObjectMeta, is_deleting, key_of, with_condition
from wavetank.model.api.node import READY as NODE_READY
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_active, is_terminal
from wavetank.model.api.resize_resources import DEFERRED
from wavetank.model.api.volume_attachment import with_in_use
from wavetank.model.apiserver.requests import Create, Response, Update, UpdateStatus
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.effects import (
    Ask,
    Enqueue,
    Recall,
    Reconciled,
    Reconciling,
    Remember,
    Tell,
)
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.admission import admit_all, known_node, refusal, refused_again
from wavetank.model.kubelet.containers import Memory, to_start
from wavetank.model.kubelet.pressure import (
    is_turned_away,
    relieve,
    with_shortages,
)
from wavetank.model.kubelet.probe_manager import probe, until_probes_turn
from wavetank.model.kubelet.references import SYNC_SECONDS, follows, read_again
from wavetank.model.kubelet.resize import RETRY_SECONDS, after_resize
from wavetank.model.kubelet.starting import has_begun, start_containers, taken_on
from wavetank.model.kubelet.static_pods import (
    awaits_mirror,
    has_no_mirror,
    mirrored,
    static_pod_of,
    told,
)
from wavetank.model.kubelet.status import (
    EVICTED,
    failed,
    has_done_its_work,
    last_status,
    still_runs,
)
from wavetank.model.kubelet.status_manager import report, with_gates
from wavetank.model.kubelet.termination import (
    removal,
    seconds_left,
    terminate,
    wind_down,
    with_its_end,
    without_unfounded_stop,
)
from wavetank.model.machines.commands import Inspect, KillPod, Note, StartPod
from wavetank.model.machines.machine import Machine, Sandbox
from wavetank.model.machines.observed import PodRejected
from wavetank.model.program import Program, program
from wavetank.model.semantic_types import ProcessName

HEARTBEAT = "heartbeat"
HEARTBEAT_SECONDS = 10

WORKERS = 4
"""Number of pods that a kubelet syncs concurrently. A real kubelet has one worker per pod."""


def kubelet_of(node: str) -> ProcessName:
    """Return the process name of the node's kubelet."""
    return ProcessName(f"kubelet-{node}")


def kubelet(node: str) -> Controller:
    """Build the kubelet controller for a node."""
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
    """Run the heartbeat or sync one pod, depending on the key."""
    memory: Memory = yield Recall()
    if not memory.has_begun:
        yield from admit_all(view, memory)
    if key == HEARTBEAT:
        return (yield from heartbeat(view))
    if unreported := memory.untold.get(key):
        yield Remember(evolve(memory, untold=memory.untold.discard(key)))
        pod = view.get(Pod, key)
        if pod is not None and pod.metadata.uid == unreported.metadata.uid and is_active(pod):
            yield from report_rejected(evolve(pod, status=unreported.status))
            return None
    return (yield from sync_pod(view, key))


def heartbeat(view: View) -> Program[Ask, Any, Reconciled]:
    """Clean up pods (``HandlePodCleanups``), renew the Lease, register the node, report it
    Ready.
    """
    machine: Machine = yield Inspect()
    name = machine.node.metadata.name
    for static in machine.static:
        if static.metadata.uid not in machine.pods or view.get(Pod, key_of(static)) is None:
            # sync on the pod's own worker, or a stale status could win
            yield Enqueue((key_of(static),))
    for sandbox in machine.pods.values():
        if static_pod_of(machine, sandbox.key) is not None:
            continue
        pod = view.get(Pod, sandbox.key)
        if pod is None or pod.metadata.uid != sandbox.uid:  # deleted while the kubelet was down
            yield KillPod(sandbox.uid, "the Pod object was deleted")
    lease = Lease(
        ObjectMeta(name=name, namespace=NODE_LEASES), LeaseSpec(name, renew_time=view.now)
    )
    renewed: Response = yield Update(lease)
    if renewed.code == 404:
        yield Create(lease)
    pressures = (yield from relieve(view, (yield Inspect()))) if machine.behaviours else None
    node = view.get(Node, name)
    if node is None:
        yield Create(machine.node)
        return Reconciled(HEARTBEAT_SECONDS)
    updated = node if pressures is None else with_shortages(node, pressures, view.now)
    if machine.attaches:
        machine = yield Inspect()
        updated = with_in_use(
            updated, {v for sandbox in machine.pods.values() for v in sandbox.volumes}
        )
    if node.status.ready != "True":
        ready = with_condition(updated.status.conditions, NODE_READY, "True", view.now)
        updated = evolve(updated, status=evolve(updated.status, conditions=ready))
    if updated != node:
        yield view.update_status(updated)
    return Reconciled(HEARTBEAT_SECONDS)


def sync_pod(view: View, key: str) -> Program[Ask, Any, Reconciled | None]:
    """Reconcile one pod's containers with its Pod object, and update its status."""
    pod = view.get(Pod, key)
    machine: Machine = yield Inspect()
    static = static_pod_of(machine, key)
    if static is not None:
        with_status = yield from mirrored(view, machine, static)
        result = yield from run_pod(view, with_status)
        if (
            pod is not None
            and (with_status is static or has_no_mirror(with_status))
            and (result is None or result.requeue_after is None)
        ):
            # Resync: no event follows if the mirror pod could not be replaced.
            return Reconciled(SYNC_SECONDS)
        return result
    for sandbox in machine.pods.values():
        if sandbox.key == key and (pod is None or sandbox.uid != pod.metadata.uid):
            yield KillPod(sandbox.uid, "the Pod object was deleted")
    if pod is None:
        return None
    uid = pod.metadata.uid
    if is_terminal(pod):
        yield KillPod(uid, "the pod is in a terminal phase")
        if is_deleting(pod):
            yield removal(pod)
        return None
    if pod.metadata.deletion_timestamp is not None:
        return (yield from terminate(view, pod, pod.metadata.deletion_timestamp))
    rejection = yield from refused_again(view, pod)
    if rejection is not None:
        yield from reject(pod, rejection, view.now)
        return None
    return (yield from run_pod(view, pod))


def run_pod(view: View, pod: Pod) -> Program[Ask, Any, Reconciled | None]:
    """Admit the pod if it is new, probe and resize it, and then stop it or keep it running."""
    uid, now = pod.metadata.uid, view.now
    machine: Machine = yield Inspect()
    sandbox = machine.pods.get(uid)
    if sandbox is None:
        reason = yield from refusal(view, pod)
        if is_turned_away(known_node(view, machine), pod):
            reason = EVICTED
        if reason is not None:
            yield from reject(pod, reason, now)
            return None
        sandbox = taken_on(machine, pod, now)
        yield StartPod(sandbox)
    if sandbox.evicted:
        if sandbox.state == "stopped" or still_runs(sandbox):  # already reported, or too early
            return None
        response: Response = yield UpdateStatus(evolve(pod, status=last_status(pod, sandbox, now)))
        if response.ok:  # otherwise only the machine records the eviction, and the key is retried
            yield KillPod(uid, "evicted by the kubelet")
            yield Note(evolve(sandbox, state="stopped"))
        return None
    if (resumed := without_unfounded_stop(pod, sandbox)) is not sandbox:
        yield Note(sandbox := resumed)
    if sandbox.stops_since is None:
        if sandbox.state == "stopped":  # for a deletion that the cache does not show yet
            return None
        probed = (yield from probe(pod, sandbox, now)) if sandbox.is_known else sandbox
        sandbox = with_its_end(pod, after_resize(machine, pod, probed), now)
        sandbox = with_gates(pod, sandbox, machine.granted, now)
        if sandbox is not probed:
            yield Note(sandbox)
    if sandbox.stops_since is not None:
        return (yield from wind_down(pod, sandbox, sandbox.stops_since, now))
    return (yield from keep_running(pod, sandbox, now, is_new=uid not in machine.pods))


def keep_running(
    pod: Pod, sandbox: Sandbox, now: int, *, is_new: bool
) -> Program[Ask, Any, Reconciled | None]:
    """Report the pod's status, start missing containers, and compute the requeue delay.

    A new pod (``is_new``) with no volumes to wait for is first reported after its containers start.
    """
    waits = [seconds_left(pod, sandbox, now)]
    if sandbox.resize == DEFERRED:
        waits.append(RETRY_SECONDS)
    if follows(pod):
        waits.append(SYNC_SECONDS)
        refreshed = (yield from read_again(pod, sandbox)) if has_begun(sandbox) else sandbox
        if refreshed is None:  # a concurrent heartbeat cleaned it up
            return None
        sandbox = refreshed
    is_finished = has_done_its_work(pod, sandbox)
    if is_finished or not is_new or ("volumes" in pod.spec.rest and pod.status.start_time is None):
        pod = yield from report(pod, sandbox)
    if is_finished:
        return None
    if any(to_start(pod, sandbox.containers)):
        waits.append((yield from start_containers(pod, sandbox)))
        sandbox = (yield Inspect()).pods.get(sandbox.uid, sandbox)
    due = [*filter(None, waits), *until_probes_turn(pod, sandbox, now)]
    return Reconciled(min(due)) if due else None


def reject(pod: Pod, reason: str, now: int) -> Program[Ask, Any, None]:
    """Kill the pod's containers and report it as Failed with the rejection reason."""
    key, uid = key_of(pod), pod.metadata.uid
    machine: Machine = yield Inspect()
    sandbox, status = machine.pods.get(uid), evolve(pod.status, start_time=now)
    if sandbox is not None and not sandbox.containers:  # already reported
        return
    if pod.status.start_time is not None:
        status = last_status(pod, sandbox or taken_on(machine, pod, now), now)
    yield KillPod(uid, f"rejected by the kubelet ({reason})")
    yield Tell(PodRejected(machine.name, key, uid, reason))
    status = failed(status, reason, f"Pod was rejected: {reason}")
    yield from report_rejected(evolve(pod, status=status))


def report_rejected(pod: Pod) -> Program[Ask, Any, None]:
    """Write a rejected pod's status, and record the rejection until the cache reflects it.

    A failed write may still have been applied, so it is retried without running admission again.
    """
    key = key_of(pod)
    response: Response = Response() if has_no_mirror(pod) else (yield UpdateStatus(told(pod)))
    if response.ok and not awaits_mirror(pod):
        yield Note(Sandbox(key, pod.metadata.uid, state="stopped", evicted=pod.status.reason))
    else:
        memory: Memory = yield Recall()
        yield Remember(evolve(memory, untold=memory.untold.set(key, pod)))
