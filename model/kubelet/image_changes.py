"""Stopping the containers whose image has changed in a running pod.

Models ``containerChanged`` in ``computePodActions`` and ``computeInitContainerActions``
(pkg/kubelet/kuberuntime). The container stops gracefully, and ``starting.py`` starts it again. An
init container is never stopped, and a sidecar only once it has passed its startup probe.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.pod import Pod
from wavetank.model.client.effects import Effect
from wavetank.model.kubelet.hooks import pre_stop_seconds
from wavetank.model.kubelet.starting import container_named
from wavetank.model.machines.commands import InspectMachine, StopContainer
from wavetank.model.machines.container import IMAGE_CHANGED, IN_POST_START_HOOK, ContainerRun
from wavetank.model.machines.machine import Sandbox
from wavetank.model.program import Program


def stop_changed_containers(pod: Pod, sandbox: Sandbox, now: int) -> Program[Effect, Any, Sandbox]:
    """Stop each container that runs another image than the pod's spec names."""
    grace = pod.spec.termination_grace_period_seconds
    for run in filter(_may_be_replaced, sandbox.containers):
        container = container_named(pod, run.name)
        if run.image not in ("", container.image):
            hook = pre_stop_seconds(container, run)
            yield StopContainer(sandbox.uid, run.name, hook, grace, now, IMAGE_CHANGED)
            sandbox = (yield InspectMachine()).pods[sandbox.uid]
    return sandbox


def _may_be_replaced(run: ContainerRun) -> bool:
    if run.state != "running" or run.stopped_for:
        return False
    if run.stage == "sidecar":
        return not run.starting
    return run.stage == "main" and run.starting != IN_POST_START_HOOK
