"""Clusters around a StatefulSet: rolling updates, failed pods, claims and adoption."""

from __future__ import annotations

from wavetank.model.cluster.edits import ObjectDeletion
from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import HOLD_FINALIZER, LABELS, ClusterDraft, Manifest
from wavetank.search.generation.nodes import add_nodes
from wavetank.search.generation.pods import plain_pod_spec
from wavetank.search.generation.policies import add_policies
from wavetank.search.generation.revisions import (
    add_old_revisions,
    allow_pod_failures,
    allow_pod_relabelling,
    change_cause_metadata,
    maybe_add_neighbour,
    revisioned_workload_spec,
)

CLAIM_KIND = "PersistentVolumeClaim"


def _add_stateful_set(choices: Choices, draft: ClusterDraft) -> Manifest:
    add_nodes(choices, draft)
    web = choices.within("web")
    rolling = {
        "partition": web.pick("partition", 0, 0, 0, 1, 2, 5),
        "maxUnavailable": web.pick("maxUnavailable", None, None, 2, "50%", "100%"),
    }
    strategies: dict[str, Manifest] = {
        "RollingUpdate": {"type": "RollingUpdate", "rollingUpdate": rolling},
        "OnDelete": {"type": "OnDelete"},
    }
    start = web.pick("start", 0, 0, 0, 0, 1, 9)  # web-10 sorts before web-9
    spec = revisioned_workload_spec(web, draft) | {
        "replicas": web.pick("replicas", 1, 2, 2, 3, 3, 0),
        "serviceName": web.pick("serviceName", "web", "web", ""),
        "podManagementPolicy": "Parallel" if web.flag("parallel") else "OrderedReady",
        "updateStrategy": web.choose("strategy", strategies, first=4),
        "ordinals": {"start": start} if start else None,
    }
    draft.emphasis["scale"] = 3
    return draft.add("StatefulSet", "web", metadata=change_cause_metadata(web), spec=spec)


def _claim_spec() -> Manifest:
    return {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


def _add_claim_templates(choices: Choices, spec: Manifest, *options: str) -> None:
    names = choices.pick("web.claims", *options).split()
    spec["volumeClaimTemplates"] = [
        {"metadata": {"name": name, "labels": {"tier": name}}, "spec": _claim_spec()}
        for name in names
    ]


def stateful_set(choices: Choices, draft: ClusterDraft) -> None:
    """A StatefulSet with any policy and update strategy, whose pods may fail."""
    _add_stateful_set(choices, draft)
    if choices.flag("failures", 3):
        allow_pod_failures(draft)
    add_policies(choices, draft, LABELS)


def stateful_set_claims(choices: Choices, draft: ClusterDraft) -> None:
    """A StatefulSet with claim templates and a retention policy, and users who edit its claims."""
    spec = _add_stateful_set(choices, draft)["spec"]
    _add_claim_templates(choices, spec, "data", "data", "data logs")
    spec["persistentVolumeClaimRetentionPolicy"] = {
        when: choices.pick(f"web.{when}", "Retain", "Delete")
        for when in ("whenScaled", "whenDeleted")
    }
    if volume := choices.pick("web.volume", None, None, "scratch", "data"):
        spec["template"]["spec"]["volumes"] = [{"name": volume, "emptyDir": {}}]
    if choices.flag("existingClaim", 4):
        draft.add(CLAIM_KIND, "data-web-0", spec=_claim_spec())
    if choices.flag("provisioner", 5):
        default = {"annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
        draft.add("StorageClass", "standard", metadata=default, provisioner="example.com/disk")
    if choices.flag("claimEdits"):
        changes: list[Manifest] = [
            {"finalizers": [HOLD_FINALIZER]},
            {"finalizers": None},
            {"ownerReferences": None},
        ]
        for is_controller in (False, True):
            owner = {"apiVersion": "v1", "kind": "Node", "name": "n1", "controller": is_controller}
            changes.append({"ownerReferences": [owner]})
        draft.allow_patches(CLAIM_KIND, "default/*", *({"metadata": c} for c in changes))
        draft.extend("deletions", ObjectDeletion(CLAIM_KIND, "default/*"))
    if choices.flag("failures", 5):
        allow_pod_failures(draft)


def stateful_set_adoption(choices: Choices, draft: ClusterDraft) -> None:
    """A StatefulSet among orphaned pods and revisions, and others with a similar name."""
    owner = _add_stateful_set(choices, draft)
    _add_claim_templates(choices, owner["spec"], "", "", "", "data")
    add_old_revisions(choices, draft, owner)
    names = choices.pick("orphans", "", "web-0", "web-1", "web-0 web-2", "web-x", "web-1-0", "db-0")
    for name in names.split():
        spec = plain_pod_spec(restart_policy="Never" if choices.flag("orphansFinish", 4) else None)
        labels = {} if choices.flag("orphansUnselected", 5) else LABELS
        draft.add("Pod", name, metadata={"labels": labels}, spec=spec)
    maybe_add_neighbour(choices, draft, owner, "name", replicas=1)  # its pod is web-1-0
    allow_pod_relabelling(draft)
    for label in ("statefulset.kubernetes.io/pod-name", "controller-revision-hash"):
        removal = {"metadata": {"labels": {label: None}}}
        draft.allow_patches("Pod", "default/*", removal)


SUBJECTS = (stateful_set, stateful_set_claims, stateful_set_adoption)
