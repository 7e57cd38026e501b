"""Containers that a cluster dump reports as failing."""

from __future__ import annotations

from collections.abc import Iterator

from attrs import frozen

from wavetank.manifests import Manifests
from wavetank.model.api.container_status import ContainerStatus
from wavetank.model.api.pod import Pod, is_terminal

HELP = {
    "CrashLoopBackOff": "kubectl logs --previous tells what the container said before it ended",
    "ImagePullBackOff": "look for a slip in the image's name, or for a missing imagePullSecret",
    "ErrImagePull": "look for a slip in the image's name, or for a missing imagePullSecret",
    "InvalidImageName": "look for a slip in the image's name",
    "CreateContainerConfigError": "add the ConfigMap, the Secret or the key that it names",
    "CreateContainerError": "kubectl describe pod tells what the container runtime says",
    "RunContainerError": "kubectl describe pod tells what the container runtime says",
}
"""Why containers wait that do not get on by themselves, and what helps."""


@frozen
class FailingContainer:
    """A container that does not get on. ``why``: as the kubelet says; ``last``: how it ended."""

    pod: Pod
    name: str
    image: str
    why: str
    restarts: int
    last: str


def find_failing_containers(manifests: Manifests) -> Iterator[FailingContainer]:
    for pod in manifests.of_kind("Pod"):
        images = {
            each.name: each.image for each in (*pod.spec.init_containers, *pod.spec.containers)
        }
        for told in (*pod.status.init_container_statuses, *pod.status.container_statuses):
            waiting = told.state.waiting
            if waiting is not None and waiting.reason in HELP and not is_terminal(pod):
                image = images.get(told.name, told.image)
                yield FailingContainer(
                    pod,
                    told.name,
                    image,
                    waiting.reason,
                    told.restart_count,
                    _describe_last_exit(told),
                )


def _describe_last_exit(told: ContainerStatus) -> str:
    last = told.last_state.terminated
    if last is None:
        return ""
    return last.reason if last.reason not in ("", "Error") else f"exit code {last.exit_code}"


def failing_images(manifests: Manifests) -> frozenset[str]:
    """The images of which no container works: in the runs they do not work either."""
    bad = {each.image for each in find_failing_containers(manifests)}
    for pod in manifests.of_kind("Pod") if bad else ():
        ready = {each.name for each in pod.status.container_statuses if each.ready}
        bad -= {each.image for each in pod.spec.containers if each.name in ready}
    return frozenset(bad)
