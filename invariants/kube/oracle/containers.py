"""Container lifecycle: starts, restart policy, pod phase and termination deadlines.

Sources: Kubernetes documentation (Pod Lifecycle; Init Containers; Sidecar Containers; Container
Lifecycle Hooks).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.kube.oracle.pods import container_of
from wavetank.invariants.kube.oracle.probes import hook_duration
from wavetank.model.api.container_status import ContainerStatus
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.machines.container import IMAGE_CHANGED, ContainerRun
from wavetank.model.machines.machine import Machine, Sandbox
from wavetank.model.semantic_types import NodeName

MIRROR_ANNOTATION = "kubernetes.io/config.mirror"
"""The annotation by which a mirror pod names the UID of its static pod."""


def is_static_pod(machine: Machine, key: str) -> bool:
    """Return whether a manifest file on the node defines this pod."""
    return any(key_of(each) == key for each in machine.static)


def sandbox_of(machine: Machine, pod: Pod) -> Sandbox | None:
    """Return the pod's containers on the machine; for a mirror pod, those of its static pod."""
    static = (each for each in machine.static if key_of(each) == key_of(pod))
    return machine.pods.get(next(static, pod).metadata.uid)


def changed_sandboxes(
    before: ControlPlane, after: ControlPlane
) -> Iterator[tuple[NodeName, Sandbox | None, Sandbox]]:
    """Yield each sandbox that a step added or changed, after its node and its previous version.

    A node that joins in the step is left out.
    """
    for node, machine in after.machines.items():
        old_machine = before.machines.get(node)
        if old_machine is None or machine.pods is old_machine.pods:
            continue
        for uid, sandbox in machine.pods.items():
            old = old_machine.pods.get(uid)
            if sandbox is not old:
                yield node, old, sandbox


def started_containers(
    before: ControlPlane, after: ControlPlane
) -> Iterator[tuple[str, Sandbox, ContainerRun, ContainerRun | None]]:
    """Yield (node, sandbox, run, previous run) for each container that started in the step."""
    for node, old, sandbox in changed_sandboxes(before, after):
        old_runs = {} if old is None else {each.name: each for each in old.containers}
        for run in sandbox.containers:
            previous = old_runs.get(run.name)
            if run.state == "running" and (
                previous is None or previous.state != "running" or previous.restarts != run.restarts
            ):
                yield node, sandbox, run, previous


def container_statuses(pod: Pod) -> tuple[ContainerStatus, ...]:
    """Return the statuses of the pod's init containers and app containers."""
    return (*pod.status.init_container_statuses, *pod.status.container_statuses)


def has_started(run: ContainerRun) -> bool:
    """Return whether the container runs and has passed its postStart hook and startup probe."""
    return run.state == "running" and not run.starting


def runs_outdated_image(pod: Pod, run: ContainerRun) -> bool:
    """Return whether an app container or a sidecar runs an image that the pod no longer names."""
    container = container_of(pod, run.name)
    if container is None or run.state != "running" or run.stage == "init":
        return False
    return run.image not in ("", container.image)


def policy_for_exit(pod: Pod, name: str, exit_code: int | None) -> str:
    """Return Always if a restart rule covers the code, else the container's or the pod's policy."""
    container = container_of(pod, name)
    if container is None or not container.restart_policy:
        return pod.spec.restart_policy
    for rule in container.rest.get("restartPolicyRules") or ():
        condition = rule.get("exitCodes") or {}
        operator = "In" if exit_code in (condition.get("values") or ()) else "NotIn"
        if exit_code is not None and condition.get("operator") == operator:
            return "Always"
    return container.restart_policy


def should_start(pod: Pod, run: ContainerRun) -> bool:
    """Return whether the restart policy requires starting a container that is not running."""
    if run.exit_code is None or run.stopped_for == IMAGE_CHANGED:
        return True
    init_containers = {each.name: each for each in pod.spec.init_containers}
    if run.name in init_containers and init_containers[run.name].restart_policy == "Always":
        return True
    policy = policy_for_exit(pod, run.name, run.exit_code)
    if run.name in init_containers or policy == "OnFailure":
        return policy != "Never" and (run.exit_code != 0 or bool(run.stopped_for))
    return policy == "Always"


