"""The kubelet tells the API what has become of a pod.

Models the status manager (pkg/kubelet/status/status_manager.go). Rules of this file: a status is
written only where it has changed; a pod's object goes only when nothing of it runs.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.apiserver.requests import Delete, Get, UpdateStatus
from wavetank.model.client.asks import Ask
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.static_pods import told
from wavetank.model.kubelet.status import last_status, reported_status
from wavetank.model.machines.machine import Sandbox
from wavetank.model.program import Program


def report(pod: Pod, sandbox: Sandbox) -> Program[Ask, Any, Pod]:
    """Write the pod's status, where it has changed. Gives the pod as it is told."""
    status = reported_status(pod, sandbox)
    if status == pod.status:
        return pod
    pod = evolve(pod, status=status)
    yield UpdateStatus(told(pod))
    return pod


def remove(pod: Pod, sandbox: Sandbox | None, now: int) -> Program[Ask, Any, None]:
    """Nothing of the pod runs: if its deletion was asked for, let the API object go.

    Who holds it with a finalizer is told first how it has ended. ``sandbox``: what there was of it
    on the machine, None for nothing.
    """
    if pod.metadata.deletion_timestamp is not None:
        is_owed = bool(pod.metadata.finalizers) and not is_terminal(pod)
        if is_owed and sandbox is None:  # it may have told so already, and the cache is behind
            live = yield Get(Pod.kind, key_of(pod))
            if not live.ok:
                return
            is_owed = not is_terminal(live.obj)
        if is_owed:
            yield UpdateStatus(evolve(pod, status=last_status(pod, sandbox, now)))
        yield Delete(Pod.kind, key_of(pod), uid=pod.metadata.uid, grace_period_seconds=0)
