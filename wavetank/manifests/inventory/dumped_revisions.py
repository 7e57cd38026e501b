"""Finds the old revisions that the pods of a dumped StatefulSet or DaemonSet still have.

A pod names its revision in a label. The dump's hashes are not the model's, so the update revision
is known from what the cluster recorded. Pods are not compared with the template, because admission
changes them.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress

from attrs import evolve

from wavetank.manifests.inventory.dumped_workloads import newest_pod, reconstruct_workload
from wavetank.manifests.inventory.pod_index import Owner
from wavetank.model.api.codec import Undecodable
from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.meta import ObjectMeta, controller_of
from wavetank.model.api.pod import Pod, PodTemplate
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.controllers.revisions import (
    REVISION_HASH_LABEL,
    RevisionOwner,
    revision_name_of,
    template_from_patch,
    template_to_patch,
)
from wavetank.model.grouping import group_by


def old_revisions(
    owner: RevisionOwner, pods: Sequence[Pod], revisions: Sequence[ControllerRevision]
) -> Iterator[ControllerRevision]:
    """Yield each revision of these pods but the update revision, from the dump or rebuilt.

    ``revisions`` are all those of the dump. A StatefulSet's current revision comes last.
    """
    labelled = [pod for pod in pods if REVISION_HASH_LABEL in pod.metadata.labels]
    if not labelled:
        return
    dumped = {each.metadata.name: each for each in revisions if is_revision_of(owner, each)}
    members = group_by(labelled, lambda pod: revision_name_of(owner, pod))
    update = _update_revision(owner, labelled, [*dumped.values()])
    current = owner.status.current_revision if isinstance(owner, StatefulSet) else ""
    names = sorted(members.keys() - {update}, key=lambda name: (name == current, name))
    for number, name in enumerate(names, 1):
        template = _old_template(owner, members[name], dumped.get(name))
        revision_hash = name.removeprefix(f"{owner.metadata.name}-")
        labels = template.labels.set(REVISION_HASH_LABEL, revision_hash)
        if template == owner.spec.template:  # the controller would take it for the update revision
            template = evolve(template, metadata=evolve(template.metadata, labels=labels))
        meta = ObjectMeta(name, owner.metadata.namespace, labels=labels)
        yield ControllerRevision(meta, template_to_patch(template), number)


def is_revision_of(owner: RevisionOwner, revision: ControllerRevision) -> bool:
    """Return whether the revision names this workload as its controller."""
    reference = controller_of(revision)
    return (
        reference is not None
        and (reference.kind, reference.name) == (owner.kind, owner.metadata.name)
        and revision.metadata.namespace == owner.metadata.namespace
    )


def _update_revision(
    owner: RevisionOwner, pods: Sequence[Pod], revisions: Sequence[ControllerRevision]
) -> str:
    """Return the dump's name for the revision of the owner's template, or "" if no pod has it."""
    if isinstance(owner, StatefulSet) and owner.status.update_revision:
        return owner.status.update_revision
    if revisions:
        return max(revisions, key=lambda each: each.revision).metadata.name
    generation = owner.metadata.annotations.get("deprecated.daemonset.template.generation", "")
    for pod in pods:
        if pod.metadata.labels.get("pod-template-generation") == generation:
            return revision_name_of(owner, pod)
    if generation and isinstance(owner, DaemonSet) and _has_no_updated_pod(owner):
        return ""
    images = {each.image for each in owner.spec.template.spec.containers}
    alike = [pod for pod in pods if images <= {each.image for each in pod.spec.containers}]
    return revision_name_of(owner, newest_pod(alike or pods))


def _has_no_updated_pod(owner: DaemonSet) -> bool:
    """Return whether the status says so. A trimmed status does not."""
    return bool(owner.status.observed_generation) and not owner.status.updated_number_scheduled


def _old_template(
    owner: RevisionOwner, pods: Sequence[Pod], dumped: ControllerRevision | None
) -> PodTemplate:
    """Return the template of these pods. Without their revision, only its spec is known."""
    if dumped is not None:
        with suppress(Undecodable, LookupError, TypeError):  # trimmed, or of another release
            return template_from_patch(dumped.data)
    template = owner.spec.template
    rebuilt = reconstruct_workload(
        Owner(owner.kind, owner.metadata.namespace, owner.metadata.name), pods
    )
    spec = rebuilt.spec.template.spec if rebuilt else template.spec
    if isinstance(owner, DaemonSet):  # its controller has overwritten the pods' node affinity
        spec = evolve(spec, affinity=template.spec.affinity)
    return evolve(template, spec=spec)
