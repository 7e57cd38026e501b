"""The pods of a StatefulSet: who is who, and who is one too many.

Models ``stateful_set_utils.go`` (pkg/controller/statefulset). Rules of this file: a pod is its
ordinal, the number at the end of its name; everything else that it has of its own follows from it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from attrs import frozen

from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, is_deleting
from wavetank.model.api.pod import Pod, PodTemplate, is_available
from wavetank.model.api.stateful_set import StatefulSet, StatefulSetSpec
from wavetank.model.controllers.revisions import HASH
from wavetank.model.controllers.stateful_set.claims import volumes_for
from wavetank.model.evolve import evolve

POD_NAME = "statefulset.kubernetes.io/pod-name"
POD_INDEX = "apps.kubernetes.io/pod-index"


def ordinal_of(pod: Pod) -> int:
    """The number at the end of its name; -1 for none."""
    digits = pod.metadata.name.rpartition("-")[2]
    return int(digits) if digits.isdecimal() else -1


def is_member(owner: StatefulSet, pod: Pod) -> bool:
    """Whether the pod is named as one of the StatefulSet's."""
    return pod.metadata.name.rpartition("-")[0] == owner.metadata.name and ordinal_of(pod) >= 0


@frozen
class Members:
    """The pods that there are.

    ``replicas``: those that there should be, by ordinal, None where there is none yet.
    ``condemned``: those that are too many, the highest ordinal first.
    """

    replicas: Mapping[int, Pod | None]
    condemned: tuple[Pod, ...]

    @classmethod
    def of(cls, spec: StatefulSetSpec, pods: Iterable[Pod]) -> Members:
        """The pods of a StatefulSet, sorted out."""
        there = {ordinal_of(pod): pod for pod in pods}
        wanted = range(spec.start, spec.start + spec.replicas)
        others = sorted((ordinal for ordinal in there if ordinal not in wanted), reverse=True)
        replicas = {ordinal: there.get(ordinal) for ordinal in wanted}
        return cls(replicas, tuple(there[ordinal] for ordinal in others))


def revision_of(pod: Pod) -> str:
    """The name of the version that it is of, "" for none."""
    return pod.metadata.labels.get(HASH, "")


def is_healthy(pod: Pod | None, min_ready_seconds: int, now: int) -> bool:
    """Whether the pod runs, has been ready for long enough, and nobody has deleted it."""
    return pod is not None and not is_deleting(pod) and runs(pod, min_ready_seconds, now)


def runs(pod: Pod, min_ready_seconds: int, now: int) -> bool:
    """Whether the pod runs and has been ready for long enough."""
    return pod.status.phase == "Running" and is_available(pod, min_ready_seconds, now)


def keeps_version(owner: StatefulSet, ordinal: int) -> bool:
    """Whether a new pod of this ordinal is of the version before: the partition protects it."""
    update = owner.spec.update_strategy.rolling_update
    if update is not None:
        return ordinal < owner.spec.start + update.partition
    is_rolling = owner.spec.update_strategy.type == "RollingUpdate"
    return is_rolling and ordinal < owner.spec.start + owner.status.current_replicas


def new_pod(owner: StatefulSet, template: PodTemplate, revision: str, ordinal: int) -> Pod:
    """The pod of this ordinal, of a version."""
    name = f"{owner.metadata.name}-{ordinal}"
    own = {POD_NAME: name, POD_INDEX: str(ordinal), HASH: revision}
    metadata = ObjectMeta(
        name=name,
        namespace=owner.metadata.namespace,
        labels=template.labels.update(own),
        annotations=template.annotations,
        finalizers=template.metadata.finalizers,
        owner_references=(owner_of(owner),),
    )
    said: dict[str, object] = {"hostname": name}
    if owner.spec.service_name:
        said["subdomain"] = owner.spec.service_name
    volumes = volumes_for(owner, ordinal, template.spec.rest)
    if volumes:
        said["volumes"] = volumes
    return Pod(metadata, evolve(template.spec, rest=template.spec.rest.update(said)))