def expected_phase(pod: Pod, sandbox: Sandbox) -> str:
    """Return the pod's phase, derived from the containers on its node."""
    init_names = {each.name for each in pod.spec.init_containers}
    sidecars = {each.name for each in pod.spec.init_containers if each.restart_policy == "Always"}
    app_runs = [run for run in sandbox.containers if run.name not in init_names]
    init_runs = [run for run in sandbox.containers if run.name in init_names - sidecars]
    if any(r.exit_code and r.state == "ended" and not should_start(pod, r) for r in init_runs):
        return "Failed"
    if any(r.state == "running" or r.exit_code is None for r in init_runs):
        return "Pending"
    if any(run.state != "running" and run.exit_code is None for run in app_runs):
        return "Pending"
    if any(run.state == "running" or should_start(pod, run) for run in app_runs):
        return "Running"
    return "Failed" if any(run.exit_code for run in app_runs) else "Succeeded"


MIN_GRACE_AFTER_HOOK = 2
"""Seconds that a container gets to handle SIGTERM, however long its preStop hook took."""


NODE_SHUTDOWN_GRACE = 15
"""The most seconds that a pod gets when its node shuts down (GKE documentation: Spot VMs)."""


def grace_period(pod: Pod, sandbox: Sandbox | None = None) -> int:
    """Return the seconds from the start of the pod's termination until it is killed."""
    if sandbox is not None and sandbox.is_shut_down:
        return min(pod.spec.termination_grace_period_seconds, NODE_SHUTDOWN_GRACE)
    requested = pod.metadata.deletion_grace_period_seconds
    if requested is not None and sandbox is not None and sandbox.deletion is not None:
        return sandbox.deletion.seconds  # a later deletion does not shorten it
    return pod.spec.termination_grace_period_seconds if requested is None else requested


def first_grace_period_end(sandbox: Sandbox | None) -> int:
    """Return the end of the grace period with which a deleted pod began to stop, or else 0."""
    deletion = None if sandbox is None else sandbox.deletion
    return 0 if deletion is None else deletion.since + deletion.seconds


def longest_pre_stop(pod: Pod, sandbox: Sandbox) -> int:
    """Return the duration of the pod's longest preStop hook, in seconds."""
    pairs = ((container_of(pod, run.name), run) for run in sandbox.containers)
    return max((hook_duration(c, "preStop", run) for c, run in pairs if c is not None), default=0)


def must_stop_pod(pod: Pod, sandbox: Sandbox, now: int) -> bool:
    """Return whether the pod has finished, is past activeDeadlineSeconds, or is shut down."""
    if sandbox.is_shut_down:
        return True
    deadline = pod.spec.rest.get("activeDeadlineSeconds")
    if (
        deadline is not None
        and max(now, sandbox.stops_since or now) >= sandbox.start_time + deadline
    ):
        return True
    containers = (*pod.spec.containers, *pod.spec.init_containers)
    can_finish = pod.spec.restart_policy != "Always" or any(c.restart_policy for c in containers)
    return can_finish and expected_phase(pod, sandbox) in ("Succeeded", "Failed")


def termination_start(pod: Pod, sandbox: Sandbox) -> int | None:
    """Return when the pod's grace period began, or None if it has no reason to stop."""
    if pod.metadata.deletion_timestamp is not None and not sandbox.is_shut_down:
        if sandbox.deletion is not None:
            return sandbox.deletion.since
        return pod.metadata.deletion_timestamp - grace_period(pod)
    since = sandbox.stops_since
    return since if since is not None and must_stop_pod(pod, sandbox, since) else None


def kill_deadline(pod: Pod, sandbox: Sandbox) -> int | None:
    """Return when the pod's containers are killed, or None if it has no reason to stop."""
    since = termination_start(pod, sandbox)
    if since is None:
        return None
    grace = grace_period(pod, sandbox)
    hook_seconds = min(longest_pre_stop(pod, sandbox), grace)
    if sandbox.is_precise:
        # A sidecar may have to wait for its turn until the grace period ends.
        may_wait = sandbox.is_known and any(run.stage == "sidecar" for run in sandbox.containers)
        signalled = grace if may_wait else hook_seconds
        return since + max(grace, signalled + MIN_GRACE_AFTER_HOOK)
    # A preStop hook can extend the grace period by up to MIN_GRACE_AFTER_HOOK.
    return since + max(grace, hook_seconds and hook_seconds + MIN_GRACE_AFTER_HOOK)
