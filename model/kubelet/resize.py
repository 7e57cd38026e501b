"""In-place resize: the kubelet allocates a pod's new size, defers it, or finds it infeasible.

Models ``canResizePod`` and ``RetryPendingResizes`` (pkg/kubelet/allocation). An allocated size
takes effect at once, so ``PodResizeInProgress`` is never set.

Not modelled: the restart that a ``resizePolicy`` asks for, and the order of deferred resizes.
"""

from __future__ import annotations

from wavetank.model.api.meta import Condition, condition
from wavetank.model.api.pod import Pod, PodStatus
from wavetank.model.api.pod_requests import requests_of
from wavetank.model.api.pod_sizes import DEFERRED, INFEASIBLE, RESIZE_PENDING, sizes_of, with_sizes
from wavetank.model.evolve import evolve
from wavetank.model.machines.machine import Machine, Sandbox, lacking

COMPLETED = "Completed"

RETRY_SECONDS = 10
"""Seconds after which a deferred resize is retried. A real kubelet retries when a pod leaves."""


def after_resize(machine: Machine, pod: Pod, sandbox: Sandbox) -> Sandbox:
    """Return the sandbox after an attempt to give it the size in the pod's spec.

    If there is nothing to change, return the same object. After a reboot, only the pod's status
    shows a pending resize, which the user may have withdrawn meanwhile.
    """
    desired = sizes_of(pod.spec)
    was_resized = sandbox.resize or condition(pod.status.conditions, RESIZE_PENDING)
    if not sandbox.allocated or (desired == sandbox.allocated and not was_resized):
        return sandbox
    requests, allocatable = requests_of(pod.spec), machine.node.status.allocatable
    if desired == sandbox.allocated or not lacking(machine.without_pod(sandbox.uid), requests):
        resized = evolve(sandbox, requests=requests, allocated=desired, resize=COMPLETED)
    elif any(requests.get(name, 0) > allocatable.get(name, 0) for name in ("cpu", "memory")):
        resized = evolve(sandbox, resize=INFEASIBLE)
    else:
        resized = evolve(sandbox, resize=DEFERRED)
    return sandbox if resized == sandbox else resized


def with_resize_status(status: PodStatus, pod: Pod, sandbox: Sandbox) -> PodStatus:
    """Return the status of a resized pod with its resources and ``PodResizePending``."""
    pending = condition(status.conditions, RESIZE_PENDING)
    if pending is None or pending.reason != sandbox.resize:
        conditions = tuple(each for each in status.conditions if each is not pending)
        if sandbox.resize != COMPLETED:
            has = "capacity" if sandbox.resize == INFEASIBLE else "resource"
            message = f"Node didn't have enough {has}"
            conditions += (Condition(RESIZE_PENDING, "True", None, sandbox.resize, message),)
        status = evolve(status, conditions=conditions)
    return with_sizes(status, pod.spec, sandbox.allocated)
