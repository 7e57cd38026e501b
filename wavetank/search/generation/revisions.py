"""Generated parts that StatefulSets and DaemonSets share: templates, revisions and user edits."""

from __future__ import annotations

from copy import deepcopy
from typing import Any

from wavetank.model.api.json_mapping import thaw
from wavetank.model.cluster.edits import ObjectDeletion
from wavetank.model.controllers.revisions import (
    REVISION_HASH_LABEL,
    hash_controller_revision,
    template_to_patch,
)
from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import (
    HOLD_FINALIZER,
    LABELS,
    ClusterDraft,
    Manifest,
    manifest_to_object,
)
from wavetank.search.generation.pods import pod_template


def revisioned_workload_spec(choices: Choices, draft: ClusterDraft) -> Manifest:
    """Return the selector, the template and the other fields that both kinds have."""
    template = pod_template(choices, draft, LABELS)
    metadata = template["metadata"]
    if track := choices.pick("label", None, None, None, None, "a", "b"):
        metadata["labels"]["track"] = track
    if note := choices.pick("annotation", None, None, None, None, "a", "b"):
        metadata["annotations"] = {"example.com/note": note}
    if choices.flag("finalizer", 12):
        metadata["finalizers"] = [HOLD_FINALIZER]
        draft.allow_patches("Pod", "default/*", {"metadata": {"finalizers": None}})
    selector: Manifest = {"matchLabels": dict(LABELS)}
    if choices.flag("matchExpressions", 8):
        selector = {"matchExpressions": [{"key": "app", "operator": "In", "values": ["web"]}]}
    draft.emphasis |= {"roll_out": 3, "delete_pod": 1.5, "lose_readiness": 2}
    return {
        "selector": selector,
        "template": template,
        "minReadySeconds": choices.pick("minReadySeconds", 0, 0, 0, 10, 25),
        "revisionHistoryLimit": choices.pick("historyLimit", None, None, 0, 1),
    }


def change_cause_metadata(choices: Choices) -> Manifest:
    """Return a workload's metadata, with or without an annotation for its revisions to inherit."""
    cause = choices.pick("cause", None, None, None, "a", "b")
    return {"annotations": cause and {"kubernetes.io/change-cause": cause}}


def add_old_revisions(choices: Choices, draft: ClusterDraft, owner: Manifest) -> None:
    """Add orphaned ControllerRevisions, as an earlier workload of the same name leaves them.

    Each letter of the choice adds one, with the next revision number: ``s`` has the same template,
    ``d`` is a duplicate of that under another name, and ``o`` has another template. ``c`` has
    another template under the name that the current one needs, and is not selected.
    """
    other = deepcopy(owner)
    other["spec"]["template"]["spec"]["containers"][0]["image"] = "web:0"
    current_data, old_data = (
        template_to_patch(manifest_to_object(each).spec.template) for each in (owner, other)
    )
    letters = choices.pick("revisions", "", "", "s", "o", "so", "os", "c", "sd", "sdo")
    for number, letter in enumerate(letters, 1):
        hashed = hash_controller_revision(
            old_data if letter == "o" else current_data, int(letter == "d")
        )
        labels = {REVISION_HASH_LABEL: hashed} | ({} if letter == "c" else LABELS)
        draft.add(
            "ControllerRevision",
            f"{owner['metadata']['name']}-{hashed}",
            metadata={"labels": labels},
            data=thaw(current_data if letter in "sd" else old_data),
            revision=number,
        )
    draft.extend("deletions", ObjectDeletion("ControllerRevision", "default/*"))
    _allow_ownership_changes(draft, "ControllerRevision")


def allow_pod_failures(draft: ClusterDraft) -> None:
    """Let users make a pod fail, hold it with a finalizer, and delete it by force."""
    draft.allow_patches(
        "Pod",
        "default/*",
        {"spec": {"activeDeadlineSeconds": 1}},
        {"metadata": {"finalizers": [HOLD_FINALIZER]}},
        {"metadata": {"finalizers": None}},
    )
    draft.emphasis["time"] = 2


def allow_pod_relabelling(draft: ClusterDraft) -> None:
    """Let users orphan a pod, and move it out of the selector and back."""
    _allow_ownership_changes(draft, "Pod")
    draft.emphasis["delete_with"] = 3


def _allow_ownership_changes(draft: ClusterDraft, kind: str) -> None:
    draft.allow_patches(
        kind,
        "default/*",
        {"metadata": {"labels": {"app": None}}},
        {"metadata": {"labels": LABELS}},
        {"metadata": {"ownerReferences": None}},
    )


def add_copy_in_other_namespace(draft: ClusterDraft, owner: Manifest) -> None:
    """Add a copy of a workload to another namespace."""
    metadata = {"namespace": "other"}
    draft.add(owner["kind"], owner["metadata"]["name"], metadata=metadata, spec=owner["spec"])


def maybe_add_neighbour(
    choices: Choices, draft: ClusterDraft, owner: Manifest, overlap: str, **changes: Any
) -> None:
    """Sometimes add a workload's copy: in another namespace, or as ``web-1`` beside it.

    ``overlap`` names the second option, and ``changes`` are the spec fields in which it differs.
    """
    neighbour = choices.pick("neighbour", None, None, None, overlap, "namespace")
    if neighbour == overlap:
        draft.add(owner["kind"], "web-1", spec=owner["spec"] | changes)
    elif neighbour == "namespace":
        add_copy_in_other_namespace(draft, owner)
