"""The IDs of containers and images in a pod's status, which only a realistic cluster has.

Models ``convertToAPIContainerStatuses`` (pkg/kubelet/kubelet_pods.go). Each run of a container has
its own ID. A container that waits for a restart still has the ID of its last run.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.api.container_status import ContainerState, ContainerStatus
from wavetank.model.api.pod import PodStatus
from wavetank.model.api.uids import hex_digest
from wavetank.model.evolve import evolve

_ID = "containerID"


def with_container_ids(status: PodStatus, earlier: PodStatus, uid: str) -> PodStatus:
    """Return a new status with the IDs, and the start times that the ``earlier`` one has."""
    starts = dict(_start_times(earlier))
    return evolve(
        status,
        container_statuses=tuple(_with_ids(e, uid, starts) for e in status.container_statuses),
        init_container_statuses=tuple(
            _with_ids(each, uid, starts) for each in status.init_container_statuses
        ),
    )


def _start_times(status: PodStatus) -> Iterator[tuple[str, int | None]]:
    """Yield the ID and the start time of each run that a status shows."""
    for each in (*status.init_container_statuses, *status.container_statuses):
        if each.state.running is not None:
            yield each.rest.get(_ID, ""), each.state.running.started_at
        for ended in filter(None, (each.state.terminated, each.last_state.terminated)):
            yield ended.rest.get(_ID, ""), ended.started_at


def _with_ids(status: ContainerStatus, uid: str, starts: dict[str, int | None]) -> ContainerStatus:
    ended = status.state.terminated or status.last_state.terminated
    was_never_created = ended is None or ended.reason == "ContainerStatusUnknown"
    if status.state.running is None and was_never_created:
        return status

    def id_of_run(number: int) -> str:
        return f"containerd://{hex_digest(f'{uid} {status.name} {number}')}"

    present = id_of_run(status.restart_count)
    last = present if status.state.waiting else id_of_run(status.restart_count - 1)
    return evolve(
        status,
        state=_with_id(status.state, present, {}),
        last_state=_with_id(status.last_state, last, starts),
        rest=status.rest.update({_ID: present, "imageID": _image_id(status.image)}),
    )


def _with_id(state: ContainerState, run: str, starts: dict[str, int | None]) -> ContainerState:
    ended = state.terminated
    if ended is None:
        return state
    began = starts.get(run) if ended.started_at is None else ended.started_at
    return evolve(state, terminated=evolve(ended, started_at=began, rest=ended.rest.set(_ID, run)))


def _image_id(image: str) -> str:
    """Return the image's repository and digest."""
    name, _, digest = image.partition("@")
    folder, slash, last = name.rpartition("/")
    return f"{folder}{slash}{last.partition(':')[0]}@{digest or f'sha256:{hex_digest(image)}'}"
