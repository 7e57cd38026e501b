"""StatefulSet pod identity: ordinals, membership and pod construction.

Models ``stateful_set_utils.go`` (pkg/controller/statefulset). A pod is identified by its ordinal,
the numeric suffix of its name. The rest of its identity is derived from that.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, is_deleting
from wavetank.model.api.pod import Pod, PodTemplate, is_available
from wavetank.model.api.stateful_set import StatefulSet, StatefulSetSpec
from wavetank.model.controllers.revisions import REVISION_HASH_LABEL
from wavetank.model.controllers.stateful_set.claims import build_pod_volumes
from wavetank.model.evolve import evolve
from wavetank.model.values import frozen

POD_NAME_LABEL = "statefulset.kubernetes.io/pod-name"
POD_INDEX_LABEL = "apps.kubernetes.io/pod-index"


def ordinal_of(pod: Pod) -> int:
    """Return the numeric suffix of the pod's name, or -1 if it has none."""
    digits = pod.metadata.name.rpartition("-")[2]
    return int(digits) if digits.isdecimal() else -1


def is_member(owner: StatefulSet, pod: Pod) -> bool:
    """Return whether the pod's name has the form ``<statefulset>-<ordinal>``."""
    return pod.metadata.name.rpartition("-")[0] == owner.metadata.name and ordinal_of(pod) >= 0


@frozen
class StatefulSetPods:
    """A StatefulSet's pods, split into desired and condemned ones.

    ``replicas``: the desired pods by ordinal; None where the pod does not exist yet. ``condemned``:
    the pods outside the desired range, highest ordinal first.
    """

    replicas: Mapping[int, Pod | None]
    condemned: tuple[Pod, ...]

    @classmethod
    def of(cls, spec: StatefulSetSpec, pods: Iterable[Pod]) -> StatefulSetPods:
        """Classify a StatefulSet's pods by ordinal."""
        by_ordinal = {ordinal_of(pod): pod for pod in pods}
        wanted = range(spec.start, spec.start + spec.replicas)
        others = sorted((ordinal for ordinal in by_ordinal if ordinal not in wanted), reverse=True)
        replicas = {ordinal: by_ordinal.get(ordinal) for ordinal in wanted}
        return cls(replicas, tuple(by_ordinal[ordinal] for ordinal in others))


def pod_revision_name(pod: Pod) -> str:
    """Return the name of the pod's revision, or ""."""
    return pod.metadata.labels.get(REVISION_HASH_LABEL, "")


def is_healthy(pod: Pod | None, min_ready_seconds: int, now: int) -> bool:
    """Return whether the pod exists, is running, is available and is not terminating."""
    return (
        pod is not None
        and not is_deleting(pod)
        and is_running_and_available(pod, min_ready_seconds, now)
    )


def is_running_and_available(pod: Pod, min_ready_seconds: int, now: int) -> bool:
    """Return whether the pod is running and has been ready for ``min_ready_seconds``."""
    return pod.status.phase == "Running" and is_available(pod, min_ready_seconds, now)


def uses_current_revision(owner: StatefulSet, ordinal: int) -> bool:
    """Return whether a new pod with this ordinal uses the current revision (below the
    partition).
    """
    update = owner.spec.update_strategy.rolling_update
    if update is not None:
        return ordinal < owner.spec.start + update.partition
    is_rolling = owner.spec.update_strategy.type == "RollingUpdate"
    return is_rolling and ordinal < owner.spec.start + owner.status.current_replicas


def new_pod(owner: StatefulSet, template: PodTemplate, revision: str, ordinal: int) -> Pod:
    """Build the pod with this ordinal from a revision's template."""
    name = f"{owner.metadata.name}-{ordinal}"
    identity_labels = {
        POD_NAME_LABEL: name,
        POD_INDEX_LABEL: str(ordinal),
        REVISION_HASH_LABEL: revision,
    }
    metadata = ObjectMeta(
        name=name,
        namespace=owner.metadata.namespace,
        labels=template.labels.update(identity_labels),
        annotations=template.annotations,
        finalizers=template.metadata.finalizers,
        owner_references=(owner_of(owner),),
    )
    fields: dict[str, object] = {"hostname": name}
    if owner.spec.service_name:
        fields["subdomain"] = owner.spec.service_name
    volumes = build_pod_volumes(owner, ordinal, template.spec.rest)
    if volumes:
        fields["volumes"] = volumes
    return Pod(
        metadata, evolve(template.spec, rest=template.spec.rest.discard("subdomain").update(fields))
    )
